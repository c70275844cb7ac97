# Three storing nodes and two edge nodes that serve as one broker. The storing nodes have the
# data, and the edge nodes have the clients. Devices reach them as `mqtt`; for another host name,
# change --name below and public_url in the ConfigMap. Run these commands in bash:
#
#   troupe certs certs --name mqtt --node troupe-{0..2} troupe-edge-{0..1}
#   troupe passwd add users machine-7 --generate
#   kubectl create secret generic troupe-ca --from-file=certs/{ca,crl}.pem
#   kubectl create secret generic troupe-nodes --from-file=certs/troupe-{0..2}.{pem,key}
#   kubectl create secret generic troupe-edges --from-file=certs/troupe-edge-{0..1}.{pem,key}
#   kubectl create secret generic troupe-tls --from-file=certs/server.{pem,key}
#   kubectl create secret generic troupe-users --from-file=users
#   kubectl apply -f troupe.yaml
#   kubectl exec troupe-0 -- troupe ctl cluster status
#
# Keep the folder `certs` in a safe place outside Kubernetes. No pod gets its ca.key, but you need
# that key to add a node and to renew or revoke a certificate. Give ca.pem to the devices.
#
# Each further node needs its certificate before its pod starts, and then joins by itself:
#
#   troupe certs certs --node troupe-edge-2
#   kubectl create secret generic troupe-edges --from-file=certs/troupe-edge-{0..2}.{pem,key} \
#     --dry-run=client -o yaml | kubectl replace -f -
#   kubectl scale statefulset troupe-edge --replicas 3
#
#   troupe certs certs --node troupe-3
#   kubectl create secret generic troupe-nodes --from-file=certs/troupe-{0..3}.{pem,key} \
#     --dry-run=client -o yaml | kubectl replace -f -
#   kubectl scale statefulset troupe --replicas 4
#
# Run `troupe ctl cluster remove NAME` before you scale the storing nodes down, and after you
# have scaled the edge nodes down.
#
# For devices outside Kubernetes, give the Service `mqtt` the type LoadBalancer, and delete its
# port without TLS. To do without edge nodes, let it select `app: troupe`, and delete the objects
# with the name troupe-edge.
#
# Each storing pod needs its own machine; for a trial, delete their podAntiAffinity. In another
# namespace than `default`, enter it in the ClusterRoleBinding, or the pods may find no zone.
#
# The objects below are generated from the Helm chart beside this file.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "troupe"
  labels: { app: "troupe" }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: "troupe" }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "troupe-edge"
  labels: { app: "troupe-edge" }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: "troupe-edge" }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "troupe-zone"
  labels: { app: "troupe" }
---
apiVersion: v1
kind: ConfigMap
data:
  troupe.toml: |
    [cluster]
    enable = true
    name = "troupe"
    discovery = "_cluster._tcp.troupe"
    discovery_nodes = 3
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
    public_url = "https://mqtt:18080"

    [https.ssl_options]
    certfile = "/etc/troupe/tls/server.pem"
    keyfile = "/etc/troupe/tls/server.key"

    [http]
    bind = "0.0.0.0:18083"

    [node]
    data_dir = "/var/lib/troupe"

    [ctl]
    socket = "/run/troupe/troupe.sock"
metadata:
  name: "troupe"
  labels: { app: "troupe" }

---
# A storing pod reads the zone of its machine.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "troupe-zone:default:troupe"
  labels: { app: "troupe" }
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "troupe-zone:default:troupe"
  labels: { app: "troupe" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "troupe-zone:default:troupe" }
subjects:
  - { kind: ServiceAccount, name: "troupe-zone", namespace: "default" }

---
# This Service lists the storing nodes, also while they are not ready: a node is ready only
# when it has found the others.
apiVersion: v1
kind: Service
metadata:
  name: "troupe"
  labels: { app: "troupe" }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: "troupe" }
  ports:
    - name: cluster
      port: 7883
---
# The HTTP API and the dashboard. They have no TLS here, so the Service is internal.
apiVersion: v1
kind: Service
metadata:
  name: "troupe-api"
  labels: { app: "troupe" }
spec:
  selector: { app: "troupe" }
  ports:
    - name: http
      port: 18083
      targetPort: http
---
# Clients connect to any selected node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: "mqtt"
  labels: { app: "troupe" }
spec:
  selector: { app: "troupe-edge" }
  ports:
    - name: mqtt
      port: 1883
      targetPort: mqtt
    - name: mqtts
      port: 8883
      targetPort: mqtts
    - name: firmware
      port: 18080
      targetPort: firmware

---
# The name of a pod gives its node a number and a certificate.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "troupe"
  labels: { app: "troupe" }
