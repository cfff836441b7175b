{{- $selector := include "skiff.selector" . | fromYaml -}}
# Clients bootstrap here.
apiVersion: v1
kind: Service
{{ include "skiff.metadata" (list . "") }}
spec:
  selector: {{ toJson $selector }}
  ports:
    - {name: client, port: 9092}
    {{- if .Values.registry.enabled }}
    - {name: registry, port: 8081, targetPort: registry}
    {{- end }}
---
# A StatefulSet needs a headless service.
apiVersion: v1
kind: Service
{{ include "skiff.metadata" (list . "-nodes") }}
spec:
  clusterIP: None
  selector: {{ toJson $selector }}
{{- range $id := until (int .Values.replicas) }}
{{- $pod := merge (dict "statefulset.kubernetes.io/pod-name" (printf "%s-%d" (include "skiff.fullname" $) $id)) $selector }}
---
# A node advertises this service. Its pod's own address changes at each restart, and DNS caches keep the old one for 30 s.
apiVersion: v1
kind: Service
{{ include "skiff.metadata" (list $ (printf "-%d" $id)) }}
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
{{ include "skiff.metadata" (list $ (printf "-%d-external" $id)) }}
  annotations: {{ toJson .annotations | replace "{id}" (toString $id) }}
spec:
  type: {{ .type }}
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
{{- if .Values.dashboard.enabled }}
---
apiVersion: v1
kind: Service
{{ include "skiff.metadata" (list . "-dashboard") }}
spec:
  selector: {{ toJson $selector }}
  # A session of the console lives on one node.
  sessionAffinity: ClientIP
  ports:
    - {name: http, port: 9644}
{{- end }}
