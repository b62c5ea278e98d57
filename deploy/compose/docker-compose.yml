# Three data centres with two border nodes each. The first of each is also a keeper of durable topics. Every two data centres
# share a WAN network of their own, so that one link can be cut: see ./chaos. Only border nodes are attached to the WAN networks.
# A service joins only the network of its data centre, as the gateway does.

x-node: &node
  image: kaiku:${KAIKU_VERSION}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 512m
  stop_grace_period: 15s
  tmpfs: ["/tmp:exec,size=64m"] # for native libraries
  volumes: [&secrets "secrets:/run/kaiku:ro", &node-conf "./node.conf:/etc/kaiku/node.conf:ro"]
  depends_on: {secrets: {condition: service_completed_successfully}}

x-environment: &environment
  KAIKU_CONFIG: /etc/kaiku/node.conf
  KAIKU_TOPIC: ${KAIKU_TOPIC}
  KAIKU_TICKET_FILE: /run/kaiku/member.ticket
  KAIKU_SETTINGS: /run/kaiku/network.conf
  KAIKU_ADMIN: 0.0.0.0:9464 # also used by `kaiku health`
  KAIKU_ADMIN_READ_TOKEN_FILE: /run/kaiku/read.token # for Prometheus
  KAIKU_ADMIN_TOKEN_FILE: /run/kaiku/admin.token # also for `kaiku top` and the other commands inside a container
  KAIKU_JAVA_OPTS: ${KAIKU_JAVA_OPTS}

# The role is an argument, because a variable would also apply to the commands that you run inside a container.
x-border: &border
  <<: *node
  command: [node, --border]

x-border-environment: &border-environment
  <<: *environment
  KAIKU_TICKET_FILE: /run/kaiku/border.ticket
  KAIKU_SEED: eu-1:4001 us-1:4001 ap-1:4001

x-keeper: &keeper
  <<: *border
  depends_on:
    secrets: {condition: service_completed_successfully}
    keeper-keys: {condition: service_completed_successfully}

x-keeper-environment: &keeper-environment
  <<: *border-environment
  KAIKU_TICKET_FILE: /run/kaiku/keeper.ticket
  KAIKU_CONFIG: /etc/kaiku/keeper.conf # includes node.conf
  KAIKU_KEEP: ${KAIKU_KEEP:-orders}

# The profile nat: each data centre is a node on a host that reaches the others only through a masquerading router.
x-nat-node: &nat-node
  <<: *node
  profiles: [nat]
  volumes: ["secrets:/run/kaiku:ro", "./nat.conf:/etc/kaiku/node.conf:ro"]

x-behind-nat: &behind-nat
  <<: *nat-node
  depends_on: {relay: {condition: service_healthy}}

x-nat-environment: &nat-environment
  <<: *environment
  KAIKU_SEED: ${NAT_INTERNET}.200:4001
  KAIKU_PRINT_EVENTS: ${KAIKU_PRINT_EVENTS:-}

x-host: &host
  image: kaiku-router
  build: router
  profiles: [nat]
  cap_add: [NET_ADMIN]
  stop_signal: SIGKILL
  command:
    - bash
    - -euc
    - |
      read -r router _ < <(getent hosts router)
      ip route replace default via "$$router"
      exec sleep infinity

x-router: &router
  <<: *host
  sysctls: {net.ipv4.ip_forward: 1}
  command:
    - bash
    - -euc
    - |
      nft "table ip router {
        chain out { type nat hook postrouting priority srcnat; ip daddr ${NAT_INTERNET}.0/24 masquerade $${PORTS:-}; }
        chain in { type filter hook input priority 0; ip saddr ${NAT_INTERNET}.0/24 ct state new drop; }
        chain through { type filter hook forward priority 0; ip daddr != ${NAT_INTERNET}.0/24 ct state new drop; }
      }"
      exec sleep infinity

