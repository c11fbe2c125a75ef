# SPDX-License-Identifier: BSD-3-Clause
# Runs after main.yml has finished on all machines, because a challenge may reach any of them.
- name: Get the certificate
  when: blindrelay_uses_acme and not ansible_check_mode
  block:
    - name: Order a certificate
      ansible.builtin.shell: systemctl start relay-acme || { journalctl -u relay-acme -n 20 -o cat; exit 1; }
      when: blindrelay_due.rc == 0

    - name: Renew it regularly
      ansible.builtin.systemd:
        name: relay-acme.timer
        state: started

    - name: Serve the first certificate
      ansible.builtin.include_tasks: configure.yml
      when: not blindrelay_has_certificate
