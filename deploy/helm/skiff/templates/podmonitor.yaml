{{- if ((.Values.metrics).podMonitor).enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "skiff.metadata" (list . (include "skiff.fullname" .) dict .Values.metrics.podMonitor.labels) }}
spec:
  selector:
    matchLabels: {{- include "skiff.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      # Skiff's alert rules expect a job that begins with "skiff", and instances that keep their names.
      relabelings:
        - {action: replace, targetLabel: job, replacement: skiff/{{ .Release.Namespace }}/{{ include "skiff.fullname" . }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
