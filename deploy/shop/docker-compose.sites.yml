# Added to docker-compose.yml, this runs the whole shop in each of the sites eu and us. Each site has a lone keeper, and the topic
# orders is replicated between them, so both take orders while the network wan is down. Use a project name of its own, because
# the keepers cannot take over the volumes of a group.

x-service: &service
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 512m
  stop_grace_period: 30s
  tmpfs: ["/tmp:exec,size=64m"]
  depends_on: &after-topics {topics: &completed {condition: service_completed_successfully}}

x-environment: &environment
  JAVA_TOOL_OPTIONS: -XX:MaxRAMPercentage=50 -XX:TieredStopAtLevel=1
  SERVER_ADDRESS: 0.0.0.0
  SERVER_PORT: 8080
  KAIKU_BUS_LISTEN: 0.0.0.0:4001
  KAIKU_BUS_TICKET_FILE: /ticket/ticket
  KAIKU_BUS_SETTINGS_TRUST_POLICYFILE: /policy/policy.pem
  SHOP_CHECKOUT: "false" # baskets and timers would have one home site, without which the other could take no order

x-eu: &eu {KAIKU_BUS_DATA_CENTRE: eu, KAIKU_BUS_SEEDS: "border-eu:4001"}
x-us: &us {KAIKU_BUS_DATA_CENTRE: us, KAIKU_BUS_SEEDS: "border-us:4001"}

x-border: &border
  command: [node, --border, --seed, "border-eu:4001", "border-us:4001"]

x-inventory: &inventory
  <<: *service
  build:
    context: inventory
    dockerfile: ../Dockerfile
    args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/inventory.jar"}
  depends_on: {prices: *completed}
  volumes: ["ticket-inventory:/ticket:ro", "policy:/policy:ro"]

services:
  border-eu: *border
  border-us: *border

  # Each keeper lists only itself, and gets the topic from the job "topics" instead of its settings.
  keeper-eu: {environment: {SHOP_KEEPERS: eu, KAIKU_BUS_DURABLE_KEEP: ""}}
  keeper-us: {environment: {SHOP_KEEPERS: us, KAIKU_BUS_DURABLE_KEEP: ""}}
  keeper-keys: {command: ["echo shop.data=/data/events > keeper.properties"]}

  orders: {depends_on: *after-topics, environment: {SHOP_CHECKOUT: "false"}}
  orders-us:
    <<: *service
    build:
      context: orders
      dockerfile: ../Dockerfile
      args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/orders.jar"}
    environment: {<<: [*environment, *us]}
    volumes: ["ticket-orders:/ticket:ro", "policy:/policy:ro"]
    networks: [us, public-us]
    ports: ["127.0.0.1:${SHOP_US_PORT}:8080"]

  billing-eu: &billing {depends_on: *after-topics, environment: {SPRING_PROFILES_ACTIVE: sites, SHOP_CHECKOUT: "false"}}
  billing-us: *billing

  # A call goes to the inventory of the caller's site, so each site sells its own stock.
  inventory-eu: {<<: *inventory, environment: {<<: [*environment, *eu]}, networks: [eu]}
  inventory-us: {<<: *inventory, environment: {<<: [*environment, *us]}, networks: [us]}

  audit: {depends_on: *after-topics, environment: {SHOP_ORIGINS: all}}
  audit-eu:
    <<: *service
    build:
      context: audit
      dockerfile: ../Dockerfile
      args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/audit.jar"}
    environment: {<<: [*environment, *eu], SHOP_DATA: /data, SHOP_ORIGINS: all}
    volumes: ["audit-eu:/data", "ticket-audit:/ticket:ro", "policy:/policy:ro"]
    networks: [eu, public]
    ports: ["127.0.0.1:${AUDIT_EU_PORT}:8080"]

  purchasing: {depends_on: *after-topics, environment: {SHOP_ORIGINS: own}}
  purchasing-eu:
    <<: *service
    build:
      context: purchasing
      args: {BASE: "${SHOP_BASE}", JARS: "${SHOP_JARS}"}
    environment: {<<: [*environment, *eu], SHOP_ORIGINS: own}
    healthcheck: {test: [CMD, bash, -c, "[[ $$(cat /proc/net/tcp*) =~ :0FA1.0+:0000 ]]"], interval: 2s, timeout: 10s, start_period: 3m}
    volumes: ["ticket-purchasing:/ticket:ro", "policy:/policy:ro"]
    networks: [eu]

  # Creates the topic in both sites as the administrator. Once it exists, this needs only the keeper in eu.
  topics: &job
    <<: *service
    image: kaiku:${KAIKU_VERSION}
    depends_on:
      tickets: *completed
      border-eu: &healthy {condition: service_healthy}
      border-us: *healthy
      keeper-eu: *healthy
      keeper-us: *healthy
    environment:
      KAIKU_ADMIN: "" # join the network instead of asking a node
      KAIKU_TICKET_FILE: /ticket/ticket
      KAIKU_POLICY_FILE: /policy/policy.pem
      KAIKU_DATA_CENTRE: eu
      KAIKU_SEED: border-eu:4001
    command: [topics, create, orders, --sites, "eu,us"]
    volumes: ["ticket-admin:/ticket:ro", "policy:/policy:ro"]
    networks: [eu]

  # The site us reads its own copy of the prices, also without the link.
  prices:
    <<: *job
    depends_on: *after-topics
    command: [table, create, prices, --sites, "eu,us", --home-site, eu]

  border-ap: &unused {profiles: [three-data-centres]}
  keeper-ap: *unused
  inventory: *unused

volumes:
  audit-eu:
