# A data centre of three nodes. Create its Secret first, with ./create-identities.
# See deploy/docs/guide/deployment.md. This file is generated from the chart by ./generate.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kaiku
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: kaiku}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: kaiku-network-key
data: {KAIKU_NETWORK_KEY: /run/kaiku/network.key} # the Secrets of the tickets empty it if there is no such key
---
apiVersion: v1
kind: Service
metadata:
  name: kaiku
  labels: {app.kubernetes.io/name: kaiku}
spec:
  clusterIP: None # headless: the name resolves to all pods, and each pod gets a name of its own
  publishNotReadyAddresses: true # the pods find each other before they are ready
  selector: {app.kubernetes.io/name: kaiku}
  ports:
    - {name: libp2p, port: 4001}
    - {name: admin, port: 9464}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kaiku
  labels: {app.kubernetes.io/name: kaiku}
spec:
  serviceName: kaiku
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: kaiku}
  template:
    metadata:
      labels: {app.kubernetes.io/name: kaiku}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"} # scrapes need read.token
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch # else keys become readable to the group, and are refused
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: kaiku}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: kaiku}
      containers:
        - name: kaiku
          image: kaiku:2.0.0-SNAPSHOT
          envFrom:
            - configMapRef: {name: kaiku-network-key}
            - secretRef: {name: kaiku-ticket-border, optional: true}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: KAIKU_ADMIN, value: "0.0.0.0:9464"}
            - {name: KAIKU_ADMIN_AUTH, value: "all"}
            - {name: KAIKU_ADMIN_READ_TOKEN_FILE, value: "/run/kaiku/read.token"}
            - {name: KAIKU_ADMIN_TOKEN_FILE, value: "/run/kaiku/admin.token"}
            - {name: KAIKU_DATA_CENTRE, value: "eu"}
            - {name: KAIKU_SEED, value: "kaiku:4001"}
            - {name: KAIKU_TOPIC, value: "news"}
          ports:
            - {name: libp2p, containerPort: 4001}
            - {name: admin, containerPort: 9464}
          startupProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            failureThreshold: 12 # a keeper that hangs has already given up the lead, and may only be slow
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            successThreshold: 12 # at least 15 s, in which clients return to this pod before the next one stops
            failureThreshold: 6
            timeoutSeconds: 5
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 250m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: identity, mountPath: /var/lib/kaiku}
            - {name: secrets, mountPath: /run/kaiku, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: secrets
          secret: {secretName: kaiku, defaultMode: 0440}
        - name: tmp # for native libraries
          emptyDir: {medium: Memory, sizeLimit: 64Mi}
  volumeClaimTemplates:
    - metadata: {name: identity} # the data directory, with the node's key and known peers
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 64Mi}
