# README.md explains each value. `helm upgrade --reuse-values` does not add new defaults, so a template must also work without its value.
replicas: 3
image:
  repository: skiff
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local
commonLabels: {}
commonAnnotations: {}

persistence:
  enabled: true
  size: 10Gi
  storageClass: ""
  labels: {}
  annotations: {}
adopt: false
nodeIds: []
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 2Gi}
config: {}
drainThrottle: 50M
deleteRecords: false

tls:
  existingSecret: ""
  issuerRef: {}
  hosts: []
  subject: ""
sasl:
  existingSecret: ""
  superUsers: [admin]
extraSuperUsers: []
listeners:
  nodes:
    protocol: ""
  client:
    protocol: ""
    clientAuth: ""
  external:
    protocol: ""
    clientAuth: ""
    tls:
      existingSecret: ""
      issuerRef: {}
      hosts: []
networkPolicy:
  enabled: false
  clientFrom: []
  externalFrom: []
  httpFrom: []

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
tables:
  warehouse: ""
  endpoint: ""
  region: ""
  catalog: ""
  existingSecret: ""
racks:
  podLabel: ""
  names: []
service:
  name: ""
  type: ClusterIP
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
external:
  type: ""
  host: ""
  firstNodePort: 30092
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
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
serviceAccount:
  create: false
  annotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
podTemplate: {}
hookPodTemplate: {}
extraObjects: []
