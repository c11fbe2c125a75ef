# SPDX-License-Identifier: BSD-3-Clause
# The blocked users and networks. The kubelet brings a change into the running pods, and `serve` applies it.
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}-blocks}
data:
  blocks.conf: {{ include "blindrelay.blocks" . | printf "%s\n" | quote }}
