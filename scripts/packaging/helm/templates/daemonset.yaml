# SPDX-License-Identifier: BSD-3-Clause
{{- /* Both containers have the same rights, because `relayctl setup` picks the port type by them. */}}
{{- define "blindrelay.container" }}
          image: {{ required "image is missing; push the image of `make container`, and name it" .Values.image | quote }}
          resources: {{ toJson .Values.resources }}
          securityContext:
            readOnlyRootFilesystem: true
            seccompProfile: {type: RuntimeDefault}
            # Group 0 reads the secrets. fsGroup would open the relay's key to the group, and the relay refuses such a key.
            runAsGroup: 0
            {{- if .Values.fullSpeed }}
            runAsUser: 0
            capabilities:
              drop: [ALL]
              add: [NET_RAW, NET_ADMIN, BPF, PERFMON, SYS_ADMIN, IPC_LOCK, NET_BIND_SERVICE,
                    CHOWN, DAC_OVERRIDE, KILL, SETGID, SETPCAP, SETUID]
            {{- else }}
            runAsUser: 65532
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            {{- end }}
          volumeMounts:
            - {name: state, mountPath: /state}
            - {name: run, mountPath: /run/blindrelay}
            - {name: blocks, mountPath: /blocks, readOnly: true}
            {{- if .Values.turnSecret }}
            - {name: turn, mountPath: /secrets/turn, readOnly: true}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /secrets/tls, readOnly: true}
            {{- end }}
{{- end }}
{{- /* The kubelet expands $(NAME), and turns $$ into $. */}}
{{- define "blindrelay.literal" }}{{ replace "$" "$$" . | quote }}{{ end }}
{{- /* Labels and annotations must be strings. */}}
{{- define "blindrelay.strings" }}
  {{- $strings := dict }}
  {{- range $key, $value := . }}{{ $_ := set $strings $key (kindIs "string" $value | ternary $value (toJson $value)) }}{{ end }}
  {{- toJson $strings }}
{{- end }}
{{- $selector := dict "app.kubernetes.io/name" "blindrelay" "app.kubernetes.io/instance" .Release.Name }}
{{- $labels := include "blindrelay.strings" (merge (dict) $selector (.Values.labels | default dict)) }}
{{- $annotations := include "blindrelay.strings" .Values.annotations }}
{{- $place := toString .Values.config.front.metrics | lower | regexFind "^(127\\.0\\.0\\.1|0\\.0\\.0\\.0|node):[0-9]+$"
  | required "the probes need config.front.metrics; set it to 127.0.0.1:PORT, node:PORT or 0.0.0.0:PORT" | splitList ":" }}
{{- $metrics := last $place }}
{{- /* Without a host, a probe goes to the pod's address, which is the node's. */}}
{{- $host := eq (first $place) "node" | ternary "" "host: 127.0.0.1, " }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
  annotations: {{ $annotations }}
spec:
  selector:
    matchLabels: {{ toJson $selector }}
  {{- with .Values.updateStrategy }}
  {{- if not (has (dig "rollingUpdate" "maxSurge" 0 . | toString) (list "0" "0%")) }}
    {{- fail "two relays cannot share a node's ports; remove updateStrategy.rollingUpdate.maxSurge" }}
  {{- end }}
  updateStrategy: {{ toJson . }}
  {{- end }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {{ $annotations }}
    spec:
      # A Service cannot forward a range of ports, and a peer must reach the node that has the allocation.
      hostNetwork: true
      dnsPolicy: Default
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 15 }}
      serviceAccountName: {{ .Release.Name }}
      automountServiceAccountToken: false
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      affinity: {{ toJson .Values.affinity }}
      tolerations: {{ toJson .Values.tolerations }}
      initContainers:
        - name: configure
          {{- include "blindrelay.container" . }}
            - {name: api, mountPath: /api, readOnly: true}
          command: [bash, -c, {{ .Files.Get "configure" | include "blindrelay.literal" }}]
          env:
            - {name: CONFIG, value: {{ include "blindrelay.config" . | include "blindrelay.literal" }}}
            - {name: ADDRESSES, value: {{ quote .Values.external }}}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NODE_ADDRESS, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
      containers:
        - name: relay
          {{- include "blindrelay.container" . }}
          command: [bash, -c, {{ .Files.Get "serve" | include "blindrelay.literal" }}]
          env:
            - {name: DRAIN, value: {{ int .Values.drainSeconds | quote }}}
            - {name: BLINDRELAY_POD, value: "1"}
          ports:
            - {name: turn, protocol: UDP, containerPort: {{ .Values.config.address.port | default 3478 }}}
            - {name: metrics, containerPort: {{ $metrics }}}
          readinessProbe:
            httpGet: { {{- $host }}port: {{ $metrics }}, path: /ready}
            periodSeconds: 5
            timeoutSeconds: 3
          # A restart ends all calls, so the container first gets time to replace a hung daemon itself.
          livenessProbe:
            httpGet: { {{- $host }}port: {{ $metrics }}, path: /live}
            timeoutSeconds: 3
            failureThreshold: 9
      volumes:
        - name: state
          {{- if .Values.statePath }}
          hostPath: {path: {{ quote .Values.statePath }}, type: Directory}
          {{- else }}
          emptyDir: {}
          {{- end }}
        - {name: run, emptyDir: {medium: Memory}}
        - {name: blocks, configMap: {name: {{ .Release.Name }}-blocks}}
        {{- range $name, $secret := dict "turn" .Values.turnSecret "tls" .Values.tlsSecret }}
        {{- if $secret }}
        - {name: {{ $name }}, secret: {secretName: {{ quote $secret }}, defaultMode: 0440}}
        {{- end }}
        {{- end }}
        - name: api
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
