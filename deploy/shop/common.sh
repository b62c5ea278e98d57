# shellcheck shell=bash
# The functions that start and check share. They run in the shop's directory, or in a copy of it.
shop=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")" && pwd)
root=$(dirname "$(dirname "$shop")")
# shellcheck source=../dist/repository.sh
. "$root/deploy/dist/repository.sh"

# Checks the tools, and selects the JDK that Kaiku's launcher uses.
find_tools() {
  local java
  java=$("$root/deploy/kaiku" --print-java) || exit 3
  export JAVA_HOME=${java%/bin/java}
  command -v mvn > /dev/null || fail 3 "Maven is missing: install 3.8.2 or newer"
  docker info > /dev/null 2>&1 || fail 3 "no Docker engine is reachable: start one"
  compose version > /dev/null 2>&1 || fail 3 "Docker Compose is missing: install it"
}

# Selects the JDK image that deploy/images/base makes without a registry.
use_local_image() {
  docker image inspect kaiku-jdk > /dev/null 2>&1 || "$root/deploy/images/base"
  export SHOP_BASE=kaiku-jdk
  local_image=yes
}

use_kafka() {
  export COMPOSE_FILE=docker-compose.yml:docker-compose.kafka.yml
}

use_sites() {
  export COMPOSE_FILE=docker-compose.yml:docker-compose.sites.yml COMPOSE_PROJECT_NAME=${COMPOSE_PROJECT_NAME:-kaiku-shop-sites}
}

use_nats() {
  export COMPOSE_PROFILES=nats
  if [[ -n ${local_image:-} ]]; then
    docker image inspect kaiku-python > /dev/null 2>&1 || "$root/deploy/images/base" python
    export SHOP_PYTHON=kaiku-python
  fi
}

page_url() {
  echo "http://$(compose port page 8080)/#gateway=ws://$(compose port gateway 8222)&token=$(compose exec -T gateway cat /tokens/page/token)"
}

maven() {
  mvn -B -Dmaven.repo.local="$repository" "$@"
}

compose() {
  if command -v docker-compose > /dev/null; then docker-compose "$@"; else docker compose "$@"; fi
}

# Builds the images, starts the services, and waits until they are ready.
up() {
  logged "$root/deploy/images/build" ${local_image:+--local}
  logged compose build
  logged compose up -d
  await_ready
}

await_ready() {
  local containers one_off=(keeper-keys tickets)
  [[ ${COMPOSE_FILE:-} != *sites* ]] || one_off+=(topics prices)
  mapfile -t containers < <(compose ps -a -q | grep -vxF "$(compose ps -a -q "${one_off[@]}" shipping page)")
  await "the services to be ready" are_healthy "${containers[@]}"
}

# Succeeds if all these containers are healthy, and ends the script if one has stopped.
are_healthy() {
  local states
  states=$(docker inspect -f '{{.State.Status}} {{.State.Health.Status}}' "$@") || fail 1 "the containers cannot be inspected"
  ! grep -qv '^running' <<< "$states" || fail_with_logs "a service has stopped"
  ! grep -qv ' healthy$' <<< "$states"
}

# await WHAT COMMAND…: repeats the command until it succeeds.
await() {
  local end=$((SECONDS + 240))
  until "${@:2}"; do
    ((SECONDS < end)) || fail_with_logs "timed out after 240 s while waiting for $1"
    sleep 1
  done
}

# Runs a command, and prints the end of its output only if it fails.
logged() {
  local output
  output=$("$@" 2>&1) || {
    tail -n 80 <<< "$output" >&2
    fail 1 "this command failed: $*"
  }
}

fail_with_logs() {
  compose logs --no-color --tail 30 >&2
  fail 1 "$1"
}

fail() {
  echo "${0##*/}: $2" >&2
  exit "$1"
}
