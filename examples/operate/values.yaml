# The manual's page operate/kubernetes.md says how to install, scale and restore a cluster.

# The image that you have built from the Dockerfile, such as registry.example.com/kv:0.14.0. Required.
image: ""
# Secrets for pulling it, as in a Pod: [{name: registry}].
imagePullSecrets: []

# The name of an existing Secret whose key kv.secret has the output of `kv secret`. Required.
secret: ""

# Create an empty cluster, unless one exists. Set it back to false afterwards: otherwise an installation or an upgrade
# after the loss of all volumes would serve an empty store. An upgrade refuses it unless the peers are a majority of
# the members.
init: false
# Create the cluster from this file in backup.claim instead. The job never replaces a cluster. Each upgrade runs the
# job again until you set this back to "".
restore: ""

# The number of members. Before you lower it, run `kv remove` for the last Pods. 0 stops the cluster, and needs
# no `kv remove`. The chart never deletes a volume.
replicas: 3
# How many of the first Pods all others look for, and init and restore wait for. Lower it only for a smaller cluster.
peers: 3

# The limit for keys and values. A member needs 2 × (quota + history) + 100 MiB of memory, and twice that much disk.
# The history takes at most an eighth of the memory.
quota: 256MiB
# The resources of a member, as in a container. The jobs have the same limits.
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}
# The volume of a member. Kubernetes refuses to change these in an existing release.
storage:
  size: 8Gi
  # "" is the default StorageClass.
  class: ""
# More arguments of `kv node`, such as [-log-format, json, -extra-hosts, kv.example.com].
extraArgs: []
# The DNS domain of the Kubernetes cluster. The members' certificates have their full names in it.
clusterDomain: cluster.local

# Whether a machine for each member is "preferred" or "required". Members also prefer different zones.
spread: preferred
# These are as in a Pod, for the members and the jobs. The chart's own labels cannot be overridden.
podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# The chart adds what the restricted Pod Security level asks for. With null, the platform chooses the user.
podSecurityContext: {runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}

backup:
  # The name of an existing PersistentVolumeClaim for the files. It is not part of the release, so it outlives it.
  claim: ""
  # When to make a full backup, such as "0 3 * * *"; "" for never. An alert expects one every day.
  schedule: ""
  # How many files of this cluster to keep.
  keep: 7

# These need the Prometheus Operator.
prometheus:
  # Scrape the members as the job "kv".
  podMonitor: false
  # Install alerts.yml. Its rules cover all clusters of that job, so one release for each Prometheus is enough.
  rules: false
  # The labels by which your Prometheus selects both, such as {release: prometheus}.
  labels: {}
