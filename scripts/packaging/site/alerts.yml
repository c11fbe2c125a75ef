# SPDX-License-Identifier: BSD-3-Clause
# Alerts for a Prometheus that reads all machines of a site: name this file in rule_files.
groups:
  - name: blindrelay-site
    rules:
      - alert: BlindrelayAddressWithoutHolder
        expr: sum by (address, role) (blindrelay_site_address_held) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No machine of the site serves the {{ $labels.role }} address {{ $labels.address }}"
          description: "Run relayctl site on each machine. For the home address, also check keepalived."
      - alert: BlindrelayHomeHeldTwice
        expr: sum by (address) (blindrelay_site_address_held{role="home"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} machines hold the home address {{ $labels.address }}"
          description: "Check that keepalived runs on each machine, and that VRRP passes between them in both directions."
      - alert: BlindrelayEntranceWithoutBgp
        expr: blindrelay_site_bgp_connected == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no BGP connection, so no router knows its entrance"
          description: "Check BIRD or FRR on that machine, and the router. If you announce without BGP, remove this alert."
      - alert: BlindrelayStorePartlyDown
        expr: max_over_time(blindrelay_store_partly_down[3m]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a part of the Ceph pool does not answer"
          description: "Run ceph health detail. If only this machine reports it, drain it, and check its links to the OSDs."
      - alert: BlindrelayPartBroken
        expr: blindrelay_site_broken == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the part {{ $labels.part }} is broken"
          description: "relayctl site shows whether other machines serve in its place, and relayctl status the remedy."
      - alert: BlindrelayMachinesDiffer
        expr: blindrelay_site_differs == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} and another machine of the site differ: {{ $labels.subject }}"
          description: "relayctl status names the machines, and the remedy."
