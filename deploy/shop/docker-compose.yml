# The shop in three data centres. The services reach each other on an internal network, and only the HTTP API of orders is
# published.

x-service: &service
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 512m
  stop_grace_period: 30s # longer than the shutdown timeout of the bus
  tmpfs: ["/tmp:exec,size=64m"] # for native libraries
  networks: [wan]

x-environment: &environment
  # Four JVMs start on one machine. Remove TieredStopAtLevel where a service has cores of its own.
  JAVA_TOOL_OPTIONS: -XX:MaxRAMPercentage=50 -XX:TieredStopAtLevel=1
  SERVER_ADDRESS: 0.0.0.0
  SERVER_PORT: 8080
  KAIKU_BUS_LISTEN: 0.0.0.0:4001

x-billing: &billing
  <<: *service
  build:
    context: billing
    dockerfile: ../Dockerfile
    args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/billing.jar"}

services:
  orders:
    <<: *service
    build:
      context: orders
      dockerfile: ../Dockerfile
      args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/orders.jar"}
    environment: {<<: *environment, KAIKU_BUS_DATA_CENTRE: eu}
    networks: [wan, public]
    ports: ["127.0.0.1:${SHOP_PORT}:8080"]

  billing-eu:
    <<: *billing
    environment: {<<: *environment, KAIKU_BUS_DATA_CENTRE: eu, KAIKU_BUS_SEEDS: "orders:4001"}

  billing-us:
    <<: *billing
    environment: {<<: *environment, KAIKU_BUS_DATA_CENTRE: us, KAIKU_BUS_SEEDS: "orders:4001"}

  inventory:
    <<: *service
    build:
      context: inventory
      dockerfile: ../Dockerfile
      args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/inventory.jar"}
    environment: {<<: *environment, KAIKU_BUS_DATA_CENTRE: ap, KAIKU_BUS_SEEDS: "orders:4001"}

networks:
  wan: {internal: true}
  public:
