{{- /* Refuses the settings that the chart would override, or with which the pods could not work. */}}
{{- $settings := .Values.settings | default dict }}
{{- range $key := list "node.id" "broker.id" "process.roles" }}
{{- if hasKey $settings $key }}
{{- fail (printf "settings: remove %s, which the chart sets for each pod" $key) }}
{{- end }}
{{- end }}
{{- $listeners := include "millrace.listeners" . }}
{{- $isList := regexMatch "^(\\w+://(0\\.0\\.0\\.0)?:\\d+,)+$" (print $listeners ",") }}
{{- if or (not $isList) (not (regexMatch ":9092(,|$)" $listeners)) (regexMatch "CONTROLLER:|:9093(,|$)" $listeners) }}
{{- fail "settings: listeners must list NAME://:PORT, one of them with port 9092. The chart adds CONTROLLER://:9093" }}
{{- end }}
{{- $advertised := get $settings "advertised.listeners" | toString }}
{{- if and $advertised (not (regexMatch "\\$\\{env:(POD_NAME|KAFKA_NODE_ID)\\}" $advertised)) }}
{{- fail "settings: advertised.listeners must differ between the pods: use ${env:POD_NAME} or ${env:KAFKA_NODE_ID}" }}
{{- end }}
{{- $http := include "millrace.http" . }}
{{- if not (regexMatch "^(https?://)?0\\.0\\.0\\.0:8083$" $http) }}
{{- fail "settings: http.listeners must be 0.0.0.0:8083 or https://0.0.0.0:8083, which the probes and the service use" }}
{{- end }}
{{- $clientAuth := get $settings "listener.name.https.ssl.client.auth" | default (get $settings "ssl.client.auth") }}
{{- if and (hasPrefix "https:" $http) (eq (toString $clientAuth) "required") }}
{{- fail "settings: the probes have no certificate, so set listener.name.https.ssl.client.auth to requested" }}
{{- end }}
