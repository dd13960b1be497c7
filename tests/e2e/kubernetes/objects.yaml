# Objects for objects.test.js, with fields of each type that is decoded in a way of its own.
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, labels: { app: web } }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      automountServiceAccountToken: false
      containers:
        - name: web
          image: web:1.0
          ports: [{ name: http, containerPort: 8080 }]
          env: [{ name: PASSWORD, valueFrom: { secretKeyRef: { name: database, key: password } } }]
          resources: { limits: { cpu: 500m, memory: 1Gi } }
          livenessProbe: { httpGet: { path: /livez, port: http } }
      volumes: [{ name: settings, configMap: { name: settings } }]
---
apiVersion: v1
kind: Pod
metadata: { name: one }
spec:
  securityContext: { runAsUser: 0, supplementalGroups: [1, 2] }
  containers: [{ name: one, image: "one:1", args: [--text, "<b>grüß</b>"] }]
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { selector: { app: web }, ports: [{ port: 80, targetPort: 8080 }] }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: settings }
data: { empty: "", lines: "a\nb" }
binaryData: { bytes: /wA= }
---
apiVersion: v1
kind: Secret
metadata: { name: database }
stringData: { password: hunter2-first }
---
apiVersion: v1
kind: Node
metadata: { name: node-1 }
spec: { taints: [{ key: busy, effect: NoSchedule }] }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume }
spec: { capacity: { storage: 1Gi }, accessModes: [ReadWriteOnce], hostPath: { path: /data } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: nightly }
spec:
  schedule: "0 3 * * *"
  jobTemplate: { spec: { template: { spec: { restartPolicy: Never, containers: [{ name: job, image: "job:1" }] } } } }
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: { name: holder }
spec: { holderIdentity: me, renewTime: "2024-02-29T23:59:58.000123Z" }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: web }
spec: { maxReplicas: 5, scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web } }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: web }
spec:
  rules:
    [{ http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }] } }]
---
apiVersion: v1
kind: LimitRange
metadata: { name: encrypted }
spec: { limits: [{ type: PersistentVolumeClaim, max: { storage: 1Ti } }] }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { plural: widgets, kind: Widget }
  versions:
    - name: v1
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
