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

- name: Install the packages
  ansible.builtin.apt:
    name: "{{ blindrelay_packages }}"
  register: blindrelay_install
  when: not blindrelay_appliance.stat.exists

- name: Configure the relay
  ansible.builtin.import_tasks: configure.yml
  when: not (ansible_check_mode and blindrelay_install is changed)