spec:
  serviceName: "troupe"
  replicas: 3
  # The first start needs all storing nodes.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: "troupe" }
  template:
    metadata:
      labels: { app: "troupe" }
      annotations:
        prometheus.io/port: "18083"
        prometheus.io/scrape: "true"
    spec:
      # The timeout of the drain below, and 30 s for node.shutdown_timeout.
      terminationGracePeriodSeconds: 2592030
      serviceAccountName: "troupe-zone"
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app: troupe
            topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: "troupe" }
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: "troupe" }
      # Before Kubernetes 1.35, only the machine has a label with the zone. The image's
      # entrypoint reads /run/troupe/zone. Only this container has a token for the API.
      initContainers:
        - name: zone
          image: "troupe:0.12.0"
          imagePullPolicy: IfNotPresent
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
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: run, mountPath: /run/troupe }
            - { name: api, mountPath: /run/api }
      containers:
        - name: troupe
          image: "troupe:0.12.0"
          imagePullPolicy: IfNotPresent
          env:
            - name: TROUPE_NODE__NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # The replicas of a shard are placed in different zones. Kubernetes 1.35 and
            # later copy this label from the machine to the pod; otherwise it is empty.
            - name: TROUPE_CLUSTER__ZONE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
            - name: TROUPE_CLUSTER__AUTO_JOIN
              value: "true"
            # A client gets a copy for each subscription that matches, as Node-RED needs.
            - name: TROUPE_MQTT__COPY_PER_SUBSCRIPTION
              value: "all"
          ports:
            - { name: mqtt, containerPort: 1883 }
            - { name: mqtts, containerPort: 8883 }
            - { name: firmware, containerPort: 18080 }
            - { name: cluster, containerPort: 7883 }
            - { name: http, containerPort: 18083 }
          # No liveness probe: the broker ends itself when a part of it fails,
          # and a node that waits for others must not be killed for that.
          readinessProbe:
            # It fails during a drain or rebalance, within cluster.drain_wait.
            httpGet: { path: /ready, port: http }
            periodSeconds: 1
            failureThreshold: 3
          # Kubernetes stops a pod even if this hook fails, so the hook does not return while
          # the quorum needs the node. That holds a rollout, and the node goes on serving.
          lifecycle:
            preStop:
              exec:
                command: [troupe, ctl, cluster, drain, --until-safe, --timeout, "2592000"]
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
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
      volumes:
        - name: run
          emptyDir: {}
        - name: api
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 600 }
              - configMap: { name: kube-root-ca.crt }
        - name: config
          configMap: { name: "troupe" }
        - name: ca
          secret: { secretName: "troupe-ca", defaultMode: 0440 }
        - name: tls
          secret: { secretName: "troupe-tls", defaultMode: 0440 }
        - name: node
          secret: { secretName: "troupe-nodes", defaultMode: 0440 }
        - name: users
          secret: { secretName: "troupe-users", defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: "20Gi" }
---
# The name of a pod gives its node a number and a certificate.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "troupe-edge"
  labels: { app: "troupe-edge" }
spec:
  serviceName: "troupe-edge"
  replicas: 2
  # The first start needs all storing nodes.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: "troupe-edge" }
  template:
    metadata:
      labels: { app: "troupe-edge" }
      annotations:
        prometheus.io/port: "18083"
        prometheus.io/scrape: "true"
    spec:
      # The timeout of the drain below, and 30 s for node.shutdown_timeout.
      terminationGracePeriodSeconds: 300
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: "troupe-edge" }
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: "troupe-edge" }
      containers:
        - name: troupe
          image: "troupe:0.12.0"
          imagePullPolicy: IfNotPresent
          env:
            - name: TROUPE_NODE__NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: TROUPE_CLUSTER__ROLE
              value: edge
            # A client gets a copy for each subscription that matches, as Node-RED needs.
            - name: TROUPE_MQTT__COPY_PER_SUBSCRIPTION
              value: "all"
          ports:
            - { name: mqtt, containerPort: 1883 }
            - { name: mqtts, containerPort: 8883 }
            - { name: firmware, containerPort: 18080 }
            - { name: http, containerPort: 18083 }
          # No liveness probe: the broker ends itself when a part of it fails,
          # and a node that waits for others must not be killed for that.
          readinessProbe:
            # It fails during a drain or rebalance, within cluster.drain_wait.
            httpGet: { path: /ready, port: http }
            periodSeconds: 1
            failureThreshold: 3
          # The clients move to the other nodes before a pod stops. Allow
          # clients / cluster.drain_rate + 20 seconds: 270 are enough for 250,000.
          lifecycle:
            preStop:
              exec:
                command: [troupe, ctl, cluster, drain, --until-safe, --timeout, "270"]
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 2Gi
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
      volumes:
        # An edge node stores nothing that it needs again.
        - name: data
          emptyDir: {}
        - name: run
          emptyDir: {}
        - name: config
          configMap: { name: "troupe" }
        - name: ca
          secret: { secretName: "troupe-ca", defaultMode: 0440 }
        - name: tls
          secret: { secretName: "troupe-tls", defaultMode: 0440 }
        - name: node
          secret: { secretName: "troupe-edges", defaultMode: 0440 }
        - name: users
          secret: { secretName: "troupe-users", defaultMode: 0440 }
