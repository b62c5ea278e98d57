# The shop in three data centres, each with an internal network. Only their border nodes share the network wan, and only the HTTP
# APIs of orders and audit are published.
# Each service has only its own ticket, and only the rights that shop.policy grants it.

x-service: &service
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 512m
  stop_grace_period: 30s # longer than the shutdown timeout of the bus
  tmpfs: ["/tmp:exec,size=64m"] # for native libraries
  depends_on: {tickets: &completed {condition: service_completed_successfully}}

x-environment: &environment
  # Twelve JVMs start on one machine. Remove TieredStopAtLevel where a service has cores of its own.
  JAVA_TOOL_OPTIONS: -XX:MaxRAMPercentage=50 -XX:TieredStopAtLevel=1
  SERVER_ADDRESS: 0.0.0.0
  SERVER_PORT: 8080
  KAIKU_BUS_LISTEN: 0.0.0.0:4001
  KAIKU_BUS_TICKET_FILE: /ticket/ticket
  KAIKU_BUS_SETTINGS_TRUST_POLICYFILE: /policy/policy.pem
  SHOP_DECIDEDIN: "" # the keepers span the data centres

# A service needs only the label of its data centre, and a seed there.
x-eu: &eu {KAIKU_BUS_DATA_CENTRE: eu, KAIKU_BUS_SEEDS: "border-eu:4001"}
x-us: &us {KAIKU_BUS_DATA_CENTRE: us, KAIKU_BUS_SEEDS: "border-us:4001"}
x-ap: &ap {KAIKU_BUS_DATA_CENTRE: ap, KAIKU_BUS_SEEDS: "border-ap:4001"}

x-node-environment: &node-environment
  KAIKU_JAVA_OPTS: -XX:MaxRAMPercentage=50 -XX:TieredStopAtLevel=1
  KAIKU_TICKET_FILE: /ticket/ticket
  KAIKU_POLICY_FILE: /policy/policy.pem

# One border node in each data centre saves memory on one machine. In production, run two.
x-border: &border
  <<: *service
  image: kaiku:${KAIKU_VERSION}
  command: [node, --border, --seed, "border-eu:4001", "border-us:4001", "border-ap:4001"]
  volumes: ["ticket-border:/ticket:ro", "policy:/policy:ro"]

x-billing: &billing
  <<: *service
  build:
    context: billing
    dockerfile: ../Dockerfile
    args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/billing.jar"}
  volumes: ["ticket-billing:/ticket:ro", "policy:/policy:ro"]

x-keeper: &keeper
  <<: *service
  build:
    context: keeper
    dockerfile: ../Dockerfile
    args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/keeper.jar"}
  depends_on: {tickets: *completed, keeper-keys: *completed}
  healthcheck: &listening # a keeper has no web server, but listens on port 4001 (0FA1) once its store is open
    test: [CMD, bash, -c, "[[ $$(cat /proc/net/tcp*) =~ :0FA1.0+:0000 ]]"]

x-keeper-environment: &keeper-environment
  <<: *environment
  SPRING_CONFIG_IMPORT: file:/keys/keeper.properties
  SHOP_KEYS: /keys
  SHOP_KEEPERS: eu,us,ap

x-python: &python
  <<: *service
  profiles: [nats]
  image: ${SHOP_PYTHON}
  user: "65532:65532"
  stop_signal: SIGINT
  depends_on: [gateway]

