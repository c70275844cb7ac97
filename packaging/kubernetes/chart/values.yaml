# docs/operating/kubernetes.md has the steps, and says what has been tested.
# The release's name is the cluster's name. Its pods are NAME-0 and NAME-edge-0, and so on.

image:
  # Build it from the folder `container`. Load it onto the machines, or name your registry.
  repository: troupe
  # The default is the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # For example [{ name: registry }].
  pullSecrets: []

# The storing nodes have the data. Run `troupe ctl cluster remove` before you lower the number.
# The cluster gets one shard. For more, put [shards] with count and topic_keys into extraConfig
# before the first start.
storage:
  replicas: 3
  # Kubernetes does not let an upgrade change these two. An empty class means the default one.
  size: 20Gi
  storageClass: ""
  # Whether two storing pods may run on one machine, whose failure can then cost the quorum.
  shareMachines: false
  # Before Kubernetes 1.35, a pod gets its zone from the API, with a ClusterRole that reads nodes.
  # Turn this off if you may not create that role. The nodes then have no zones.
  zoneLookup: true
  # How long a deleted pod keeps running while the quorum needs it: 30 days.
  stopWaitSeconds: 2592000
  resources:
    requests: { cpu: "1", memory: 2Gi }
    limits: { memory: 2Gi }
  nodeSelector: {}
  tolerations: []
  affinity: {}

# The edge nodes have the clients. With 0 replicas, clients connect to the storing nodes.
edge:
  replicas: 2
  resources:
    requests: { cpu: "1", memory: 2Gi }
    limits: { memory: 2Gi }
  nodeSelector: {}
  tolerations: []
  affinity: {}

# The Service for devices. Each release in a namespace needs its own name.
service:
  name: mqtt
  # ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  # Whether a NodePort or LoadBalancer also offers port 1883, which has no TLS.
  exposePlaintext: false
  # Of a NodePort or LoadBalancer. Local keeps the clients' addresses, for bans and ACL rules.
  externalTrafficPolicy: Local
  annotations: {}
  # For listeners in extraConfig, for example [{ name: wss, port: 8084 }].
  extraPorts: []

# Where devices download firmware. The default is https://SERVICE:18080, which works only in the
# namespace. The server certificate must have this host name.
firmwareUrl: ""

# The names of existing secrets. The defaults are NAME-ca, NAME-nodes and so on.
secrets:
  ca: ""     # ca.pem and crl.pem
  nodes: ""  # POD.pem and POD.key of each storing pod
  edges: ""  # POD.pem and POD.key of each edge pod
  tls: ""    # server.pem and server.key
  users: ""  # users

# TOML that is added to troupe.toml, for example with --set-file extraConfig=more.toml.
# TOML allows each table only once, so change the chart's own tables with `env`.
extraConfig: ""
# Whether `helm upgrade` restarts the pods when troupe.toml changes. Only a new pod sees the change.
restartOnConfigChange: true
# Variables override the file, for example [{ name: TROUPE_CLUSTER__REPLICAS, value: "5" }].
env: []
# Further files for all pods, such as an ACL or the passwords of connectors.
extraVolumes: []
extraVolumeMounts: []
# A job that finds the pods by these gets the totals. Once an API key or a dashboard user exists,
# the series of groups and rules need the job with a key that monitoring/alerts.yml describes.
podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "18083"

# The time in which a stopping edge pod moves its clients: clients / cluster.drain_rate + 20.
drainSeconds: 270
