# The layout that etcd's manual describes: the log in /data/wal, the Service's name in an annotation, and probes on a
# metrics port.
apiVersion: v1
kind: Service
metadata: { name: etcd }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: store }
  ports: [{ name: etcd-client, port: 2379 }, { name: etcd-server, port: 2380 }, { name: etcd-metrics, port: 8080 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: etcd }
spec:
  replicas: 3
  serviceName: etcd
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: store } }
  volumeClaimTemplates:
    - metadata: { name: state }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: { app: store }, annotations: { serviceName: etcd } }
    spec:
      securityContext: { runAsUser: 1000, runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: etcd
          image: registry.example.com/etcd:v3.6.4
          command: [/usr/local/bin/etcd]
          args:
            - --name=$(HOSTNAME)
            - --data-dir=/data
            - --wal-dir=/data/wal
            - --listen-client-urls=$(SCHEME)://0.0.0.0:2379
            - --listen-peer-urls=$(SCHEME)://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:8080
            - --advertise-client-urls=$(SCHEME)://$(HOSTNAME).$(SERVICE):2379
            - --initial-advertise-peer-urls=$(SCHEME)://$(HOSTNAME).$(SERVICE):2380
            - --initial-cluster=etcd-0=http://etcd-0.$(SERVICE):2380,etcd-1=http://etcd-1.$(SERVICE):2380,etcd-2=http://etcd-2.$(SERVICE):2380
            - --initial-cluster-state=new
            - --initial-cluster-token=$(NAMESPACE)
          env:
            - { name: HOSTNAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: SERVICE, valueFrom: { fieldRef: { fieldPath: "metadata.annotations['serviceName']" } } }
            - { name: SCHEME, value: http }
            - { name: ETCDCTL_ENDPOINTS, value: "$(HOSTNAME).$(SERVICE):2379" }
          ports:
            - { name: etcd-client, containerPort: 2379 }
            - { name: etcd-server, containerPort: 2380 }
            - { name: etcd-metrics, containerPort: 8080 }
          readinessProbe: { httpGet: { path: /readyz, port: 8080 } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts: [{ name: state, mountPath: /data }]
