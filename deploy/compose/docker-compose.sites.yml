# Added to docker-compose.yml, this makes eu-1, us-1 and ap-1 the lone keepers of their sites, for replicated topics. Use a
# project name of its own, because they cannot take over the volumes of the group that spans the sites.
# They have no topic in their settings: create each with `docker compose run --rm admin topics create --sites`.

x-keys: &keys
  image: kaiku:${KAIKU_VERSION}
  network_mode: none
  read_only: true
  tmpfs: ["/tmp:exec,size=64m"]
  environment: {KAIKU_JAVA_OPTS: "${KAIKU_JAVA_OPTS}"}

services:
  eu-1:
    environment: &no-topics {KAIKU_KEEP: ""}

  us-1:
    environment: *no-topics
    volumes: ["keeper-keys-us:/run/kaiku-keepers:ro"]
    depends_on: {keeper-keys-us: &completed {condition: service_completed_successfully}}

  ap-1:
    environment: *no-topics
    volumes: ["keeper-keys-ap:/run/kaiku-keepers:ro"]
    depends_on: {keeper-keys-ap: *completed}

  # Each site has a manifest of its own.
  keeper-keys:
    entrypoint: [kaiku-keepers, --ordered, /run/kaiku-keepers, eu=eu-1]

  keeper-keys-us:
    <<: *keys
    volumes: ["keeper-keys-us:/run/kaiku-keepers", "us-1:/var/lib/kaiku"]
    entrypoint: [kaiku-keepers, --ordered, /run/kaiku-keepers, us=us-1]

  keeper-keys-ap:
    <<: *keys
    volumes: ["keeper-keys-ap:/run/kaiku-keepers", "ap-1:/var/lib/kaiku"]
    entrypoint: [kaiku-keepers, --ordered, /run/kaiku-keepers, ap=ap-1]

volumes:
  keeper-keys-us:
  keeper-keys-ap:
