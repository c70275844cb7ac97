{{/* troupe.toml. extraConfig comes first, so that it can have keys outside any table. */}}
{{- define "troupe.config" -}}
{{ with .Values.extraConfig -}}
{{ . | trimPrefix "\ufeff" | replace "\r\n" "\n" | trim }}

{{ end -}}
[cluster]
enable = true
name = "{{ .Release.Name }}"
discovery = "_cluster._tcp.{{ .Release.Name }}"
discovery_nodes = {{ int .Values.storage.replicas }}
cacertfile = "/etc/troupe/ca/ca.pem"
crlfile = "/etc/troupe/ca/crl.pem"
certfile = "/etc/troupe/node.pem"
keyfile = "/etc/troupe/node.key"

[auth.users]
file = "/etc/troupe/users/users"

[listeners.tcp.default]
bind = "0.0.0.0:1883"

[listeners.ssl.default]
bind = "0.0.0.0:8883"
ssl_options.certfile = "/etc/troupe/tls/server.pem"
ssl_options.keyfile = "/etc/troupe/tls/server.key"

# Firmware downloads, with the certificate of [https.ssl_options].
[devices.files]
enable = true
bind = "0.0.0.0:18080"
tls = true
public_url = {{ .Values.firmwareUrl | default (printf "https://%s:18080" .Values.service.name) | quote }}

[https.ssl_options]
certfile = "/etc/troupe/tls/server.pem"
keyfile = "/etc/troupe/tls/server.key"

[http]
bind = "0.0.0.0:18083"

[node]
data_dir = "/var/lib/troupe"

[ctl]
socket = "/run/troupe/troupe.sock"
{{- end }}

{{/* Not empty if storing pods have to ask the API for their zone. */}}
{{- define "troupe.looksUpZone" -}}
{{- if and (dig "zoneLookup" true .Values.storage) (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) -}}
true
{{- end -}}
{{- end }}
