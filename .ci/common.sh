# shellcheck shell=bash
# What .ci/run and .ci/full share: installation, timed steps, and the summary. They source it in the repository's root.

summary=() beside_pids=() beside_logs=()

# Lets every clone reuse the compiled dependencies of the rust peer, as Go and Maven do by default.
export CARGO_BUILD_BUILD_DIR=${CARGO_BUILD_BUILD_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/kaiku/cargo}

install_packages() {
  command -v mvn > /dev/null || {
    echo "Maven is missing: install 3.8.2 or newer, for example with your package manager." >&2
    return 1
  }
  if [[ $EUID = 0 ]] && command -v apt-get > /dev/null; then
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends \
      chromium coturn curl docker.io docker-compose e2fsprogs iproute2 iptables jq libc-l10n libfaketime \
      microsocks miniupnpd-nftables nftables postgresql prometheus python3 python3-venv shellcheck socat strace > /dev/null
  fi
}

# install_from_conda DIRECTORY PROGRAM PACKAGE…: puts packages of conda-forge on the PATH, and requires one of their programs.
install_from_conda() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/kaiku/$1
  if command -v micromamba > /dev/null; then
    [[ -x $prefix/bin/$2 ]] || micromamba create -y -q -p "$prefix" -c conda-forge --no-deps "${@:3}" || return
    PATH=$prefix/bin:$PATH
  fi
  command -v "$2" > /dev/null || {
    echo "$2 is missing: install ${*:3}, or micromamba so that this script can install that." >&2
    return 1
  }
}

# step NAME COMMAND…: runs the command and records its time. A failure ends the script. The exit code 77 means that this machine
# cannot run the command; it is a failure too, unless the script has set may_skip.
step() {
  local start=$SECONDS status=0 result=ok
  printf '\n=== %s\n' "$1"
  "${@:2}" || status=$?
  if ((status == 77)) && [[ -n ${may_skip:-} ]]; then
    status=0 result=SKIPPED
  elif ((status != 0)); then
    result=FAILED
  fi
  summary+=("$(printf '%5d s  %-8s %s' $((SECONDS - start)) "$result" "$1")")
  ((status == 0)) || exit "$status"
}

# Starts a build at the lowest priority, so that it uses only the time in which tests wait. The step that needs its result runs
# it again, which reports a failure.
in_background() {
  nice -n 19 "$@" > /dev/null 2>&1 &
}

# start_beside NICENESS FUNCTION: runs a function with steps beside those that follow, at a lower priority.
start_beside() {
  beside_logs+=("$(mktemp)")
  run_beside "$@" > "${beside_logs[-1]}" 2>&1 &
  beside_pids+=($!)
}

# Runs in a subshell, which has a summary of its own.
run_beside() {
  renice -n "$1" -p "$BASHPID" > /dev/null
  summary=() beside_pids=() beside_logs=() SECONDS=0
  trap finish EXIT
  "$2"
}

# Waits for the functions that start_beside has started, and prints their output. Fails if any of them has failed.
await_beside() {
  local pid status=0
  for pid in "${beside_pids[@]}"; do
    wait "$pid" || status=1
  done
  print_beside
  return "$status"
}

print_beside() {
  local log
  for log in "${beside_logs[@]}"; do
    cat "$log"
    rm "$log"
  done
  beside_pids=() beside_logs=()
}

# Runs Maven on the JDK that it builds with, where it needs no other process to compile.
mvn_on_build_jdk() {
  local java
  java=$(deploy/kaiku --print-java)
  JAVA_HOME=${java%/bin/java} mvn -B "$@"
}

# maven ARGUMENT…: runs Maven, and then prints the details of the tests that failed, and the test classes that took longest.
maven() {
  local start status=0
  start=$(mktemp)
  mvn_on_build_jdk "$@" || status=$?
  local reports=(. -name node_modules -prune -o -path '*/surefire-reports/TEST-*.xml' -newer "$start")
  ((status == 0)) || find "${reports[@]}" -exec awk '
    /<testcase / { test = $0 }
    /<(failure|error) / { print "\n" test; lines = 200 }
    lines-- > 0
    /<\/testcase>/ { lines = 0 }' {} +
  printf '\nSlowest test classes:\n'
  find "${reports[@]}" -exec sed -n 's/^<testsuite .* name="\([^"]*\)" time="\([0-9.]*\)".*/\2 \1/p' {} + \
    | sort -rn | awk 'NR <= 15 { printf "%7.1f s  %s\n", $1, $2 }'
  rm "$start"
  return "$status"
}

# tests TIER [OPTION…]: runs the JUnit tests with the tag "system" or "long" on the classes that `mvn verify` has compiled.
tests() {
  maven test "-Pprecompiled,interop,$1" "-Dtest.launcher=$PWD/deploy/kaiku" "${@:2}"
}

start_docker() {
  if ! docker info > /dev/null 2>&1 && [[ $EUID = 0 ]] && command -v dockerd > /dev/null; then
    dockerd > "${TMPDIR:-/tmp}/dockerd.log" 2>&1 &
    for _ in {1..60}; do
      docker info > /dev/null 2>&1 && return
      sleep 1
    done
  fi
}

with_docker() {
  docker info > /dev/null 2>&1 || {
    echo "No Docker engine runs here." >&2
    return 77
  }
  "$@"
}

finish() {
  # shellcheck disable=SC2046 # one word for each process
  kill $(jobs -p) 2> /dev/null || true
  print_beside
  printf '\n=== Summary\n'
  printf '%s\n' "${summary[@]}"
  printf '%5d s  in total\n' "$SECONDS"
}
trap finish EXIT
