# shellcheck shell=bash disable=SC2154 # run sets the variables
# The cases of `run --release`. Each runs in a directory of its own, in a subshell without `set -e`.

# Follows the README and "Getting started" in a clone. The jars that it installs must equal those of the release.
check_clone() {
  local jar released
  empty_repository "$PWD/repository"
  export MAVEN_OPTS="-Dmaven.repo.local=$repository ${MAVEN_OPTS:-}"
  export JAVA_HOME=${java%/bin/java} # as for the release, because a manifest names the JDK that Maven ran on
  logged git clone -q "file://$root" kaiku \
    && follow README.md './deploy/kaiku demo' --seconds 3 \
    && follow deploy/docs/guide/getting-started.md 'mvn install -DskipTests' -B \
    && release='' work=$PWD copy plain plain && (cd plain && logged package_hosts && run_plain) || return
  for jar in "$repository"/io/kaiku/*/*/*.jar; do
    released=$release/${jar#"$repository/"}
    cmp -s "$jar" "$released" \
      || report "${jar##*/} differs from the release, which has another commit or JDK, or is not reproducible" || return
  done
}

# follow PAGE COMMAND ARGUMENT...: runs a command that the page gives, in the clone.
follow() {
  local words
  grep -q "^$2\\( *#.*\\)\\?\$" "kaiku/$1" || report "$1 no longer gives the command '$2'" || return
  read -ra words <<< "$2"
  logged env -C kaiku timeout -k 10 1800 "${words[@]}" "${@:3}"
}

check_contents() {
  local directory
  for directory in "$release"/io/kaiku/*/"$kaiku_version"; do
    check_artifact "$directory" || return
  done
  check_downloads && tar -xzf "$dist.tar.gz" --strip-components=1 && check_sbom && check_licences && check_no_local_paths
}

# Applies the rules of Maven Central, except for the signatures and the project's address.
check_artifact() {
  local artifact name pom file element suffixes=(.pom)
  artifact=$(basename "${1%/*}")
  name=$artifact-$kaiku_version pom=$1/$name.pom
  if [[ $(element packaging "$pom") != pom ]]; then
    suffixes+=(.jar -sources.jar -javadoc.jar)
    [[ $(unzip -Z1 "$1/$name.jar") == *.class* ]] || report "$name.jar has no classes" || return
  fi

  mkdir "$name"
  for file in "${suffixes[@]}"; do ln -s "$1/$name$file" "$name"; done
  write_checksums "$name"/*
  diff -rq "$name" "$1" >&2 || report "$artifact has a missing or an unexpected file, or a wrong checksum" || return

  for element in name description licenses developers scm; do
    grep -q "^  <${element}[ >]" "$pom" || report "$name.pom has no <$element>" || return
  done
  ! grep -E '\$\{|<(parent|build|repositories|pluginRepositories)>|<scope>test<|test-jar' "$pom" >&2 \
    || report "$name.pom depends on Kaiku's build" || return
  for file in $(kaiku_dependencies "$pom"); do
    [[ -d $release/io/kaiku/$file/$kaiku_version ]] || report "$name.pom names $file, which is not released" || return
  done
}

# Maven Central limits the bytes that a project uploads in a month, so the large files must stay outside the repository.
check_downloads() {
  (($(du -sm "$release/io" | cut -f1) < 80)) || report "the Maven repository has 80 MB or more" || return
  mkdir downloads
  ln -s "$dist"*.tar.gz "$dist-cyclonedx.json" downloads
  write_checksums downloads/*
  diff -rq downloads "$release/downloads" >&2 || report "downloads/ has a missing or an unexpected file, or a wrong checksum"
}

# A library needs a licence text in its jar or in licences/, unless it has Kaiku's licence or one that requires no notice.
check_licences() {
  local libraries name
  libraries=$(jq -er '.components[] | select(.licenses | tostring | test("Apache|MIT-0") | not) | .name' sbom.cdx.json) \
    || report "jq cannot read the SBOM" || return
  for name in $libraries; do
    [[ $(unzip -Z1 lib/"$name"-[0-9]*.jar) == *META-INF/LICENSE* ]] || compgen -G "licences/${name%%-*}-*" > /dev/null \
      || grep -Fq "$name" licences/*.txt || report "the tarball lacks the licence of $name" || return
  done
}

check_sbom() {
  local jar
  cmp -s sbom.cdx.json "$dist-cyclonedx.json" || report "the tarball has another SBOM than the repository" || return
  for jar in lib/*.jar; do
    grep -Fq "$(sha256sum < "$jar" | cut -d' ' -f1)" sbom.cdx.json || report "the SBOM lacks the hash of $jar" || return
  done
}

# Looks for the build directory, the local repository, the JDK and a mirror in the text of everything that Kaiku has built.
check_no_local_paths() {
  local file
  for file in "$release"/io/kaiku/*/*/*.{jar,pom} "$dist-cyclonedx.json" lib/kaiku-*.jar; do
    case $file in *.jar) unzip -p "$file" ;; *) cat "$file" ;; esac > content || report "$file is unreadable" || return
    ! grep -aFo -m1 -e /kaiku-release. -e "$HOME/.m2" -e "${java%/bin/java}" -e repository_url= content >&2 \
      || report "$file names a path or a repository of the build machine" || return
  done
}

check_tarball() {
  local kaiku=kaiku-$kaiku_version/bin/kaiku subscriber address
  # -Xshare makes the launcher skip the creation of an AOT cache, which the image and the clone cover.
  export KAIKU_JAVA_OPTS='-Xshare:auto -XX:TieredStopAtLevel=1'
  logged tar -xzf "$dist.tar.gz" && logged "$kaiku" --version && printed "$kaiku_version" || return
  logged ls "kaiku-$kaiku_version"/{README.md,deploy/docs/guide/getting-started.md} || return
  timeout -k 10 240 "$kaiku" sub orders --count 1 --json --listen /ip4/127.0.0.1/tcp/0 > sub.log 2>&1 < /dev/null &
  subscriber=$!
  trap 'jobs -pr | xargs -r kill' EXIT
  until address=$(grep -sEom1 '/ip4/127\.0\.0\.1/tcp/[0-9]+/p2p/\w+' sub.log); do
    kill -0 "$subscriber" 2> /dev/null || report "the subscriber did not start" || return
    sleep 0.2
  done
  logged "$kaiku" pub orders 'order 42' --wait 120 --seed "$address" || return
  wait "$subscriber" || report "the subscriber failed" || return
  grep -Fq '"data":"order 42"' sub.log || report "the subscriber did not receive the event"
}

# Runs the image's default command, and publishes to it from a second container. The two share a network without a route out.
check_image() {
  local docker=${DOCKER:-docker} image=kaiku:$kaiku_version node ticket end=$((SECONDS + 240))
  logged "$docker" load -i "$dist-image.tar.gz" && printed "Loaded image: $image" || return
  node=$("$docker" run -d --network none -e KAIKU_TOPIC=orders -e KAIKU_PRINT_EVENTS=true "$image") || report "the node did not start" || return
  # shellcheck disable=SC2064 # the variables are local
  trap "'$docker' rm -fv $node > /dev/null" EXIT
  ticket=$("$docker" exec "$node" kaiku ticket --seed 127.0.0.1:4001 2> run.log) || report "the node has issued no ticket" || return
  KAIKU_TICKET=$ticket logged "$docker" run --rm --network "container:$node" -e KAIKU_TICKET "$image" pub orders 'order 42' --wait 120 || return
  until "$docker" logs "$node" > run.log 2>&1 && grep -Fq 'order 42' run.log; do
    ((SECONDS < end)) || report "the node did not receive the event" || return
    sleep 0.2
  done
}

# Runs a command with its output in run.log.
logged() {
  "$@" > run.log 2>&1 < /dev/null || report "this command failed: $*"
}
