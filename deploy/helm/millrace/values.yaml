# The image that deploy/Dockerfile builds, in a registry that the cluster can reach.
image: millrace:latest

# The number of nodes. Raise it to grow the cluster, then run 'millrace cluster rebalance'. Before lowering it, run
# 'millrace cluster decommission' for the nodes with the highest ids. Pod N has the node id N + 1.
nodes: 3

# The first nodes also vote in the metadata quorum. After raising this number, run 'millrace cluster voter add' for
# each further one; before lowering it, 'millrace cluster voter remove'.
voters: 3

storage:
  disks: 1 # volumes for each node, each a directory of log.dirs. Kubernetes cannot change this after the installation.
  size: 100Gi # of each volume
  className: "" # the cluster's default

# Further broker settings by their Kafka names, such as log.retention.hours: "72".
# - listeners: NAME://:PORT for clients and brokers, one of them with port 9092. The chart adds CONTROLLER://:9093.
# - advertised.listeners: each pod's name by default. Your own value needs ${env:POD_NAME} or ${env:KAFKA_NODE_ID}.
# - http.listeners: https://0.0.0.0:8083 turns on TLS, also for the probes.
settings: {}

# Secrets of the release's namespace, each mounted at /secrets/NAME, for certificates, keys and passwords.
secrets: []

resources:
  requests:
    cpu: 500m
    memory: 1Gi
