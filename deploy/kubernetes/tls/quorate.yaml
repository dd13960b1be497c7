# A cluster of three members with TLS. Clients use https://quorate:2379.
# Generated from deploy/helm/quorate by tools/manifests.js.
# Drained nodes take turns, so that the cluster keeps its quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
  labels:
    app: "quorate"
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: "quorate"
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: quorate
  labels:
    app: "quorate"
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
---
# Only a pod without data uses this list. It must name every pod, and is kept here so that a change restarts none.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate
  labels:
    app: "quorate"
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
data:
  initial-cluster: quorate-0=https://quorate-0.quorate-members:2380,quorate-1=https://quorate-1.quorate-members:2380,quorate-2=https://quorate-2.quorate-members:2380
---
# A pod that stops reads the number of replicas, to tell a restart from scaling down.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate
  labels:
    app: "quorate"
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: ["quorate"]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate
  labels:
    app: "quorate"
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "quorate" }
subjects:
  - { kind: ServiceAccount, name: "quorate" }
---
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels:
    app: "quorate"
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  type: ClusterIP
  selector:
    app: "quorate"
  ports:
    - { name: client, port: 2379 }
---
# Gives each member a DNS name of its own.
apiVersion: v1
kind: Service
metadata:
  name: quorate-members
  labels:
    app: "quorate"
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  # The members have to find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: "quorate"
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels:
    app: "quorate"
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  serviceName: quorate-members
  replicas: 3
  # A member is ready only when the cluster has a leader, so they cannot start one after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: "quorate"
  template:
    metadata:
      labels:
        app: quorate
        app.kubernetes.io/instance: quorate
        app.kubernetes.io/name: quorate
      annotations:
        prometheus.io/port: "2381"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: quorate
      # Otherwise the Service would add variables that begin with QUORATE_.
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 90
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app: quorate
            topologyKey: kubernetes.io/hostname
      containers:
        - name: quorate
          image: "quorate:0.9.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          command: [quorate]
          args:
            - --name=$(NAME)
            - --data-dir=/var/lib/quorate
          env:
            - name: NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: ETCD_INITIAL_CLUSTER
              valueFrom: { configMapKeyRef: { name: "quorate", key: initial-cluster } }
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "https://0.0.0.0:2379" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "https://$(NAME).quorate-members:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "https://0.0.0.0:2380" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "https://$(NAME).quorate-members:2380" }
            # For probes and Prometheus, which have no certificates.
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
            - { name: ETCD_CERT_FILE, value: "/tls/tls.crt" }
            - { name: ETCD_CLIENT_CERT_AUTH, value: "true" }
            - { name: ETCD_KEY_FILE, value: "/tls/tls.key" }
            - { name: ETCD_PEER_CERT_FILE, value: "/tls/tls.crt" }
            - { name: ETCD_PEER_CLIENT_CERT_AUTH, value: "true" }
            - { name: ETCD_PEER_KEY_FILE, value: "/tls/tls.key" }
            - { name: ETCD_PEER_TRUSTED_CA_FILE, value: "/tls/ca.crt" }
            - { name: ETCD_TRUSTED_CA_FILE, value: "/tls/ca.crt" }
            - { name: QUORATE_REJOIN_AFTER_REMOVAL, value: "true" }
            - { name: QUORATE_REPLACE_LOST_MEMBER, value: "true" }
            - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /tls/tls.key }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            failureThreshold: 6
            periodSeconds: 10
            timeoutSeconds: 10
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 10
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            failureThreshold: 120
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            # A pod that stops because there are fewer replicas leaves the cluster first. Any other pod stays a member,
            # and waits while the quorum needs it.
            preStop:
              exec:
                command:
                  - quoratectl
                  - reconcile
                  - members
                  - "quorate"
                  - --if-leaving
                  - --timeout=75s
                  - --endpoints=https://quorate:2379
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: "quorate-tls" }
  volumeClaimTemplates:
    # The API server adds the first two fields. Without them, Argo CD would see a difference forever.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
