# README.md explains each value.
replicas: 3
image:
  repository: skiff
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
fullnameOverride: ""
clusterDomain: cluster.local

persistence:
  enabled: true
  size: 10Gi
  storageClass: ""
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 2Gi}
config: {}
drainThrottle: 50M

tls:
  existingSecret: ""
sasl:
  existingSecret: ""
  superUsers: [admin]

topics: []
users: []
acls: []
quotas: []

registry:
  enabled: false
tiered:
  url: ""
  endpoint: ""
  region: ""
  existingSecret: ""
racks:
  podLabel: ""
  names: []
external:
  type: ""
  host: ""
  firstNodePort: 30092
  annotations: {}
dashboard:
  enabled: false
  hosts: []
metrics:
  podMonitor:
    enabled: false
    labels: {}

podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
serviceAccountName: ""
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
