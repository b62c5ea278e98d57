# The chart's values for the shop on a cluster of one small node.
network: shop
networkKey: false
policyConfigMap: policy
caBundle: {configMap: ca-bundle}

nodes:
  replicas: 2
  topics: []
  certificateSecret: certificates-seed
  resources: &resources
    requests: {cpu: 10m}
  env: &env
    KAIKU_JAVA_OPTS: -XX:MaxRAMPercentage=50 -XX:+ExitOnOutOfMemoryError -XX:TieredStopAtLevel=1

keepers:
  topologyKey: ""
  certificateSecret: certificates-keeper
  resources: *resources
  env: *env
