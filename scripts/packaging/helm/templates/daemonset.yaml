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
            {{- if .Values.turnSecret }}
            - {name: turn, mountPath: /secrets/turn, readOnly: true}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /secrets/tls, readOnly: true}
            {{- end }}
{{- end }}
{{- $labels := dict "app.kubernetes.io/name" "blindrelay" "app.kubernetes.io/instance" .Release.Name | toJson }}
{{- $metrics := toString .Values.config.front.metrics | regexFind "^(127\\.0\\.0\\.1|0\\.0\\.0\\.0):[0-9]+$"
  | required "the probes need config.front.metrics; set it to 127.0.0.1:PORT or 0.0.0.0:PORT" | splitList ":" | last }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      # A Service cannot forward a range of ports, and a peer must reach the node that has the allocation.
      hostNetwork: true
      dnsPolicy: Default
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 15 }}
      serviceAccountName: {{ .Release.Name }}
      automountServiceAccountToken: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      affinity: {{ toJson .Values.affinity }}
      tolerations: {{ toJson .Values.tolerations }}
      initContainers:
        - name: configure
          {{- include "blindrelay.container" . }}
            - {name: api, mountPath: /api, readOnly: true}
          # The kubelet expands $(NAME), and turns $$ into $.
          command: [bash, -c, {{ .Files.Get "configure" | replace "$" "$$" | quote }}]
          env:
            - {name: CONFIG, value: {{ include "blindrelay.config" . | replace "$" "$$" | quote }}}
            - {name: ADDRESSES, value: {{ quote .Values.external }}}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
      containers:
        - name: relay
          {{- include "blindrelay.container" . }}
          env:
            - {name: DRAIN, value: {{ int .Values.drainSeconds | quote }}}
            - {name: BLINDRELAY_POD, value: "1"}
          ports:
            - {name: turn, protocol: UDP, containerPort: {{ .Values.config.address.port | default 3478 }}}
            - {name: metrics, containerPort: {{ $metrics }}}
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: {{ $metrics }}, path: /ready}
            periodSeconds: 5
            timeoutSeconds: 3
          # A restart ends all calls, so the container first gets time to replace a hung daemon itself.
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: {{ $metrics }}, path: /live}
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
