# Two brokers, and workers that KEDA scales. docs/install/kubernetes.md explains this
# file, and creates the Secrets "broker" and "clients".

apiVersion: v1
kind: Namespace
metadata:
  name: queues
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: queues
  namespace: queues
data:
  queues.conf: |
    set_real_ip_from 10.0.0.0/8;    # replace with the addresses of your ingress controller
    real_ip_header   X-Forwarded-For;

    # The handlers of the workers set the attempts and the retry delays.
    queues_queue acme/shop/orders max_receives=1000 dead_letter=failed;
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: backlog
  namespace: queues
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 20Gi }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: queues
  namespace: queues
spec:
  replicas: 2
  selector:
    matchLabels: { app: queues }
  template:
    metadata:
      labels: { app: queues }
    spec:
      terminationGracePeriodSeconds: 75     # preStop, and then 70 for deliveries; the default 30 would interrupt them
      automountServiceAccountToken: false
      affinity:
        podAffinity:                        # a ReadWriteOnce volume is on one node
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: queues }
      securityContext:
        runAsNonRoot: true
        runAsUser: 33
        runAsGroup: 33
        fsGroup: 33                         # lets nginx write to the backlog volume
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: queues
          image: registry.example.com/ngx_queues:1
          env:
            - { name: QUEUES_REDIS_FILE, value: /etc/queues/redis }
            - { name: QUEUES_REDIS_PASSWORD_FILE, value: /etc/queues/password }
            - { name: QUEUES_SECRET_FILE, value: /etc/queues/secret }
            - { name: QUEUES_API_KEYS_FILE, value: /etc/queues/keys }
            - { name: QUEUES_SQS_CREDENTIALS_FILE, value: /etc/queues/sqs }
            - { name: QUEUES_PROJECT, value: acme/shop }
            - { name: QUEUES_BACKLOG, value: "* disk" }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: sqs, containerPort: 9324 }
          readinessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 6               # above queues_redis_timeout
          livenessProbe:
            tcpSocket: { port: http }
            initialDelaySeconds: 30
          lifecycle:
            preStop:
              sleep: { seconds: 5 }         # until the Service stops sending requests
          resources:
            requests: { cpu: 250m, memory: 256Mi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: secrets, mountPath: /etc/queues, readOnly: true }
            - { name: conf, mountPath: /etc/nginx/conf.d, readOnly: true }
            - { name: backlog, mountPath: /var/lib/nginx/queues }
            - { name: tmp, mountPath: /tmp }    # the generated configuration and large request bodies
      volumes:
        - { name: secrets, secret: { secretName: broker } }
        - { name: conf, configMap: { name: queues } }
        - { name: backlog, persistentVolumeClaim: { claimName: backlog } }
        - { name: tmp, emptyDir: {} }
---
apiVersion: v1
kind: Service
metadata:
  name: queues
  namespace: queues
spec:
  selector: { app: queues }
  ports:
    - { name: http, port: 8080, targetPort: http }
    - { name: sqs, port: 9324, targetPort: sqs }
---
# Your workers, such as that of docs/jobs/node.md. KEDA sets their number.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
  namespace: queues
spec:
  selector:
    matchLabels: { app: worker }
  template:
    metadata:
      labels: { app: worker }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: worker
          image: registry.example.com/worker:1
          env:
            - { name: QUEUES_URL, value: "http://queues:8080" }
            - { name: QUEUES_PROJECT, value: acme/shop }
            - name: QUEUES_KEY
              valueFrom:
                secretKeyRef: { name: clients, key: worker.key }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: queues
  namespace: queues
spec:
  secretTargetRef:
    - { parameter: awsAccessKeyID, name: clients, key: keda.id }
    - { parameter: awsSecretAccessKey, name: clients, key: keda.secret }
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: worker
  namespace: queues
spec:
  scaleTargetRef: { name: worker }
  minReplicaCount: 1
  maxReplicaCount: 20
  triggers:
    - type: aws-sqs-queue
      authenticationRef: { name: queues }
      metadata:
        # With the namespace, because KEDA runs in another. Without this line, it contacts AWS.
        awsEndpoint: http://queues.queues.svc:9324
        awsRegion: us-east-1                # required, but any region works
        queueURL: orders
        queueLength: "10"                   # messages per worker
        scaleOnInFlight: "false"            # jobs that wait for a retry are in flight too
