{{- $annotations := deepCopy (.Values.podAnnotations | default dict) }}
{{- if .Values.restartOnConfigChange }}
{{- /* Only a node's first start uses discovery_nodes, so scaling restarts no pod. */}}
{{- $config := regexReplaceAll "discovery_nodes = [0-9]+" (include "troupe.config" .) "" }}
{{- $_ := set $annotations "checksum/config" (sha256sum $config) }}
{{- end }}
{{- /* The operator's own setting, in extraConfig or env, comes first. */}}
{{- $namesCopies := regexMatch "(?im)^[^#\n]*copy_per_subscription" (print .Values.extraConfig "\n" (toYaml .Values.env)) }}
{{- /* A repository may have its own tag or digest. */}}
{{- $tag := .Values.image.tag | default (ternary "" .Chart.AppVersion (contains ":" (base .Values.image.repository))) }}
{{- $image := list .Values.image.repository $tag | compact | join ":" | quote }}
{{- range $role := list "storage" "edge" }}
{{- $nodes := index $.Values $role }}
{{- $stores := eq $role "storage" }}
{{- $name := printf "%s%s" $.Release.Name (ternary "" "-edge" $stores) | quote }}
{{- $looksUpZone := and $stores (include "troupe.looksUpZone" $) }}
{{- $stopSeconds := max (int $.Values.drainSeconds) (ternary (int (dig "stopWaitSeconds" 2592000 $nodes)) 0 $stores) }}
{{- $affinity := deepCopy ($nodes.affinity | default dict) }}
{{- if and $stores (not $nodes.shareMachines) }}
{{- $key := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (dict "app" $.Release.Name)) }}
{{- $_ := set $affinity "podAntiAffinity" (set $apart $key (append (get $apart $key | default list) $term)) }}
{{- end }}
{{- if int $nodes.replicas }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: {{ $name }} }
---
# The name of a pod gives its node a number and a certificate.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  serviceName: {{ $name }}
  replicas: {{ int $nodes.replicas }}
  # The first start needs all storing nodes.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels: { app: {{ $name }} }
      annotations:
        {{- toYaml $annotations | nindent 8 }}
    spec:
      # The timeout of the drain below, and 30 s for node.shutdown_timeout.
      terminationGracePeriodSeconds: {{ add $stopSeconds 30 }}
      {{- if $looksUpZone }}
      serviceAccountName: "{{ $.Release.Name }}-zone"
      {{- end }}
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      {{- with $.Values.image.pullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- range $key, $value := dict "nodeSelector" $nodes.nodeSelector "tolerations" $nodes.tolerations "affinity" $affinity }}
      {{- with $value }}
      {{ $key }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $stores }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: {{ $name }} }
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: {{ $name }} }
      {{- if $looksUpZone }}
      # Before Kubernetes 1.35, only the machine has a label with the zone. The image's
      # entrypoint reads /run/troupe/zone. Only this container has a token for the API.
      initContainers:
        - name: zone
          image: {{ $image }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - |
              curl --silent --show-error --fail --max-time 10 --retry 3 --retry-all-errors \
                --cacert /run/api/ca.crt --oauth2-bearer "`cat /run/api/token`" \
                "https://kubernetes.default.svc/api/v1/nodes/$MACHINE?pretty=true" |
                sed -n 's|^ *"topology.kubernetes.io/zone": "\(.*\)".*|\1|p' >/run/troupe/zone
              grep . /run/troupe/zone || echo "warning: found no zone for the machine $MACHINE"
          env:
            - name: MACHINE
              valueFrom:
                fieldRef: { fieldPath: spec.nodeName }
          resources:
            {{- toYaml $nodes.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: run, mountPath: /run/troupe }
            - { name: api, mountPath: /run/api }
      {{- end }}
      containers:
        - name: troupe
          image: {{ $image }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          env:
            - name: TROUPE_NODE__NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            {{- if $stores }}
            # The replicas of a shard are placed in different zones. Kubernetes 1.35 and
            # later copy this label from the machine to the pod; otherwise it is empty.
            - name: TROUPE_CLUSTER__ZONE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
            - name: TROUPE_CLUSTER__AUTO_JOIN
              value: "true"
            {{- else }}
            - name: TROUPE_CLUSTER__ROLE
              value: edge
            {{- end }}
            {{- if not $namesCopies }}
            # A client gets a copy for each subscription that matches, as Node-RED needs.
            - name: TROUPE_MQTT__COPY_PER_SUBSCRIPTION
              value: "all"
            {{- end }}
            {{- with $.Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: mqtt, containerPort: 1883 }
            - { name: mqtts, containerPort: 8883 }
            - { name: firmware, containerPort: 18080 }
            {{- if $stores }}
            - { name: cluster, containerPort: 7883 }
            {{- end }}
            - { name: http, containerPort: 18083 }
          # No liveness probe: the broker ends itself when a part of it fails,
          # and a node that waits for others must not be killed for that.
          readinessProbe:
            # It fails during a drain or rebalance, within cluster.drain_wait.
            httpGet: { path: /ready, port: http }
            periodSeconds: 1
            failureThreshold: 3
          {{- if $stores }}
          # Kubernetes stops a pod even if this hook fails, so the hook does not return while
          # the quorum needs the node. That holds a rollout, and the node goes on serving.
          {{- else }}
          # The clients move to the other nodes before a pod stops. Allow
          # clients / cluster.drain_rate + 20 seconds: 270 are enough for 250,000.
          {{- end }}
          lifecycle:
            preStop:
              exec:
                command: [troupe, ctl, cluster, drain, --until-safe, --timeout, "{{ $stopSeconds }}"]
          resources:
            {{- toYaml $nodes.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/troupe }
            - { name: run, mountPath: /run/troupe }
            - { name: config, mountPath: /etc/troupe/troupe.toml, subPath: troupe.toml }
            - { name: users, mountPath: /etc/troupe/users }
            - { name: ca, mountPath: /etc/troupe/ca }
            - { name: tls, mountPath: /etc/troupe/tls }
            # The pod sees only its own two files of this secret, as they were at its start.
            - { name: node, mountPath: /etc/troupe/node.pem, subPathExpr: $(TROUPE_NODE__NAME).pem }
            - { name: node, mountPath: /etc/troupe/node.key, subPathExpr: $(TROUPE_NODE__NAME).key }
            {{- with $.Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if not $stores }}
        # An edge node stores nothing that it needs again.
        - name: data
          emptyDir: {}
        {{- end }}
        - name: run
          emptyDir: {}
        {{- if $looksUpZone }}
        - name: api
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 600 }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
        - name: config
          configMap: { name: {{ quote $.Release.Name }} }
        {{- range $volume := list "ca" "tls" "node" "users" }}
        {{- $key := ternary (ternary "nodes" "edges" $stores) $volume (eq $volume "node") }}
        {{- $secret := get $.Values.secrets $key | default (printf "%s-%s" $.Release.Name $key) }}
        - name: {{ $volume }}
          secret: { secretName: {{ quote $secret }}, defaultMode: 0440 }
        {{- end }}
        {{- with $.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if $stores }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $nodes.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote $nodes.size }} }
  {{- end }}
{{- end }}
{{- end }}
