{{- /* SPDX-License-Identifier: BSD-3-Clause */}}

{{- /* Writes sections as in blindrelay.conf. YAML has made booleans of yes and no, and floats of numbers. */}}
{{- define "blindrelay.sections" }}
{{- range $section, $keys := . }}
{{- if $keys }}
[{{ $section }}]
{{- end }}
{{- range $key, $values := $keys }}
{{- range ternary $values (list $values) (kindIs "slice" $values) }}
{{- /* From 2^53 on, a float has lost digits. */}}
{{- if and (kindIs "float64" .) (ge (float64 .) 9007199254740992.0) }}
  {{- fail (printf "config.%s.%s has a number that is too long for YAML; put it in quotes" $section $key) }}
{{- end }}
{{ $key }} = {{ if kindIs "bool" . }}{{ ternary "yes" "no" . }}{{ else if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The blocks of the value `config`. They are not part of the pod, because a changed pod is replaced. */}}
{{- define "blindrelay.blocks" }}
{{- $turn := .Values.config.turn | default dict }}
{{- $guard := .Values.config.guard | default dict }}
{{- include "blindrelay.sections" (dict "turn" (pick $turn "block-user") "guard" (pick $guard "block" "allow")) }}
{{- end }}

{{- /* The rest of the value `config`. */}}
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
{{- if .Values.node }}
  {{- $_ := set $own "services" (dict "enabled" "yes") }}
{{- end }}
{{- $all := mergeOverwrite $own (deepCopy .Values.config) }}
{{- if and (has (dig "services" "enabled" false $all | toString) (list "true" "yes")) (not .Values.statePath) }}
  {{- fail "letters would be lost with each pod; set statePath" }}
{{- end }}
{{- $_ := set $all "turn" (omit ($all.turn | default dict) "block-user") }}
{{- $_ := set $all "guard" (omit ($all.guard | default dict) "block" "allow") }}
{{- include "blindrelay.sections" $all }}
{{- end }}
