# The resources are named kaiku and kaiku-keeper, so a namespace has one installation. Create its Secrets first with
# ../create-identities.

image:
  repository: kaiku
  tag: "" # the chart's appVersion
  pullSecrets: [] # names of Secrets

# The name of the network, as given to `create-identities --network`; empty for that of the tickets, or the default.
network: ""
dataCentre: eu

# Whether peers also need network.key, if the Secret kaiku has one. create-identities issues tickets instead.
networkKey: true

# A ConfigMap with the signed policy.pem.
policyConfigMap: ""

# The CAs that all pods trust, in place of ca.crt in their certificate Secrets. cert-manager writes only the current CA there,
# so a CA with a new key needs this bundle. Name either a ConfigMap or a Secret. Running pods reload it.
caBundle:
  configMap: ""
  secret: ""
  key: ca.crt # the entry with the certificates, in PEM

# Peers in other clusters.
external:
  # Makes the seeds border nodes, which forward the connections between the peers of this cluster and those of others. Only the
  # seeds then dial other clusters, and only they are exposed. A policy of your own must grant them `serve kaiku.border`.
  border: false
  # The addresses of peers in other clusters, or of their border nodes, such as kaiku-0.us.example.com:4001.
  seeds: []
  # If set, each border node gets a Service of its own, and announces the address POD.DOMAIN:4001. Without `border`, every pod
  # does. The Services have the annotation with which ExternalDNS creates these names.
  domain: ""
  serviceType: LoadBalancer
  annotations: {}

# The seeds, which also forward live events.
nodes:
  replicas: 3
  # The live topics that they forward.
  topics: [news]
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it, in place of the ticket. With caBundle, it needs no ca.crt.
  certificateSecret: ""
  storage: 64Mi
  storageClass: "" # the cluster's default
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 512Mi}
  env: {} # further variables, such as KAIKU_JAVA_OPTS
  nodeSelector: {}
  tolerations: []

# Makes the seeds NATS gateways, behind the Service kaiku-gateway on the ports 4222 and 8222.
nats:
  enabled: false
  # A Secret with the token of all clients as `token`, or with a file named after each of the services.
  tokenSecret: kaiku-nats
  # The services that have a token. The policy must let the seeds act for them.
  services: []
  # A Secret with tls.crt and tls.key, with which the gateways require TLS.
  certificateSecret: ""
  # The pages that may open a WebSocket, such as https://shop.example.org.
  origins: []
  # The subjects on which clients answer the requests of other peers and gateways.
  requests: []

# A group of three keepers, or a lone one. For replicated topics, each cluster is a site with keepers of its own: create their
# identities with `create-identities --site DATA-CENTRE`.
keepers:
  enabled: true
  # Runs one keeper without a group. It needs the identities of `create-identities --site DATA-CENTRE --lone`.
  lone: false
  # The topics in their settings. Services can create further ones at run time. Do not list a replicated topic.
  topics: [orders]
  # No two keepers share a value of this label. With fewer than three zones, use kubernetes.io/hostname, or on a single node
  # an empty string; an event may then have all its copies in one zone.
  topologyKey: topology.kubernetes.io/zone
  certificateSecret: ""
  # The group's log needs up to 2 GiB of it. The storage class must bind in the pod's zone.
  storage: 10Gi
  storageClass: ""
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 512Mi}
  env: {}
  nodeSelector: {}
  tolerations: []
