# SPDX-License-Identifier: BSD-3-Clause
# Gives one configuration to all machines of the group "relays". docs/operators/ansible.md is the manual.
- name: Configure the relays
  hosts: relays
  become: "{{ ansible_user | default('') != 'root' }}"
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  roles:
    - blindrelay

- name: Get their certificates
  hosts: relays
  become: "{{ ansible_user | default('') != 'root' }}"
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_role:
        name: blindrelay
        tasks_from: certificate.yml