services:
  border-eu:
    <<: *border
    environment: {<<: *node-environment, KAIKU_DATA_CENTRE: eu, KAIKU_ANNOUNCE: /dns4/border-eu/tcp/4001}
    networks: [eu, wan]

  border-us:
    <<: *border
    environment: {<<: *node-environment, KAIKU_DATA_CENTRE: us, KAIKU_ANNOUNCE: /dns4/border-us/tcp/4001}
    networks: [us, wan]

  border-ap:
    <<: *border
    environment: {<<: *node-environment, KAIKU_DATA_CENTRE: ap, KAIKU_ANNOUNCE: /dns4/border-ap/tcp/4001}
    networks: [ap, wan]

  orders:
    <<: *service
    build:
      context: orders
      dockerfile: ../Dockerfile
      args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/orders.jar"}
    environment: {<<: [*environment, *eu], SHOP_PAYMENTTIME: "${SHOP_PAYMENT_TIME}"}
    volumes: ["ticket-orders:/ticket:ro", "policy:/policy:ro"]
    networks: [eu, public]
    ports: ["127.0.0.1:${SHOP_PORT}:8080"]

  billing-eu:
    <<: *billing
    environment: {<<: [*environment, *eu]}
    networks: [eu]

  billing-us:
    <<: *billing
    environment: {<<: [*environment, *us]}
    networks: [us]

  inventory:
    <<: *service
    build:
      context: inventory
      dockerfile: ../Dockerfile
      args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/inventory.jar"}
    environment: {<<: [*environment, *ap]}
    volumes: ["ticket-inventory:/ticket:ro", "policy:/policy:ro"]
    networks: [ap]

  audit:
    <<: *service
    build:
      context: audit
      dockerfile: ../Dockerfile
      args: {BASE: "${SHOP_BASE}", JAR: "${SHOP_JARS}/audit.jar"}
    environment: {<<: [*environment, *us], SHOP_DATA: /data}
    volumes: ["audit:/data", "ticket-audit:/ticket:ro", "policy:/policy:ro"]
    networks: [us, public-us]
    ports: ["127.0.0.1:${AUDIT_PORT}:8080"]

  purchasing:
    <<: *service
    build:
      context: purchasing
      args: {BASE: "${SHOP_BASE}", JARS: "${SHOP_JARS}"}
    environment: {<<: [*environment, *us]}
    healthcheck: {<<: *listening, interval: 2s, timeout: 10s, start_period: 3m}
    volumes: ["ticket-purchasing:/ticket:ro", "policy:/policy:ro"]
    networks: [us]

  keeper-eu:
    <<: *keeper
    environment: {<<: [*keeper-environment, *eu]}
    networks: [eu]
    volumes: ["keeper-eu:/data", "keeper-keys:/keys", "ticket-keeper:/ticket:ro", "policy:/policy:ro"]

  keeper-us:
    <<: *keeper
    environment: {<<: [*keeper-environment, *us]}
    networks: [us]
    volumes: ["keeper-us:/data", "keeper-keys:/keys", "ticket-keeper:/ticket:ro", "policy:/policy:ro"]

  keeper-ap:
    <<: *keeper
    environment: {<<: [*keeper-environment, *ap]}
    networks: [ap]
    volumes: ["keeper-ap:/data", "keeper-keys:/keys", "ticket-keeper:/ticket:ro", "policy:/policy:ro"]

  # The profile nats has a Python service and a web page, which use the bus through a gateway. They need the keepers.
  gateway:
    <<: *service
    profiles: [nats]
    image: kaiku:${KAIKU_VERSION}
    environment:
      <<: *node-environment
      KAIKU_DATA_CENTRE: eu
      KAIKU_SEED: border-eu:4001
      KAIKU_NATS: 0.0.0.0:4222
      KAIKU_NATS_WEBSOCKET: 0.0.0.0:8222
      KAIKU_NATS_SERVICE_TOKEN: shipping=/tokens/shipping/token page=/tokens/page/token
    volumes:
      - ticket-gateway:/ticket:ro
      - policy:/policy:ro
      - token-shipping:/tokens/shipping:ro
      - token-page:/tokens/page:ro
    networks: [eu, public]
    ports: ["127.0.0.1:${GATEWAY_PORT}:8222"]

  shipping:
    <<: *python
    restart: on-failure # it starts before the gateway listens and the keepers have a leader
    environment: {PYTHONPATH: /app/target/lib, NATS_URL: "nats://gateway:4222", NATS_TOKEN_FILE: /token/token}
    volumes: ["./shipping:/app:ro", "token-shipping:/token:ro"]
    command: [python3, /app/shipping.py]
    networks: [eu]

  page:
    <<: *python
    volumes: ["./page/public:/app:ro"]
    command: [python3, -m, http.server, --directory, /app, "8080"]
    networks: [public]
    ports: ["127.0.0.1:${PAGE_PORT}:8080"]

  # On the first run, creates the keepers' keys and founds their group in the volume of keeper-eu. Keys that this job has not
  # created belong to keepers without a group, which keep their order and their directory.
  keeper-keys:
    image: kaiku:${KAIKU_VERSION}
    network_mode: none
    read_only: true
    tmpfs: ["/tmp:exec,size=64m"]
    volumes: ["keeper-keys:/run/kaiku-keepers", "keeper-eu:/var/lib/kaiku"]
    working_dir: /run/kaiku-keepers
    entrypoint: [bash, -euc]
    command:
      - |
        [ ! -s keeper.properties ] || exit 0
        [ -e eu.key ] || touch ordered
        if [ -e ordered ]; then
          kaiku-keepers --found /var/lib/kaiku . eu=eu us=us ap=ap
          echo shop.data=/data/events > keeper.new
        else
          echo shop.data=/data > keeper.new
        fi
        mv keeper.new keeper.properties

  # Stands in for the administrator. The first run founds the network and issues the tickets. Each run signs the policy, which
  # running services reload.
  tickets:
    image: kaiku:${KAIKU_VERSION}
    network_mode: none
    read_only: true
    user: "0:0" # to give each new volume to the services' user
    tmpfs: ["/tmp:exec,size=64m"]
    environment: {KAIKU_TRUST_HOME: /founder, KAIKU_NETWORK: shop}
    volumes:
      - ./shop.policy:/shop.policy:ro
      - policy:/policy
      - founder:/founder
      - ticket-admin:/tickets/admin
      - ticket-orders:/tickets/orders
      - ticket-billing:/tickets/billing
      - ticket-inventory:/tickets/inventory
      - ticket-audit:/tickets/audit
      - ticket-purchasing:/tickets/purchasing
      - ticket-keeper:/tickets/keeper
      - ticket-gateway:/tickets/gateway
      - ticket-border:/tickets/border
      - token-shipping:/tokens/shipping
      - token-page:/tokens/page
    entrypoint: [bash, -euc]
    command:
      - |
        for ticket in /tickets/*; do
          [ ! -s $$ticket/ticket ] || continue
          (umask 077 && kaiku ticket $${ticket##*/} --seed border-eu:4001 > $$ticket/new)
          chown 65532 $$ticket/new
          mv $$ticket/new $$ticket/ticket
        done
        for token in /tokens/{shipping,page}/token; do
          [ -s $$token ] || od -vAn -N32 -tx1 /dev/urandom | tr -d ' \n' > $$token
          chmod 600 $$token && chown 65532 $$token
        done
        KAIKU_TICKET=$$(< /tickets/admin/ticket) kaiku policy sign /shop.policy /policy/policy.pem

networks:
  eu: {internal: true}
  us: {internal: true}
  ap: {internal: true}
  wan: {internal: true}
  # Docker publishes no port of an internal network. One network for both eu and us would connect them.
  public:
  public-us:

volumes:
  founder: # the CA; back it up
  ticket-admin:
  ticket-orders:
  ticket-billing:
  ticket-inventory:
  ticket-audit:
  ticket-purchasing:
  ticket-keeper:
  ticket-gateway:
  ticket-border:
  token-shipping:
  token-page:
  policy:
  audit:
  # Each keeper needs room for its events, and 2 GiB for its group's log.
  keeper-eu:
  keeper-us:
  keeper-ap:
  keeper-keys:
