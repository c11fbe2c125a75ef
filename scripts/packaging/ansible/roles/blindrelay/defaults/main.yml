# SPDX-License-Identifier: BSD-3-Clause
# docs/operators/ansible.md explains these variables.
blindrelay_template: "{{ inventory_dir }}/blindrelay.conf.j2"
blindrelay_acme: "{{ inventory_dir }}"
blindrelay_packages: [blindrelay, blindrelay-services]
blindrelay_drain: null
blindrelay_may_lose: []
blindrelay_settle: 15
blindrelay_patience: 120

# On the appliance, root's home folder is read-only.
ansible_remote_tmp: /tmp
