# SPDX-License-Identifier: BSD-3-Clause
# docs/operators/kubernetes.md explains these values.
image: ""
imagePullSecrets: []
turnSecret: ""
tlsSecret: ""
external: node
fullSpeed: false
node: false
drainSeconds: 600
statePath: ""
labels: {}
annotations: {}
priorityClassName: ""
updateStrategy: {}
nodeSelector: {}
affinity: {}
tolerations: []
resources:
  requests: {cpu: 500m, memory: 768Mi}

# The sections and keys of blindrelay.conf. A list repeats its key.
config:
  dataplane:
    idle: sleep
    # A pod may use only the hugepages that its resources name.
    hugepages: false
  address:
    # These lie above the node ports and the kernel's own ports.
    relay-ports: 61000-65535
  turn:
    auth: rest
  front:
    enabled: true
    metrics: 127.0.0.1:9478
