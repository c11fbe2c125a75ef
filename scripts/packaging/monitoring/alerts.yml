# SPDX-License-Identifier: BSD-3-Clause
# Alerts for Prometheus: name this file in rule_files. They expect a job named blindrelay.
# A drain silences the critical alerts that it causes, also for a restart of up to 15 minutes.
groups:
  - name: blindrelay
    rules:
      - alert: BlindrelayDown
        expr: up{job="blindrelay"} == 0 unless on (instance) last_over_time(blindrelay_draining[15m]) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: relay-front does not answer"
          description: "systemctl status relay-front; without it there are no metrics, and no clients by TCP and TLS."
      - alert: BlindrelayNotReady
        expr: blindrelay_healthy == 0 unless on (instance) last_over_time(blindrelay_draining[15m]) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the relay does not serve its clients"
          description: "The page /ready has the reason, and relayctl status the command that mends it."
      - alert: BlindrelayStillDraining
        expr: blindrelay_draining == 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the relay has been draining for two hours"
          description: "Finish the maintenance, or run relayctl undrain."
      - alert: BlindrelayDataplaneRestarted
        expr: increase(blindrelay_dataplane_restarts_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: relay-dataplane has restarted"
          description: "relayctl status tells how many mappings came back, and journalctl -u relay-dataplane why it ended."
      - alert: BlindrelayConfigInvalid
        expr: blindrelay_config_invalid == 1 or blindrelay_config_reload_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the relay refuses its configuration file"
          description: "relayctl status names the mistake. Correct it before the next restart, and run relayctl reload."
      - alert: BlindrelayConfigPending
        expr: blindrelay_config_pending > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a change of the configuration waits for a {{ $labels.needs }}"
          description: "relayctl status names the keys, and what applies them."
      - alert: BlindrelayProgramOutdated
        expr: blindrelay_program_outdated == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.program }} runs another commit than is installed"
          description: "Run relay-upgrade --local {{ $labels.program }}."
      - alert: BlindrelayDuplicateKey
        expr: blindrelay_duplicate_keys > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: two relays use one key ({{ $labels.of }}), and break each other's calls"
          description: "relayctl status names the key. Give the copy a key of its own."
      - alert: BlindrelayLoss
        expr: rate(blindrelay_probe_lost_total{target="self"}[5m]) / (rate(blindrelay_probe_lost_total{target="self"}[5m]) + rate(blindrelay_probe_seconds_count{target="self"}[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the relay loses {{ $value | humanizePercentage }} of its own datagrams"
          description: "relayctl stats names the reasons for drops, and relayctl workers the load."
      - alert: BlindrelayOtherRelaySilent
        expr: increase(blindrelay_probe_lost_total{target!="self"}[10m]) > 30
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the relay {{ $labels.target }} does not answer"
          description: "Clients are told of it, because [relays] names it. Check that relay, and the network between."
      - alert: BlindrelayNearlyFull
        expr: sum by (instance) (blindrelay_allocations) / on (instance) blindrelay_allocations_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the allocations are in use"
          description: "relayctl status names the limit: raise it, or add a relay."
      - alert: BlindrelayLimitReached
        expr: increase(blindrelay_limit_refusals_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the limit {{ $labels.limit }} refuses clients"
          description: "relayctl status names the remedy."
      - alert: BlindrelayWorkerBusy
        expr: rate(blindrelay_worker_seconds_total{state="busy"}[5m]) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: worker {{ $labels.worker }} is busy {{ $value | humanizePercentage }} of the time"
          description: "Add [dataplane] workers, or a relay."
      - alert: BlindrelayCertificateEnds
        # In the last sixth of the lifetime, and 14 days ahead at most.
        expr: blindrelay_certificate_expiry_timestamp_seconds - time() < 14 * 86400 unless blindrelay_certificate_expiry_timestamp_seconds - time() > (blindrelay_certificate_expiry_timestamp_seconds - blindrelay_certificate_start_timestamp_seconds) / 6
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the certificate for {{ $labels.name }} ends in {{ $value | humanizeDuration }}"
          description: "Renew it. If the files are new already, relayctl status says why they are not in use."
      - alert: BlindrelayCertificateMissing
        # By then, relay-acme.timer has tried three times to get a first certificate.
        expr: blindrelay_certificates_missing > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a configured certificate is missing or unusable"
          description: "relayctl status names the file. If it is acme.pem, journalctl -u relay-acme says why no certificate has come."
      - alert: BlindrelayPushesFail
        # Not for Web Push, because clients choose those servers.
        expr: sum by (instance, provider) (increase(blindrelay_pushes_total{provider!="web",result=~"failed|rejected|blocked|paused|throttled"}[15m])) > 3 + sum by (instance, provider) (increase(blindrelay_pushes_total{result="accepted"}[15m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: most pushes by {{ $labels.provider }} fail"
          description: "{{ with printf `blindrelay_push_error_status{instance=%q,provider=%q}` $labels.instance $labels.provider | query }}Last error: {{ first . | label `reason` }}{{ with first . | value }} (HTTP {{ . }}){{ end }}. {{ end }}Run relayctl status and relayctl push."
      - alert: BlindrelayNobodyGetsIn
        expr: sum by (instance) (increase(blindrelay_credentials_refused_total[15m])) > 20 and on (instance) increase(blindrelay_requests_total{method="allocate",code="ok"}[15m]) == 0 unless on (instance) max_over_time(blindrelay_draining[15m]) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: all credentials are refused"
          description: "Compare [turn] secret and user with what the application gives out, and the clocks."
