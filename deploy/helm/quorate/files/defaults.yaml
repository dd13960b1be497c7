# Copied from values.yaml by tools/manifests.js.
replicaCount: 3
fullnameOverride: ""
selectorLabels: {}
image:
  repository: quorate
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
service:
  type: ClusterIP
  annotations: {}
  existing: false
  headlessName: ""
networkPolicy:
  enabled: auto
  clientsFrom: []
  peersFrom: []
clusterDomain: cluster.local
advertiseFullNames: false
peerDomain: ""
clientDomain: ""
persistence:
  size: 10Gi
  storageClass: ""
  claimName: data
  path: ""
replaceLostMembers: true
quotas:
  enabled: false
  rules: []
readReplicas:
  enabled: false
  count: 1
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  resources: {}
compaction:
  mode: periodic
  retention: 1h
quotaBackendBytes: auto
tls:
  enabled: false
  secretName: ""
  peerSecretName: ""
  peerCommonName: ""
  clientCertAuth: true
  custom:
    clients: false
    peers: false
  certManager:
    enabled: false
    issuerRef:
      name: ""
      kind: Issuer
      group: cert-manager.io
    duration: 2160h
    dnsNames: []
    ipAddresses: []
auth:
  enabled: false
  existing: false
  rootPasswordSecret:
    name: ""
    key: password
  roles: []
  users: []
backup:
  to: ""
  restoreTo: ""
  restoreChain: ""
  credentialsSecret: ""
  encryptionKeySecret:
    name: ""
    key: key
  interval: ""
  snapshotInterval: ""
  retention: ""
  verifyInterval: ""
  s3:
    endpoint: ""
    region: ""
    addressingStyle: ""
takeover:
  enabled: false
  revert: false
  etcdVersion: ""
  replicaCount: 0
  podTemplate: {}
monitoring:
  annotations: true
  podMonitor:
    enabled: false
  serviceMonitor:
    enabled: false
  prometheusRule:
    enabled: false
  interval: 15s
  labels: {}
podDisruptionBudget:
  enabled: true
skipQuorumCheck: false
rbac:
  create: true
serviceAccount:
  create: true
  name: ""
  annotations: {}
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
    drop:
      - ALL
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
terminationGracePeriodSeconds: 90
podAntiAffinity: required
affinity: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
jobLabels: {}
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
extraContainers: []
extraInitContainers: []
