# SPDX-License-Identifier: BSD-3-Clause
- name: Note what the relay serves
  ansible.builtin.script:
    cmd: rollout.py list
    executable: python3
  register: blindrelay_before
  changed_when: false
  check_mode: false

- name: Read the present file
  ansible.builtin.slurp:
    src: /etc/blindrelay/blindrelay.conf
  register: blindrelay_previous
  failed_when: false # a new appliance has none
  no_log: true

- name: Look for a certificate from ACME
  ansible.builtin.stat:
    path: /etc/blindrelay/acme.pem
    get_checksum: false
  register: blindrelay_pem

- name: Check and write the new file
  ansible.builtin.template:
    src: "{{ blindrelay_template }}"
    dest: /etc/blindrelay/blindrelay.conf
    owner: root
    group: root
    mode: "0600"
    validate: relayctl config check %s
  diff: false # it would show the secrets
  register: blindrelay_file

- name: Roll it out
  when: not ansible_check_mode
  vars:
    blindrelay_rollout: >-
      rollout.py apply --settle {{ blindrelay_settle }} --patience {{ blindrelay_patience }}
      {{ '' if blindrelay_drain is none else '--drain %d' % (blindrelay_drain | int) }}
  block:
    - name: Apply the file, and wait until the relay serves as before
      ansible.builtin.script:
        cmd: "{{ blindrelay_rollout }} {{ blindrelay_before.stdout.split() | difference(blindrelay_may_lose) | join(' ') }}"
        executable: python3
      register: blindrelay_applied
      changed_when: blindrelay_applied.stdout | trim != ''

  rescue:
    - name: Return to the previous file
      when: blindrelay_file is changed and 'relay' in blindrelay_before.stdout.split() and 'content' in blindrelay_previous
      block:
        - name: Write the previous file
          ansible.builtin.copy:
            content: "{{ blindrelay_previous.content | b64decode }}"
            dest: /etc/blindrelay/blindrelay.conf
            mode: "0600"
          no_log: true

        - name: Apply the previous file
          ansible.builtin.script:
            cmd: "{{ blindrelay_rollout }} {{ blindrelay_before.stdout.split() | join(' ') }}"
            executable: python3

    - name: Stop the rollout
      ansible.builtin.fail:
        msg: "The rollout has stopped at {{ inventory_hostname }}. The first failed task above has the reason."
