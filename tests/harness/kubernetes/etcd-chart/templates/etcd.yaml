{{- $name := .Values.fullnameOverride }}
{{- $domain := printf "%s-headless.%s.svc.cluster.local" $name .Release.Namespace }}
{{- $selector := dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" .Release.Name "app.kubernetes.io/component" "etcd" }}
{{- $labels := merge (dict "helm.sh/chart" "etcd-1.0.0" "app.kubernetes.io/managed-by" "Helm") $selector | toJson }}
{{- $client := ternary "https" "http" .Values.auth.client.secureTransport }}
{{- $peer := ternary "https" "http" .Values.auth.peer.secureTransport }}
{{- $home := "/opt/bitnami/etcd" }}
{{- $members := list }}
{{- range $i := until (int .Values.replicaCount) }}
{{- $members = append $members (printf "%s-%d=%s://%s-%d.%s:2380" $name $i $peer $name $i $domain) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata: { name: {{ $name }}, labels: {{ $labels }} }
stringData: { etcd-root-password: {{ .Values.auth.rbac.rootPassword | default (randAlphaNum 10) | quote }} }
---
apiVersion: v1
kind: Secret
metadata: { name: {{ $name }}-jwt-token, labels: {{ $labels }} }
stringData: { jwt-token.pem: {{ quote .Values.tokenKey }} }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: {{ $name }}, labels: {{ $labels }} }
automountServiceAccountToken: false
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ $name }}, labels: {{ $labels }} }
spec: { maxUnavailable: 1, selector: { matchLabels: {{ toJson $selector }} } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ $name }}, labels: {{ $labels }} }
spec:
  podSelector: { matchLabels: {{ toJson $selector }} }
  ingress: [{ ports: [{ port: 2379 }, { port: 2380 }] }]
{{- range $suffix := list "" "-headless" }}
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}{{ $suffix }}, labels: {{ $labels }} }
spec:
  {{- if $suffix }}
  clusterIP: None
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{ toJson $selector }}
  ports: [{ name: client, port: 2379, targetPort: client }, { name: peer, port: 2380, targetPort: peer }]
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: {{ $name }}, labels: {{ $labels }} }
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector: { matchLabels: {{ toJson $selector }} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 8Gi } } }
  template:
    metadata: { labels: {{ $labels }} }
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      securityContext: { fsGroup: 1001, fsGroupChangePolicy: Always }
      volumes:
        - { name: empty-dir, emptyDir: {} }
        - { name: etcd-jwt-token, secret: { secretName: {{ $name }}-jwt-token, defaultMode: 256 } }
        - { name: etcd-secrets, projected: { sources: [{ secret: { name: {{ $name }} } }] } }
        {{- range $side, $tls := pick .Values.auth "client" "peer" }}{{ if and $tls.secureTransport (not $tls.useAutoTLS) }}
        - { name: etcd-{{ $side }}-certs, secret: { secretName: {{ $tls.existingSecret }}, defaultMode: 256 } }
        {{- end }}{{ end }}
      containers:
        - name: etcd
          image: {{ .Values.image.registry }}/{{ .Values.image.repository }}:{{ .Values.image.tag }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 9090 }
          readinessProbe: {{ toJson .Values.customReadinessProbe }}
          resources: { requests: { cpu: 250m, memory: 256Mi }, limits: { memory: 384Mi } }
          securityContext:
            runAsUser: 1001
            runAsGroup: 1001
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
          volumeMounts:
            - { name: data, mountPath: /bitnami/etcd }
            - { name: empty-dir, mountPath: {{ $home }}/conf/, subPath: app-conf-dir }
            - { name: etcd-jwt-token, mountPath: {{ $home }}/certs/token/, readOnly: true }
            - { name: etcd-secrets, mountPath: {{ $home }}/secrets }
            {{- range $side, $tls := pick .Values.auth "client" "peer" }}{{ if and $tls.secureTransport (not $tls.useAutoTLS) }}
            - { name: etcd-{{ $side }}-certs, mountPath: {{ $home }}/certs/{{ $side }}/, readOnly: true }
            {{- end }}{{ end }}
          env:
            - { name: MY_POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_ON_K8S, value: "yes" }
            - { name: ETCD_NAME, value: $(MY_POD_NAME) }
            - { name: ETCD_DATA_DIR, value: /bitnami/etcd/data }
            - { name: ETCD_ROOT_PASSWORD_FILE, value: {{ $home }}/secrets/etcd-root-password }
            - { name: ETCD_AUTH_TOKEN, value: "jwt,priv-key={{ $home }}/certs/token/jwt-token.pem,sign-method=RS256,ttl={{ .Values.auth.token.ttl }}" }
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "{{ $client }}://0.0.0.0:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "{{ $peer }}://0.0.0.0:2380" }
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:9090" }
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: {{ $client }}://$(MY_POD_NAME).{{ $domain }}:2379,{{ $client }}://{{ $name }}.{{ .Release.Namespace }}.svc.cluster.local:2379
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $peer }}://$(MY_POD_NAME).{{ $domain }}:2380" }
            - { name: ETCD_INITIAL_CLUSTER, value: {{ join "," $members | quote }} }
            - { name: ETCD_INITIAL_CLUSTER_TOKEN, value: etcd-cluster-k8s }
            {{- range $side, $prefix := dict "client" "ETCD" "peer" "ETCD_PEER" }}{{ $tls := get $.Values.auth $side }}
            {{- if $tls.useAutoTLS }}
            - { name: {{ $prefix }}_AUTO_TLS, value: "true" }
            {{- else if $tls.secureTransport }}
            - { name: {{ $prefix }}_CERT_FILE, value: {{ $home }}/certs/{{ $side }}/cert.pem }
            - { name: {{ $prefix }}_KEY_FILE, value: {{ $home }}/certs/{{ $side }}/key.pem }
            - { name: {{ $prefix }}_TRUSTED_CA_FILE, value: {{ $home }}/certs/{{ $side }}/ca.crt }
            - { name: {{ $prefix }}_CLIENT_CERT_AUTH, value: "true" }
            {{- end }}{{ end }}
            {{- range .Values.extraEnvVars }}
            - {{ toJson . }}
            {{- end }}
