# Added to docker-compose.yml, this puts the topic orders on three Kafka brokers instead of the keepers. Only settings change.
# These brokers admit every service on the internal networks. In production, give them TLS, SASL and ACLs.

x-broker: &broker
  build:
    context: kafka
    args: {BASE: "${SHOP_BASE}"}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 768m
  tmpfs: ["/tmp:exec,size=64m"]
  networks: [eu, us, ap] # clients dial every broker directly, because border nodes carry only the connections of peers
  environment: {JAVA_TOOL_OPTIONS: -XX:MaxRAMPercentage=50 -XX:TieredStopAtLevel=1}

x-on-kafka: &on-kafka
  KAIKU_BUS_SETTINGS_DURABLE_TOPICS_ORDERS_KAFKA_BOOTSTRAPSERVERS: kafka-eu:9092,kafka-us:9092,kafka-ap:9092
  SHOP_CHECKOUT: "false" # entities, timers and leaders need keepers

services:
  orders: {environment: {<<: *on-kafka, KAIKU_BUS_DURABLE_DECLARE: orders}}
  billing-eu: {environment: *on-kafka}
  billing-us: {environment: *on-kafka}
  audit: {environment: *on-kafka}
  inventory: {environment: {SHOP_PRICETABLE: "false"}} # a table needs keepers
  purchasing:
    environment:
      JDK_JAVA_OPTIONS: -Dkaiku.durable.topics.orders.kafka.bootstrap-servers=kafka-eu:9092,kafka-us:9092,kafka-ap:9092

  kafka-eu: {<<: *broker, command: ["1", kafka-eu], volumes: ["kafka-eu:/data"]}
  kafka-us: {<<: *broker, command: ["2", kafka-us], volumes: ["kafka-us:/data"]}
  kafka-ap: {<<: *broker, command: ["3", kafka-ap], volumes: ["kafka-ap:/data"]}

  keeper-eu: &unused {profiles: [keepers]}
  keeper-us: *unused
  keeper-ap: *unused

volumes:
  kafka-eu:
  kafka-us:
  kafka-ap:
