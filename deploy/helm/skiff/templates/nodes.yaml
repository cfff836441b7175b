{{- define "skiff.nodeSpec" -}}
# A controlled shutdown takes up to 10 s, and the last flush follows it.
terminationGracePeriodSeconds: 120
{{- with .Values.affinity }}
affinity: {{ toJson . }}
{{- else }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      {{- $selector := include "skiff.selector" . | fromYaml }}
      {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
      - {weight: 100, podAffinityTerm: {topologyKey: {{ . }}, labelSelector: {matchLabels: {{ toJson $selector }}}}}
      {{- end }}
{{- end }}
{{ include "skiff.pod" (list . "node") }}
  - {name: chart, configMap: {name: {{ include "skiff.fullname" . | quote }}}}
  {{- if not .Values.persistence.enabled }}
  - {name: data, emptyDir: {sizeLimit: {{ .Values.persistence.size }}}}
  {{- end }}
containers:
  - command: [bash, /etc/skiff/chart/node.sh]
    resources: {{ toJson .Values.resources }}
    ports:
      - {name: broker, containerPort: 9091}
      - {name: client, containerPort: 9092}
      - {name: controller, containerPort: 9093}
      - {name: http, containerPort: 9644}
      {{- if (.Values.external).type }}
      - {name: external, containerPort: 9094}
      {{- end }}
      {{- if (.Values.registry).enabled }}
      - {name: registry, containerPort: 8081}
      {{- end }}
    {{- if .Values.adopt }}
    # The pod waits up to a day for the commands that convert its volume.
    startupProbe:
      httpGet: {path: /health, port: http}
      periodSeconds: 2
      failureThreshold: 43200
    {{- end }}
    # A rolling restart goes on when this pod is ready, so its replicas must be back in the ISR by then.
    readinessProbe:
      httpGet: {path: "/ready?in-sync", port: http}
      periodSeconds: 2
      timeoutSeconds: 5
    livenessProbe:
      httpGet: {path: /health, port: http}
      timeoutSeconds: 5
      failureThreshold: 6
    {{- include "skiff.container" (list . "node") | nindent 4 }}
{{- end }}

{{- /* A class from `global` counts only for a new StatefulSet: release 0.2.0 passed it over, and Kubernetes refuses to change it. */}}
{{- define "skiff.storageClass" -}}
{{- $class := (.Values.global).storageClass | default (.Values.global).defaultStorageClass }}
{{- if .Values.persistence.storageClass -}}
storageClassName: {{ quote .Values.persistence.storageClass }}
{{- else if $class }}
  {{- with (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "skiff.fullname" .)).spec }}
    {{- range .volumeClaimTemplates }}{{ with pick .spec "storageClassName" }}{{ toYaml . }}{{ end }}{{ end }}
  {{- else -}}
storageClassName: {{ eq $class "-" | ternary "" $class | quote }}
  {{- end }}
{{- end }}
{{- end }}

{{- $name := include "skiff.fullname" . -}}
{{- $selector := include "skiff.selector" . | fromYaml -}}
{{- $files := include "skiff.nodeFiles" . -}}
apiVersion: v1
kind: ConfigMap
{{ include "skiff.metadata" (list . $name) }}
data:
  replicas: {{ quote .Values.replicas }}
  {{- $files | nindent 2 }}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "skiff.metadata" (list . $name) }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # A new cluster forms only when all its voters run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    {{- $annotations := dict "checksum/config" (sha256sum $files) }}
    {{- include "skiff.podTemplate" (list . "node" $annotations (include "skiff.nodeSpec" .) .Values.podTemplate) | nindent 4 }}
  {{- with .Values.persistence }}
  {{- if .enabled }}
  # These cannot change later, so they do not get commonLabels.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- range $key, $value := pick . "labels" "annotations" }}
        {{- if $value }}
        {{ $key }}: {{ toJson $value }}
        {{- end }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .size }}}}
        {{ include "skiff.storageClass" $ }}
  {{- end }}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "skiff.metadata" (list . $name) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ toJson $selector }}
{{- if (.Values.serviceAccount).create }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "skiff.metadata" (list . (include "skiff.serviceAccountName" (list . "node")) .Values.serviceAccount.annotations) }}
automountServiceAccountToken: false
{{- end }}
