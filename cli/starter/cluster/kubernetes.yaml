apiVersion: apps/v1
kind: StatefulSet
metadata: { name: tasks }
spec:
  replicas: 3
  serviceName: tasks-raft
  # The default starts a pod only when the one before it is ready, but no node is ready without its peers.
  podManagementPolicy: Parallel
  # An update still replaces one pod at a time, and waits until that is ready.
  updateStrategy: { type: RollingUpdate }
  selector:
    matchLabels: { app: tasks }
  template:
    metadata:
      labels: { app: tasks }
    spec:
      terminationGracePeriodSeconds: 60
      # The variables of other services would give each pod its own code version: see code-version.ts.
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, fsGroup: 1000, fsGroupChangePolicy: OnRootMismatch }
      affinity:
        podAntiAffinity: # one node per machine; remove this to try it on a single machine
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: tasks }
      containers:
        - name: node
          image: registry.example.com/tasks:1
          envFrom:
            - secretRef: { name: tasks } # MEMOIR_SECRET and API_TOKENS
          env:
            - { name: APP_ENV, value: production }
            - { name: DATA_DIR, value: /data }
            - { name: TLS_DIR, value: /tls }
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - name: MEMBERS
              value: tasks-0=tasks-0.tasks-raft:7400,tasks-1=tasks-1.tasks-raft:7400,tasks-2=tasks-2.tasks-raft:7400
          ports:
            - { name: http, containerPort: 3000 }
            - { name: raft, containerPort: 7400 }
            - { name: admin, containerPort: 9400 }
          # A node may take ten minutes to load its state, and a minute to answer while it converts it.
          startupProbe: { httpGet: { path: /health, port: admin }, periodSeconds: 2, failureThreshold: 300 }
          livenessProbe: { httpGet: { path: /health, port: admin }, timeoutSeconds: 10, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /ready, port: admin }, periodSeconds: 2, timeoutSeconds: 10 }
          lifecycle:
            preStop: { exec: { command: [sleep, '5'] } } # keeps serving until the proxies have dropped this pod
          resources:
            requests: { cpu: '1', memory: 2Gi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - { name: tls, secret: { secretName: tasks-tls } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
# Gives each pod a DNS name, even before it is ready, since it needs its peers to get there.
apiVersion: v1
kind: Service
metadata: { name: tasks-raft }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: tasks }
  ports: [{ name: raft, port: 7400 }]
---
# Sends clients to the pods that are ready.
apiVersion: v1
kind: Service
metadata: { name: tasks }
spec:
  selector: { app: tasks }
  ports: [{ name: http, port: 80, targetPort: http }]
---
# Keeps a majority while machines are drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: tasks }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: tasks }
