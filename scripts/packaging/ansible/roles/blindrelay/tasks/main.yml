# SPDX-License-Identifier: BSD-3-Clause
- name: Refuse to change several machines at once
  ansible.builtin.assert:
    that: ansible_play_batch | length == 1
    fail_msg: "The play would change several relays at once. Give it \"serial: 1\"."
    quiet: true

- name: Look for the appliance
  ansible.builtin.stat:
    path: /usr/lib/blindrelay-image
  register: blindrelay_appliance

# apt fails here if it has not read its sources yet, as on a new machine.
- name: Look for missing packages
  ansible.builtin.apt:
    name: "{{ blindrelay_all_packages }}"
  check_mode: true
  register: blindrelay_install
  changed_when: blindrelay_install is changed or blindrelay_install is failed
  failed_when: false
  when: not blindrelay_appliance.stat.exists

- name: Install the packages
  ansible.builtin.apt:
    name: "{{ blindrelay_all_packages }}"
    update_cache: true
  when: blindrelay_install is changed and not ansible_check_mode

- name: Configure the relay
  ansible.builtin.import_tasks: configure.yml
  when: not (ansible_check_mode and blindrelay_install is changed)

- name: Prepare ACME
  ansible.builtin.import_tasks: acme.yml
  when: blindrelay_uses_acme and not (ansible_check_mode and blindrelay_install is changed)
