# docs/how-to/helm.md in Quorate's repository explains these values.

# The number of voters: 1, 3 or 5. Change it with `helm upgrade` to scale.
replicaCount: 3

# Names the StatefulSet and the Service. By default the release's name, with "-quorate" unless it contains that.
fullnameOverride: ""

# The labels by which the StatefulSet selects its pods. By default `app` with the full name. This cannot be changed.
selectorLabels: {}

image:
  # A published chart names the published image. Otherwise, push yours to a registry and name it here.
  repository: quorate
  # By default the chart's appVersion.
  tag: ""
  # "sha256:...", instead of the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

service:
  type: ClusterIP
  annotations: {}
  # The chart creates no Services, because the one for clients and the headless one exist already.
  existing: false
  # By default the full name with "-members". This cannot be changed.
  headlessName: ""

# Only members reach the peer port. Unless clients need a password or a certificate, only this namespace reaches the
# client port.
networkPolicy:
  # With "auto", `helm install` gives a new cluster the policy, unless one of yours selects its pods. An upgrade, a
  # restore or a takeover adds none.
  # WITH ARGO CD OR `helm template`, SET THIS TO true: there, the chart cannot tell a new cluster, and adds no policy.
  enabled: auto
  # Further sources, as in the `from` of a NetworkPolicy. Either list turns "auto" into true.
  # Such as { namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: shop } } }. With this list, clients
  # from elsewhere are kept out even if they could log in.
  clientsFrom: []
  # Members outside this release, such as { ipBlock: { cidr: 10.1.0.0/24 } }.
  peersFrom: []

clusterDomain: cluster.local
# Members advertise client URLs that also resolve in other namespaces. Certificates must be valid for them.
advertiseFullNames: false
# What follows a pod's name in its URLs, such as etcd-headless.shop.svc. By default the headless Service's name.
# peerDomain cannot be changed.
peerDomain: ""
clientDomain: ""

persistence:
  # These cannot be changed after the installation.
  size: 10Gi
  # By default the cluster's default class. "-" asks for a volume without a class.
  storageClass: ""
  # A pod's claim is this name, a hyphen and the pod's name. Claims that exist already are used.
  claimName: data
  # The data directory, relative to the root of the volume.
  path: ""

# A member that finds its volume empty replaces itself. Scaling up needs this too.
replaceLostMembers: true

# Limits for tenants: see docs/how-to/quotas.md.
quotas:
  # Changing this restarts the members. Changing the rules does not.
  enabled: false
  # Such as { eachChildOf: /tenants/, liveBytes: 100MiB, bytesPerSecond: 32KiB }. The history of that rate needs
  # a compaction.retention of 5m and 1Gi of memory, or 8Gi for the default of 1h.
  rules: []

# Members without a vote, in a StatefulSet and behind a Service that have the full name with "-replica".
readReplicas:
  # Raises --max-learners on the voters, which restarts them. Leave it on once there has been a replica.
  enabled: false
  # From 0 to 5.
  count: 1
  # Where the replicas run. The voters' values of these names do not apply to them.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  # By default those of the voters.
  resources: {}

compaction:
  # "periodic" keeps the history of a duration, "revision" a number of revisions, and "none" everything.
  mode: periodic
  retention: 1h

# The size of the database at which writes are refused. 0 means 2 GiB. With "auto", a new cluster is limited only by its
# volumes and memory, and one from an earlier version keeps 2 GiB.
quotaBackendBytes: auto

