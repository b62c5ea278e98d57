# shellcheck shell=bash
# Lays the results of a Maven build out as a Maven repository, without `mvn install`. The script that sources this file defines
# $root and `fail EXIT-CODE MESSAGE`.
: "${root:?}"

# copy_libraries CHECKOUT REPOSITORY [CLASSIFIER…]: copies the BOM, and the pom and the jars of each module that it lists.
copy_libraries() {
  local version published pom target artifact directory suffix
  version=$("$1/deploy/dist/version")
  published=" kaiku-bom $(kaiku_dependencies "$1/actors/bom/pom.xml" | tr '\n' ' ')"
  for pom in "$1"/{*,{actors,gossipsub,streams-api}/*}/pom.xml; do
    artifact=$(element artifactId "$pom")
    [[ $published == *" $artifact "* ]] || continue
    target=${pom%/*}/target directory=$2/io/kaiku/$artifact/$version
    mkdir -p "$directory"
    copy_built "$target/published.pom" "$directory/$artifact-$version.pom"
    [[ $(element packaging "$pom") != pom ]] || continue
    for suffix in '' "${@:3}"; do
      copy_built "$target/$artifact-$version${suffix:+-$suffix}.jar" "$directory"
    done
  done
}

copy_built() {
  [[ -f $1 ]] || fail 3 "$1 has not been built: run 'mvn verify' or 'mvn package -DskipTests' first"
  cp "$1" "$2"
}

# Prints the artifact IDs of the dependencies of a pom on Kaiku's modules, managed ones included.
kaiku_dependencies() {
  sed -n '/<dependencies>/,/<\/dependencies>/s|.*<artifactId>\(kaiku[^<]*\)<.*|\1|p' "$1"
}

# element NAME POM: prints the text of the first such element outside <parent>.
element() {
  sed -n "/<parent>/,/<\/parent>/d; /<$1>/{s|.*<$1>\([^<]*\)<.*|\1|p;q;}" "$2"
}

# write_checksums FILE…: writes the checksum files that Maven and Gradle look for.
write_checksums() {
  local file algorithm
  for file; do
    for algorithm in md5 sha1 sha256; do
      "${algorithm}sum" < "$file" | cut -d' ' -f1 | tr -d '\n' > "$file.$algorithm"
    done
  done
}

# empty_repository DIRECTORY: creates a local Maven repository without Kaiku, and sets $repository. Everything else links to the
# user's repository, so downloads are shared and Kaiku stays out of it.
empty_repository() {
  local shared=$HOME/.m2/repository entry
  repository=$1
  mkdir -p "$repository/io/kaiku" "$shared"/{com,io,org}
  for entry in "$shared"/* "$shared"/io/*; do
    [[ -e $repository/${entry#"$shared/"} || ! -e $entry ]] || ln -s "$entry" "$repository/${entry#"$shared/"}"
  done
}

# make_repository DIRECTORY: does the same, and adds the jars of the last build of this checkout.
make_repository() {
  empty_repository "$1"
  copy_libraries "$root" "$1"
}
