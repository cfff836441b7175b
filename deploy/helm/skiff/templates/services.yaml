{{- /* How a service is exposed. Takes its values. */}}
{{- define "skiff.exposure" -}}
type: {{ .type | default "ClusterIP" }}
{{- range $key, $value := pick . "loadBalancerClass" "loadBalancerSourceRanges" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- $name := include "skiff.fullname" . -}}
{{- $selector := include "skiff.selector" . | fromYaml -}}
# Clients bootstrap here.
apiVersion: v1
kind: Service
{{ include "skiff.metadata" (list . (include "skiff.serviceName" .) (.Values.service).annotations) }}
spec:
  {{- include "skiff.exposure" (.Values.service | default dict) | nindent 2 }}
  selector: {{ toJson $selector }}
  ports:
    - {name: client, port: 9092}
    {{- if (.Values.registry).enabled }}
    - {name: registry, port: 8081, targetPort: registry}
    {{- end }}
---
# A StatefulSet needs a headless service.
apiVersion: v1
kind: Service
{{ include "skiff.metadata" (list . (print $name "-nodes")) }}
spec:
  clusterIP: None
  selector: {{ toJson $selector }}
{{- range $id := until (int .Values.replicas) }}
{{- $pod := merge (dict "statefulset.kubernetes.io/pod-name" (printf "%s-%d" $name $id)) $selector }}
---
# A node advertises this service. Its pod's own address changes at each restart, and DNS caches keep the old one for 30 s.
apiVersion: v1
kind: Service
{{ include "skiff.metadata" (list $ (printf "%s-%d" $name $id)) }}
spec:
  publishNotReadyAddresses: true
  selector: {{ toJson $pod }}
  ports:
    - {name: broker, port: 9091}
    - {name: client, port: 9092}
    - {name: controller, port: 9093}
{{- with $.Values.external }}
{{- if .type }}
---
apiVersion: v1
kind: Service
{{- $annotations := toJson (default dict .annotations) | replace "{id}" (toString $id) | fromJson }}
{{ include "skiff.metadata" (list $ (printf "%s-%d-external" $name $id) $annotations) }}
spec:
  {{- include "skiff.exposure" . | nindent 2 }}
  publishNotReadyAddresses: true
  selector: {{ toJson $pod }}
  ports:
    - name: external
      port: 9094
      {{- if eq .type "NodePort" }}
      nodePort: {{ add .firstNodePort $id }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if (.Values.dashboard).enabled }}
---
apiVersion: v1
kind: Service
{{ include "skiff.metadata" (list . (print $name "-dashboard")) }}
spec:
  selector: {{ toJson $selector }}
  # A session of the console lives on one node.
  sessionAffinity: ClientIP
  ports:
    - {name: http, port: 9644}
{{- end }}