services:
  eu-1:
    <<: *keeper
    hostname: eu-1
    environment: {<<: *keeper-environment, KAIKU_DATA_CENTRE: eu}
    volumes: [*secrets, *node-conf, &keeper-keys "keeper-keys:/run/kaiku-keepers:ro", "eu-1:/var/lib/kaiku"]
    networks: [eu, wan-eu-us, wan-eu-ap]
    ports: ["127.0.0.1:${EU_1_PORT}:9464"]

  eu-2:
    <<: *border
    hostname: eu-2
    environment: {<<: *border-environment, KAIKU_DATA_CENTRE: eu}
    networks: [eu, wan-eu-us, wan-eu-ap]
    ports: ["127.0.0.1:${EU_2_PORT}:9464"]

  us-1:
    <<: *keeper
    hostname: us-1
    environment: {<<: *keeper-environment, KAIKU_DATA_CENTRE: us}
    volumes: [*secrets, *node-conf, *keeper-keys, "us-1:/var/lib/kaiku"]
    networks: [us, wan-eu-us, wan-us-ap]
    ports: ["127.0.0.1:${US_1_PORT}:9464"]

  us-2:
    <<: *border
    hostname: us-2
    environment: {<<: *border-environment, KAIKU_DATA_CENTRE: us}
    networks: [us, wan-eu-us, wan-us-ap]
    ports: ["127.0.0.1:${US_2_PORT}:9464"]

  ap-1:
    <<: *keeper
    hostname: ap-1
    environment: {<<: *keeper-environment, KAIKU_DATA_CENTRE: ap}
    volumes: [*secrets, *node-conf, *keeper-keys, "ap-1:/var/lib/kaiku"]
    networks: [ap, wan-eu-ap, wan-us-ap]
    ports: ["127.0.0.1:${AP_1_PORT}:9464"]

  ap-2:
    <<: *border
    hostname: ap-2
    environment: {<<: *border-environment, KAIKU_DATA_CENTRE: ap}
    networks: [ap, wan-eu-ap, wan-us-ap]
    ports: ["127.0.0.1:${AP_2_PORT}:9464"]

  gateway:
    <<: *node
    profiles: [nats]
    hostname: gateway
    environment:
      <<: *environment
      KAIKU_DATA_CENTRE: eu
      KAIKU_SEED: eu-1:4001 eu-2:4001
      KAIKU_TICKET_FILE: /run/kaiku/gateway.ticket
      KAIKU_TOPIC: ""
      KAIKU_NATS: 0.0.0.0:4222
      KAIKU_NATS_WEBSOCKET: 0.0.0.0:8222
      KAIKU_NATS_TOKEN_FILE: /run/kaiku/nats.token
      KAIKU_NATS_REQUESTS: ${KAIKU_NATS_REQUESTS}
    networks: [eu]
    ports: ["127.0.0.1:${NATS_PORT}:4222", "127.0.0.1:${NATS_WEBSOCKET_PORT}:8222"]

  relay:
    <<: *nat-node
    command: [relay, --unlimited]
    environment: {<<: *environment, KAIKU_TICKET_FILE: /run/kaiku/relay.ticket, KAIKU_TOPIC: "", KAIKU_NAME: relay}
    networks: {internet: {ipv4_address: "${NAT_INTERNET}.200"}}
    ports: ["127.0.0.1:${RELAY_PORT}:9464"]

  # eu and us punch a hole to each other. The NAT of ap is symmetric, so ap stays on the relay.
  nat-eu:
    <<: *behind-nat
    environment: {<<: *nat-environment, KAIKU_DATA_CENTRE: eu, KAIKU_NAME: nat-eu}
    network_mode: service:host-eu
  host-eu: {<<: *host, networks: [lan-eu], depends_on: [router-eu]}
  router-eu: {<<: *router, networks: {lan-eu: {aliases: [router]}, internet: {}}}

  nat-us:
    <<: *behind-nat
    environment: {<<: *nat-environment, KAIKU_DATA_CENTRE: us, KAIKU_NAME: nat-us}
    network_mode: service:host-us
  host-us: {<<: *host, networks: [lan-us], depends_on: [router-us]}
  router-us: {<<: *router, networks: {lan-us: {aliases: [router]}, internet: {}}}

  nat-ap:
    <<: *behind-nat
    environment: {<<: *nat-environment, KAIKU_DATA_CENTRE: ap, KAIKU_NAME: nat-ap}
    network_mode: service:host-ap
  host-ap: {<<: *host, networks: [lan-ap], depends_on: [router-ap]}
  router-ap: {<<: *router, networks: {lan-ap: {aliases: [router]}, internet: {}}, environment: {PORTS: fully-random}}

  prometheus:
    image: prom/prometheus:${PROMETHEUS_VERSION}
    profiles: [observability]
    group_add: ["65532"] # which may read the read token, and no other secret
    volumes: [*secrets, "./prometheus.yml:/etc/prometheus/prometheus.yml:ro", "./alerts.yml:/etc/prometheus/alerts.yml:ro"]
    networks: [eu, us, ap]
    ports: ["127.0.0.1:${PROMETHEUS_PORT}:9090"]
    depends_on: {eu-1: {condition: service_healthy}}

  grafana:
    image: grafana/grafana:${GRAFANA_VERSION}
    profiles: [observability]
    environment: {GF_AUTH_ANONYMOUS_ENABLED: "true", GF_ANALYTICS_REPORTING_ENABLED: "false"}
    volumes: ["./grafana:/etc/grafana/provisioning:ro"]
    networks: [eu]
    ports: ["127.0.0.1:${GRAFANA_PORT}:3000"]
    depends_on: [prometheus]

  # Runs the command as an administrator, as in `docker compose run --rm admin ticket billing`.
  admin:
    image: kaiku:${KAIKU_VERSION}
    profiles: [admin]
    read_only: true
    tmpfs: ["/tmp:exec,size=64m"]
    healthcheck: {disable: true}
    environment:
      KAIKU_ADMIN: ""
      KAIKU_DATA_CENTRE: eu
      KAIKU_JAVA_OPTS: ${KAIKU_JAVA_OPTS} -Dconfig.file=/run/kaiku/network.conf
      KAIKU_TICKET_FILE: /run/kaiku-founder/admin.ticket
      KAIKU_TRUST_HOME: /run/kaiku-founder
    volumes: [*secrets, "founder:/run/kaiku-founder"]
    networks: [eu]

  # On the first run, founds the network, and creates the tickets and the tokens of the nodes.
  secrets:
    image: kaiku:${KAIKU_VERSION}
    network_mode: none
    read_only: true
    tmpfs: ["/tmp:exec,size=64m"]
    environment: {KAIKU_JAVA_OPTS: "${KAIKU_JAVA_OPTS}", KAIKU_TRUST_HOME: /run/kaiku-founder}
    # The CA must not be at the image's own volume, where Compose 1 mounts whatever the previous container had there.
    volumes: ["secrets:/run/kaiku", "founder:/run/kaiku-founder"]
    entrypoint: [bash, -euc]
    command:
      - |
        random() { od -vAn -N32 -tx1 /dev/urandom | tr -d ' \n'; }
        issue() { [ -s "$$1.ticket" ] || { kaiku ticket "$${1##*/}" "$${@:2}" > "$$1.new" && mv "$$1.new" "$$1.ticket"; }; }
        cd /run/kaiku
        umask 077
        for token in admin read nats; do [ -s $$token.token ] || random > $$token.token; done
        chmod g+r read.token
        # A cluster that has a network key keeps it, and admits peers without a ticket until `kaiku close`.
        if [ -s network.key ]; then
          echo 'kaiku.node.network-key-file = /run/kaiku/network.key' > network.conf
          issue /run/kaiku-founder/admin --seed eu-1:4001,eu-2:4001 --open-for 30d
        else
          touch network.conf
          issue /run/kaiku-founder/admin --seed eu-1:4001,eu-2:4001
        fi
        issue relay --seed 127.0.0.1:4001
        for service in keeper border gateway member; do issue $$service --seed eu-1:4001,eu-2:4001 & jobs+=($$!); done
        for job in "$${jobs[@]}"; do wait "$$job"; done

  # On the first run, creates the keepers' keys and their manifest, and founds their group in the volume of eu-1.
  keeper-keys:
    image: kaiku:${KAIKU_VERSION}
    network_mode: none
    read_only: true
    tmpfs: ["/tmp:exec,size=64m"]
    environment: {KAIKU_JAVA_OPTS: "${KAIKU_JAVA_OPTS}"}
    volumes: ["keeper-keys:/run/kaiku-keepers", "eu-1:/var/lib/kaiku"]
    entrypoint: [kaiku-keepers, --found, /var/lib/kaiku, /run/kaiku-keepers, eu=eu-1, us=us-1, ap=ap-1]

networks:
  eu:
  us:
  ap:
  wan-eu-us: {internal: true}
  wan-eu-ap: {internal: true}
  wan-us-ap: {internal: true}
  internet: {ipam: {config: [{subnet: "${NAT_INTERNET}.0/24"}]}}
  lan-eu: &lan {driver_opts: {com.docker.network.bridge.enable_ip_masquerade: "false"}}
  lan-us: *lan
  lan-ap: *lan

volumes:
  founder: # the CA; back it up
  secrets:
  keeper-keys:
  # Each keeper needs room for its events, and 2 GiB for its group's log.
  eu-1:
  us-1:
  ap-1:
