{{- if (.Values.networkPolicy).enabled -}}
{{- $ports := dict "clientFrom" (list 9092) "httpFrom" (list 9644) }}
{{- if (.Values.registry).enabled }}{{ $_ := set $ports "clientFrom" (list 9092 8081) }}{{ end }}
{{- if (.Values.external).type }}{{ $_ := set $ports "externalFrom" (list 9094) }}{{ end -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "skiff.metadata" (list . (include "skiff.fullname" .)) }}
spec:
  podSelector:
    matchLabels: {{- include "skiff.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Only the nodes and the hooks reach the ports for replication and the quorum.
    - from: [{podSelector: {matchLabels: {{ include "skiff.labels" . | fromYaml | toJson }}}}]
    {{- range $key, $numbers := $ports }}
    - ports:
        {{- range $numbers }}
        - {protocol: TCP, port: {{ . }}}
        {{- end }}
      {{- with get $.Values.networkPolicy $key }}
      from: {{ toJson . }}
      {{- end }}
    {{- end }}
{{- end }}
