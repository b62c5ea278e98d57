# Added after docker-compose.sites.yml, this gives each site a group of three keepers, such as eu-1, eu-3 and eu-4. The new ones
# reach the other sites through the border nodes. Use a project name of its own, because only new keepers found a group.

x-keeper: &keeper
  image: kaiku:${KAIKU_VERSION}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 512m
  stop_grace_period: 15s
  tmpfs: ["/tmp:exec,size=64m"]

x-environment: &environment
  KAIKU_CONFIG: /etc/kaiku/keeper.conf
  KAIKU_TICKET_FILE: /run/kaiku/keeper.ticket
  KAIKU_SETTINGS: /run/kaiku/network.conf
  KAIKU_ADMIN: 0.0.0.0:9464
  KAIKU_ADMIN_READ_TOKEN_FILE: /run/kaiku/read.token
  KAIKU_ADMIN_TOKEN_FILE: /run/kaiku/admin.token
  KAIKU_JAVA_OPTS: ${KAIKU_JAVA_OPTS}

x-volumes: [&secrets "secrets:/run/kaiku:ro", &node-conf "./node.conf:/etc/kaiku/node.conf:ro"]
x-completed: &completed {condition: service_completed_successfully}

services:
  keeper-keys:
    entrypoint: [kaiku-keepers, --found, /var/lib/kaiku, /run/kaiku-keepers, eu=eu-1, eu=eu-3, eu=eu-4]

  eu-3: &eu
    <<: *keeper
    hostname: eu-3
    environment: {<<: *environment, KAIKU_DATA_CENTRE: eu, KAIKU_SEED: "eu-1:4001 eu-2:4001"}
    volumes: [*secrets, *node-conf, "keeper-keys:/run/kaiku-keepers:ro", "eu-3:/var/lib/kaiku"]
    networks: [eu]
    depends_on: {secrets: *completed, keeper-keys: *completed}

  eu-4:
    <<: *eu
    hostname: eu-4
    volumes: [*secrets, *node-conf, "keeper-keys:/run/kaiku-keepers:ro", "eu-4:/var/lib/kaiku"]

  keeper-keys-us:
    entrypoint: [kaiku-keepers, --found, /var/lib/kaiku, /run/kaiku-keepers, us=us-1, us=us-3, us=us-4]

  us-3: &us
    <<: *keeper
    hostname: us-3
    environment: {<<: *environment, KAIKU_DATA_CENTRE: us, KAIKU_SEED: "us-1:4001 us-2:4001"}
    volumes: [*secrets, *node-conf, "keeper-keys-us:/run/kaiku-keepers:ro", "us-3:/var/lib/kaiku"]
    networks: [us]
    depends_on: {secrets: *completed, keeper-keys-us: *completed}

  us-4:
    <<: *us
    hostname: us-4
    volumes: [*secrets, *node-conf, "keeper-keys-us:/run/kaiku-keepers:ro", "us-4:/var/lib/kaiku"]

  keeper-keys-ap:
    entrypoint: [kaiku-keepers, --found, /var/lib/kaiku, /run/kaiku-keepers, ap=ap-1, ap=ap-3, ap=ap-4]

  ap-3: &ap
    <<: *keeper
    hostname: ap-3
    environment: {<<: *environment, KAIKU_DATA_CENTRE: ap, KAIKU_SEED: "ap-1:4001 ap-2:4001"}
    volumes: [*secrets, *node-conf, "keeper-keys-ap:/run/kaiku-keepers:ro", "ap-3:/var/lib/kaiku"]
    networks: [ap]
    depends_on: {secrets: *completed, keeper-keys-ap: *completed}

  ap-4:
    <<: *ap
    hostname: ap-4
    volumes: [*secrets, *node-conf, "keeper-keys-ap:/run/kaiku-keepers:ro", "ap-4:/var/lib/kaiku"]

volumes:
  eu-3:
  eu-4:
  us-3:
  us-4:
  ap-3:
  ap-4:
