# SPDX-License-Identifier: BSD-3-Clause
# The account with which the init container reads its node's address. The relay's container gets no token.
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ .Release.Name }}}
{{- if eq .Values.external "node" }}
{{- $name := printf "blindrelay:%s:%s" .Release.Namespace .Release.Name | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ $name }}}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ $name }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ .Release.Name }}, namespace: {{ .Release.Namespace }}}
{{- end }}
