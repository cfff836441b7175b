{{- $name := include "skiff.fullname" . -}}
{{- $selector := include "skiff.selector" . | fromYaml -}}
{{- $files := include "skiff.nodeFiles" . -}}
apiVersion: v1
kind: ConfigMap
{{ include "skiff.metadata" (list . "") }}
data:
  replicas: {{ quote .Values.replicas }}
  {{- $files | nindent 2 }}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "skiff.metadata" (list . "") }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # A new cluster forms only when all its voters run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge dict $selector .Values.podLabels | toJson }}
      annotations: {{ merge (dict "checksum/config" (sha256sum $files)) .Values.podAnnotations | toJson }}
    spec:
      # A controlled shutdown takes up to 10 s, and the last flush follows it.
      terminationGracePeriodSeconds: 120
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - {weight: 100, podAffinityTerm: {topologyKey: {{ . }}, labelSelector: {matchLabels: {{ toJson $selector }}}}}
            {{- end }}
      {{- end }}
      {{- include "skiff.pod" . | nindent 6 }}
        - {name: chart, configMap: {name: {{ quote $name }}}}
        {{- if not .Values.persistence.enabled }}
        - {name: data, emptyDir: {sizeLimit: {{ .Values.persistence.size }}}}
        {{- end }}
      containers:
        - name: skiff
          command: [bash, /etc/skiff/chart/node.sh]
          resources: {{ toJson .Values.resources }}
          ports:
            - {name: broker, containerPort: 9091}
            - {name: client, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: http, containerPort: 9644}
            {{- if .Values.external.type }}
            - {name: external, containerPort: 9094}
            {{- end }}
            {{- if .Values.registry.enabled }}
            - {name: registry, containerPort: 8081}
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
          {{- include "skiff.container" . | nindent 10 }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "skiff.metadata" (list . "") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ toJson $selector }}
