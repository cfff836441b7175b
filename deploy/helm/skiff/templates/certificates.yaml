{{- $name := include "skiff.fullname" . }}
{{- $secrets := include "skiff.secrets" . | fromJson }}
{{- /* Each pod is named, because a wildcard would let the certificate pass for any service of the namespace. */}}
{{- $inside := include "skiff.hosts" (list . (include "skiff.serviceName" .)) | splitList "," }}
{{- $outside := list }}
{{- range $id := until (int .Values.replicas) }}
  {{- $inside = append $inside (printf "%s-%d.%s" $name $id (include "skiff.domain" $)) }}
  {{- with ($.Values.external).host }}{{ $outside = append $outside (replace "{id}" (toString $id) .) }}{{ end }}
{{- end }}
{{- if and (.Values.external).type (not (hasKey $secrets "external-tls")) }}
  {{- $inside = concat $inside $outside }}
  {{- $has_tls := hasSuffix "SSL" (include "skiff.security" . | fromJson).external.protocol }}
  {{- if and $has_tls (.Values.tls).issuerRef (not (or $outside (.Values.tls).hosts)) }}
    {{- fail "the certificate would lack the addresses that outside clients get: set external.host or tls.hosts" }}
  {{- end }}
{{- end }}

{{- range $folder, $tls := dict "tls" .Values.tls "external-tls" ((.Values.listeners).external).tls }}
{{- if ($tls).issuerRef }}
{{- $names := dict }}
{{- range concat (eq $folder "tls" | ternary $inside $outside) (default list $tls.hosts) | uniq }}
  {{- $key := regexMatch `^[0-9.]+$|:` . | ternary "ipAddresses" "dnsNames" }}
  {{- $_ := set $names $key (append (get $names $key | default list) .) }}
{{- else }}
  {{- fail "the certificate for outside clients would name no host: set external.host or listeners.external.tls.hosts" }}
{{- end }}
{{- $secret := (get $secrets $folder).name }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "skiff.metadata" (list $ $secret) }}
spec:
  secretName: {{ $secret }}
  issuerRef: {{ toJson $tls.issuerRef }}
  {{- toYaml $names | nindent 2 }}
  {{- if eq $folder "tls" }}
  commonName: {{ include "skiff.commonName" $ | quote }}
  # The nodes also present it when they connect to each other.
  usages: [digital signature, key encipherment, server auth, client auth]
  {{- else }}
  usages: [digital signature, key encipherment, server auth]
  {{- end }}
  {{- with $.Values.commonLabels }}
  secretTemplate: {labels: {{ toJson . }}}
  {{- end }}
{{- end }}
{{- end }}
