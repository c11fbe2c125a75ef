# SPDX-License-Identifier: BSD-3-Clause
# Lets the machine answer challenges. It orders nothing, because a site's other machines may not be able to answer yet.
- name: Copy the account's key and the server's authority
  ansible.builtin.copy:
    src: "{{ blindrelay_acme }}/{{ item }}"
    dest: /etc/blindrelay/{{ item }}
    owner: root
    group: root
    mode: "0600"
  loop: [acme-account.key, acme-ca.pem]
  when: (blindrelay_acme ~ '/' ~ item) is file
  diff: false # it would show the key

- name: Check and write acme.conf
  ansible.builtin.template:
    src: "{{ blindrelay_acme }}/acme.conf.j2"
    dest: /etc/blindrelay/acme.conf
    owner: root
    group: root
    mode: "0600"
    validate: /usr/share/blindrelay/acme-certificate check %s
  diff: false # it would show the key of an external account binding

# This also publishes the account's thumbprint, which is part of each answer.
- name: Ask whether a certificate is due
  ansible.builtin.command: /usr/share/blindrelay/acme-certificate due /etc/blindrelay/blindrelay.conf
  register: blindrelay_due
  changed_when: false
  failed_when: blindrelay_due.rc not in [0, 1]
  when: not ansible_check_mode

- name: Answer challenges
  ansible.builtin.systemd:
    name: relay-acme-challenge
    state: started
