{{- $ingress := .Values.server.ingress | default dict }}
{{- if and $ingress.enabled (gt (int .Values.server.replicas) 0) }}
{{- $url := urlParse .Values.server.publicURL }}
{{- if regexMatch "^(localhost|[0-9.]*|.*:.*)$" $url.hostname }}
{{- fail (printf "server.publicURL is %s, but the Ingress takes its host name from it. Set it to the address that people use, such as https://belfry.example.org." .Values.server.publicURL) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "belfry.name" . }}-server
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
  {{- with $ingress.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $ingress.ingressClassName }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  {{- with $ingress.tls }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - host: {{ lower $url.hostname | quote }}
      http:
        paths:
          - path: {{ $url.path | trimSuffix "/" | default "/" | quote }}
            pathType: Prefix
            backend:
              service:
                name: {{ include "belfry.name" . }}-server
                port: {name: http}
{{- end }}
