# Three keepers in three zones, which join the nodes of kaiku.yaml. Apply it with ./start-keepers.
# See deploy/docs/guide/deployment.md. This file is generated from the chart by ./generate.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kaiku-keeper
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: kaiku-keeper}
---
apiVersion: v1
kind: Service
metadata:
  name: kaiku-keeper
  labels: {app.kubernetes.io/name: kaiku-keeper}
spec:
  clusterIP: None # headless: the name resolves to all pods, and each pod gets a name of its own
  publishNotReadyAddresses: true # the pods find each other before they are ready
  selector: {app.kubernetes.io/name: kaiku-keeper}
  ports:
    - {name: libp2p, port: 4001}
    - {name: admin, port: 9464}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kaiku-keeper
  labels: {app.kubernetes.io/name: kaiku-keeper}
spec:
  serviceName: kaiku-keeper
  replicas: 3 # as in the manifest
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: kaiku-keeper}
  template:
    metadata:
      labels: {app.kubernetes.io/name: kaiku-keeper}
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
      affinity: # the manifest counts each keeper as a data centre, so no two may share a zone
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: topology.kubernetes.io/zone
              labelSelector:
                matchLabels: {app.kubernetes.io/name: kaiku-keeper}
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: kaiku-keeper}
      containers:
        - name: kaiku
          image: kaiku:2.0.0-SNAPSHOT
          args: [node, --key, /run/kaiku-keeper.key]
          envFrom:
            - configMapRef: {name: kaiku-network-key}
            - secretRef: {name: kaiku-ticket-keeper, optional: true}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: KAIKU_ADMIN, value: "0.0.0.0:9464"}
            - {name: KAIKU_ADMIN_AUTH, value: "all"}
            - {name: KAIKU_ADMIN_READ_TOKEN_FILE, value: "/run/kaiku/read.token"}
            - {name: KAIKU_ADMIN_TOKEN_FILE, value: "/run/kaiku/admin.token"}
            - {name: KAIKU_CONFIG, value: "/etc/kaiku/keeper.conf"}
            - {name: KAIKU_DATA_CENTRE, value: "eu"}
            - {name: KAIKU_KEEP, value: "orders"}
            - {name: KAIKU_SEED, value: "kaiku:4001 kaiku-keeper:4001"}
          ports:
            - {name: libp2p, containerPort: 4001}
            - {name: admin, containerPort: 9464}
          startupProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 1
            failureThreshold: 300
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
            - {name: data, mountPath: /var/lib/kaiku}
            - {name: manifest, mountPath: /run/kaiku-keepers, readOnly: true}
            - {name: keys, mountPath: /run/kaiku-keeper.key, subPathExpr: $(POD_NAME).key, readOnly: true} # only this pod's key
            - {name: secrets, mountPath: /run/kaiku, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: keys
          secret: {secretName: kaiku-keepers, defaultMode: 0440}
        - name: manifest
          configMap: {name: kaiku-keepers}
        - name: secrets
          secret: {secretName: kaiku, defaultMode: 0440}
        - name: tmp # for native libraries
          emptyDir: {medium: Memory, sizeLimit: 64Mi}
  volumeClaimTemplates:
    - metadata: {name: data} # the data directory, with the events; its storage class must bind in the pod's zone
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
