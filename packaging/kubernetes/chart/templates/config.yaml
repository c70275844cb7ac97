{{- if not (regexMatch "^[a-z][-a-z0-9]{0,46}$" .Release.Name) }}
{{- fail "the release's name becomes a host name: begin with a letter, and use at most 47 letters, digits and hyphens" }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
data:
  troupe.toml: |
    {{- include "troupe.config" . | nindent 4 }}
metadata:
  name: {{ quote .Release.Name }}
  labels: { app: {{ quote .Release.Name }} }
