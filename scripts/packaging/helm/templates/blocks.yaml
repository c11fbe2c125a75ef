# SPDX-License-Identifier: BSD-3-Clause
# The blocked users and networks. The kubelet brings a change into the running pods, and `serve` applies it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-blocks
  # NOTES.txt tells an upgrade from release 0.5 by the lack of this.
  annotations: {blindrelay/native-checked: "true"}
data:
  blocks.conf: {{ include "blindrelay.blocks" . | printf "%s\n" | quote }}
