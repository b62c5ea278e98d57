# The shop's services beside an installation of the chart with values.yaml. deploy/kubernetes/check shows how to build their images
# and to create their certificates, the CA bundle and the policy.
apiVersion: v1
kind: ConfigMap
metadata: {name: shop}
data:
  JAVA_TOOL_OPTIONS: -XX:MaxRAMPercentage=50 -XX:TieredStopAtLevel=1 # many JVMs start on one machine
  SERVER_ADDRESS: 0.0.0.0
  SERVER_PORT: "8080"
  KAIKU_BUS_LISTEN: 0.0.0.0:4001
  KAIKU_BUS_SEEDS: kaiku:4001,orders:4001
  KAIKU_BUS_SERVICE_CERTIFICATES: /certificates
  KAIKU_BUS_SETTINGS_TRUST_POLICYFILE: /policy/policy.pem
---
apiVersion: v1
kind: Service
metadata: {name: orders}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: orders}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: audit}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders}
spec:
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: orders
          image: kaiku-shop-orders:1
          envFrom: [{configMapRef: {name: shop}}]
          env: [{name: KAIKU_BUS_DATA_CENTRE, value: eu}]
          readinessProbe: {httpGet: {path: /actuator/health/readiness, port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
          resources: {limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: certificates, mountPath: /certificates}
            - {name: policy, mountPath: /policy}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: certificates
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: certificates-orders, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
              - configMap: {name: ca-bundle, items: [{key: ca.crt, path: ca.crt}]}
        - {name: policy, configMap: {name: policy}}
        - {name: tmp, emptyDir: {}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: billing}
spec:
  selector:
    matchLabels: {app: billing}
  template:
    metadata:
      labels: {app: billing}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: billing
          image: kaiku-shop-billing:1
          envFrom: [{configMapRef: {name: shop}}]
          env: [{name: KAIKU_BUS_DATA_CENTRE, value: eu}]
          readinessProbe: {httpGet: {path: /actuator/health/readiness, port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
          resources: {limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: certificates, mountPath: /certificates}
            - {name: policy, mountPath: /policy}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: certificates
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: certificates-billing, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
              - configMap: {name: ca-bundle, items: [{key: ca.crt, path: ca.crt}]}
        - {name: policy, configMap: {name: policy}}
        - {name: tmp, emptyDir: {}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: inventory}
spec:
  selector:
    matchLabels: {app: inventory}
  template:
    metadata:
      labels: {app: inventory}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: inventory
          image: kaiku-shop-inventory:1
          envFrom: [{configMapRef: {name: shop}}]
          env: [{name: KAIKU_BUS_DATA_CENTRE, value: ap}]
          readinessProbe: {httpGet: {path: /actuator/health/readiness, port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
          resources: {limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: certificates, mountPath: /certificates}
            - {name: policy, mountPath: /policy}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: certificates
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: certificates-inventory, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
              - configMap: {name: ca-bundle, items: [{key: ca.crt, path: ca.crt}]}
        - {name: policy, configMap: {name: policy}}
        - {name: tmp, emptyDir: {}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: audit}
spec:
  strategy: {type: Recreate} # one process writes the log
  selector:
    matchLabels: {app: audit}
  template:
    metadata:
      labels: {app: audit}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: audit
          image: kaiku-shop-audit:1
          envFrom: [{configMapRef: {name: shop}}]
          env: [{name: KAIKU_BUS_DATA_CENTRE, value: us}, {name: SHOP_DATA, value: /data}]
          readinessProbe: {httpGet: {path: /actuator/health/readiness, port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
          resources: {limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: certificates, mountPath: /certificates}
            - {name: policy, mountPath: /policy}
            - {name: tmp, mountPath: /tmp}
            - {name: data, mountPath: /data}
      volumes:
        - name: certificates
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: certificates-audit, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
              - configMap: {name: ca-bundle, items: [{key: ca.crt, path: ca.crt}]}
        - {name: policy, configMap: {name: policy}}
        - {name: tmp, emptyDir: {}}
        - {name: data, persistentVolumeClaim: {claimName: audit}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: purchasing}
spec:
  selector:
    matchLabels: {app: purchasing}
  template:
    metadata:
      labels: {app: purchasing}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: purchasing
          image: kaiku-shop-purchasing:1
          envFrom: [{configMapRef: {name: shop}}]
          env: [{name: KAIKU_BUS_DATA_CENTRE, value: us}]
          readinessProbe: {tcpSocket: {port: 4001}, periodSeconds: 2, timeoutSeconds: 10}
          resources: {limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: certificates, mountPath: /certificates}
            - {name: policy, mountPath: /policy}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: certificates
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: certificates-purchasing, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
              - configMap: {name: ca-bundle, items: [{key: ca.crt, path: ca.crt}]}
        - {name: policy, configMap: {name: policy}}
        - {name: tmp, emptyDir: {}}
