{{- /* SPDX-License-Identifier: BSD-3-Clause */}}

{{- /* Writes the value `config` as blindrelay.conf. YAML has made booleans of yes and no, and floats of numbers. */}}
{{- define "blindrelay.config" }}
{{- $own := dict "node" (dict "name" (.Release.Name | replace "." "-")) "turn" dict "front" dict }}
{{- if .Values.turnSecret }}
  {{- $_ := set $own.turn "secret-file" "/secrets/turn/secret" }}
{{- else if contains "rest" (toString .Values.config.turn.auth) }}
  {{- fail "turnSecret is missing; name a Secret that has the key `secret`" }}
{{- end }}
{{- if .Values.tlsSecret }}
  {{- $_ := set $own.front "certificate" "/secrets/tls/tls.crt /secrets/tls/tls.key" }}
{{- end }}
{{- if not .Values.fullSpeed }}
  {{- $_ := set $own.front "port" "5349 3478" }}
{{- end }}
{{- if and (has (dig "services" "enabled" false .Values.config | toString) (list "true" "yes")) (not .Values.statePath) }}
  {{- fail "letters would be lost with each pod; set statePath" }}
{{- end }}
{{- range $section, $keys := mergeOverwrite $own .Values.config }}
[{{ $section }}]
{{- range $key, $values := $keys }}
{{- range ternary $values (list $values) (kindIs "slice" $values) }}
{{ $key }} = {{ if kindIs "bool" . }}{{ ternary "yes" "no" . }}{{ else if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
