{{- if lt (int .Values.nodes) (int .Values.voters) }}
{{- fail "nodes must be at least voters" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.nodes }}
  serviceName: {{ .Release.Name }}-nodes
  podManagementPolicy: Parallel # no node is ready before a majority of the voters runs
  minReadySeconds: 30 # time for clients to find a restarted node before the next one stops
  selector:
    matchLabels: {{- include "millrace.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "millrace.labels" . | nindent 8 }}
      annotations:
        checksum/settings: {{ include (print .Template.BasePath "/settings.yaml") . | sha256sum | quote }}
    spec:
      enableServiceLinks: false # their MILLRACE_* and KAFKA_* variables would be read as settings
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 300 # includes remote.log.shutdown.timeout.ms
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "millrace.labels" . | nindent 20 }}
      containers:
        - name: millrace
          image: {{ .Values.image | quote }}
          command: [sh, /config/start.sh, server, --config, /config/server.properties]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: HOME, value: /tmp }
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: controller, containerPort: 9093 }
            - { name: http, containerPort: 8083 }
          readinessProbe: # upgrades and drains stop the next pod as soon as this passes
            httpGet: { path: "/readyz?rejoined", port: http, scheme: {{ include "millrace.scheme" . }} }
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: {{ include "millrace.scheme" . }} }
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/millrace }
            {{- range $disk := untilStep 1 (int .Values.storage.disks) 1 }}
            - { name: data-{{ $disk }}, mountPath: /var/lib/millrace-{{ $disk }} }
            {{- end }}
            - { name: config, mountPath: /config }
            {{- range $index, $name := .Values.secrets }}
            - { name: secret-{{ $index }}, mountPath: /secrets/{{ $name }}, readOnly: true }
            {{- end }}
      volumes:
        - name: config
          configMap: { name: {{ .Release.Name }} }
        {{- range $index, $name := .Values.secrets }}
        - name: secret-{{ $index }}
          secret: { secretName: {{ $name | quote }}, defaultMode: 288 } # 0440
        {{- end }}
  volumeClaimTemplates:
    {{- range $disk := until (int (max 1 .Values.storage.disks)) }}
    - metadata:
        name: data{{ if $disk }}-{{ $disk }}{{ end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $.Values.storage.size | quote }}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "millrace.labels" . | nindent 6 }}