tls:
  # For clients and members. This cannot be changed after the installation.
  enabled: false
  # A Secret with tls.crt, tls.key and ca.crt. By default the full name with "-tls".
  secretName: ""
  # Another such Secret for the connections between members. By default they use the same one.
  peerSecretName: ""
  # Only certificates with this common name may connect to the peer port. With cert-manager, it is set for you.
  # Otherwise a new cluster needs this or peerSecretName, because any user's certificate could read all data there.
  peerCommonName: ""
  # Clients must present a certificate from ca.crt.
  clientCertAuth: true
  # Instead of `enabled`: the ports for which extraEnv, extraArgs and extraVolumes set up TLS. The Jobs get the
  # variables that begin with ETCDCTL_, and the volumes from Secrets and ConfigMaps.
  custom:
    clients: false
    peers: false
  certManager:
    # cert-manager creates and renews the Secret.
    enabled: false
    # An issuer that puts ca.crt into the Secret. Without a name, the chart creates a CA of its own.
    issuerRef:
      name: ""
      kind: Issuer
      group: cert-manager.io
    duration: 2160h
    # Further names and addresses under which clients reach the cluster.
    dnsNames: []
    ipAddresses: []

auth:
  # A Job creates the user root, the roles and the users below, and enables auth.
  enabled: false
  # No Job runs, because you manage the users yourself. The chart only logs in as root.
  existing: false
  rootPasswordSecret:
    name: ""
    key: password
  # - name: app
  #   permissions:
  #     - { access: readwrite, prefix: /app/ }
  #     - { access: read, key: /version }
  roles: []
  # Without a password, a user logs in with a certificate that has the name as its common name.
  # - name: app
  #   roles: [app]
  #   passwordSecret: { name: app-login, key: password }
  users: []

backup:
  # s3://BUCKET/PREFIX, or a folder in one of extraVolumeMounts.
  to: ""
  # A new release starts from the backup in `to`, once: a time such as 2026-03-01T14:30:00Z, a revision, or "latest".
  restoreTo: ""
  # Part of a chain's name, if `to` has the backups of several clusters.
  restoreChain: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  credentialsSecret: ""
  # Backups are encrypted with this key if the Secret has a name.
  encryptionKeySecret:
    name: ""
    key: key
  # Empty values keep the server's defaults.
  interval: ""
  snapshotInterval: ""
  retention: ""
  verifyInterval: ""
  s3:
    endpoint: ""
    region: ""
    addressingStyle: ""

# For a StatefulSet of etcd that this release replaces. `quoratectl migrate statefulset` prints these values.
takeover:
  # A hook checks the running cluster first, and a pod without data refuses to start.
  enabled: false
  # Converts the data back, and runs podTemplate instead of Quorate.
  revert: false
  # The version, the number and the template of the old pods.
  etcdVersion: ""
  replicaCount: 0
  podTemplate: {}

monitoring:
  # The annotations prometheus.io/scrape and prometheus.io/port on the pods.
  annotations: true
  # The following need the Prometheus Operator. Choose one of the two monitors.
  podMonitor:
    enabled: false
  serviceMonitor:
    enabled: false
  # The rules cover all clusters that a Prometheus scrapes, so enable them in one release only.
  prometheusRule:
    enabled: false
  interval: 15s
  # Labels by which your Prometheus selects monitors and rules.
  labels: {}

podDisruptionBudget:
  enabled: true

# Upgrade even if that stops a member that the quorum needs. Set it only to fix a broken cluster.
skipQuorumCheck: false

# Roles that may read the number of replicas and the pods. They are needed to scale down, and for the quorum check.
rbac:
  create: true
serviceAccount:
  create: true
  # By default the full name.
  name: ""
  annotations: {}

# A member sizes its heap and caches from the memory limit. It needs at least 256Mi.
resources:
  requests:
    cpu: 500m
    memory: 512Mi

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# Reading a large log may take minutes.
startupProbe:
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 120
livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 6
readinessProbe:
  periodSeconds: 5
  timeoutSeconds: 10

# Includes the time that a pod may need to leave the cluster, or waits while the quorum needs it.
terminationGracePeriodSeconds: 90

# "required" gives each member a node of its own, "preferred" tries to, and "none" does not. `affinity` overrides it.
podAntiAffinity: required
affinity: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# For the pods of the Jobs, if a network policy asks for labels.
jobLabels: {}

# Further flags of the server, such as --snapshot-count=5000.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# Containers in each member's pod. They can mount extraVolumes. Init containers run before a restore.
extraContainers: []
extraInitContainers: []
