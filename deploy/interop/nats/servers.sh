# shellcheck shell=bash
# Starts nats-server and Kaiku's gateways for the scripts of this directory, which source it here and set $work.

root=$(cd ../../.. && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/kaiku
kaiku=${KAIKU:-$root/deploy/kaiku}
short_lived=-XX:TieredStopAtLevel=1
work=''

# compare COMMAND…: runs it with the URL of each server.
compare() {
  [[ -n ${reference:-} ]] || start_both
  "$@" "$reference" > "$work/expected" || fail 1 "$* fails against nats-server"
  "$@" "$url" > "$work/actual" || fail 1 "$* fails against Kaiku after: $(tail -n 3 "$work/actual" "$work/both.log")"
  [[ -s $work/expected ]] || fail 1 "$* prints nothing"
  diff "$work/expected" "$work/actual" >&2 || fail 1 "nats-server (<) and Kaiku (>) differ"
}

# Sets $reference and $url.
start_both() {
  rm -rf "$work/both"
  start_reference
  start_node both --keeper --data-dir "$work/both"
}

# Also sets $second_url, which is a gateway without a keeper.
start_three() {
  local first
  start_both
  first=$url
  start_node second --seed "$(field both ready '.addresses[0]')"
  # shellcheck disable=SC2034 # the scripts use it
  second_url=$url url=$first
}

# Starts nats-server, and sets $reference. $port and $sync replace its defaults.
start_reference() {
  rm -rf "$work/jetstream" "$work/reference.log"
  echo "listen: \"127.0.0.1:${port:--1}\", jetstream { store_dir: \"$work\", sync_interval: ${sync:-always} }" > "$work/nats.conf"
  "$(nats_server)" --config "$work/nats.conf" > "$work/reference.log" 2>&1 &
  reference=nats://$(await_line "$work/reference.log" 'Listening for client' | awk '{ print $NF }')
}

nats_server() {
  go_tool nats-server github.com/nats-io/nats-server/v2 v2.15.3
}

nats_command() {
  go_tool nats github.com/nats-io/natscli/nats v0.5.0
}

# python_with REQUIREMENTS: installs them unless the cache has them, and prints the interpreter.
python_with() {
  local venv
  venv=$cache/nats-py-$(cksum < "$1" | cut -d' ' -f1)
  if [[ ! -f $venv/installed ]]; then
    python3 -m venv "$venv" && "$venv/bin/pip" install --quiet --disable-pip-version-check -r "$1" >&2 || return
    touch "$venv/installed"
  fi
  echo "$venv/bin/python"
}

# start_node NAME OPTION…: starts a node with a gateway, and sets $url and $!.
start_node() {
  rm -f "$work/$1.log"
  KAIKU_JAVA_OPTS="${java_options-$short_lived} -Dkaiku.durable.topic.delay-leases=off" \
    "$kaiku" node --open --json --listen 127.0.0.1:0 --nats "${port:-0}" "${@:2}" > "$work/$1.log" 2>&1 &
  url=$(field "$1" nats .url)
}

# field NAME EVENT FILTER: prints a field of a node's first event of a kind.
field() {
  await_line "$work/$1.log" "\"event\":\"$2\"" | jq -r "$3"
}

# await_line FILE TEXT: prints the first line with the text.
await_line() {
  local end=$((SECONDS + 120))
  until grep -sFm 1 "$2" "$1"; do
    if ((SECONDS >= end)) || grep -sqE '"event":"error"|^panic:' "$1"; then fail 1 "no line has '$2' in: $(cat "$1")"; fi
    sleep 0.1
  done
}

# go_tool PROGRAM PACKAGE VERSION: builds it unless the cache has it, and prints its file.
go_tool() {
  [[ -x $cache/$1-$3/$1 ]] || GOBIN=$cache/$1-$3 go install "$2@$3" >&2
  echo "$cache/$1-$3/$1"
}

stop_all() {
  reference=''
  # shellcheck disable=SC2046 # one word for each process
  { kill -KILL $(jobs -p) && wait; } 2> /dev/null || true
}

fail() {
  echo "${0##*/}: $2" >&2
  exit "$1"
}
