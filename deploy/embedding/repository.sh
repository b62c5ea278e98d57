# shellcheck shell=bash
# Lets a standalone project depend on the jars of this checkout without installing them. The script that sources this file
# defines $root and `fail EXIT-CODE MESSAGE`.
: "${root:?}"

# make_repository DIRECTORY: creates a local Maven repository with Kaiku's jars, and sets $repository. Everything else links
# to the user's repository, so downloads are shared and Kaiku stays out of it.
make_repository() {
  local shared=$HOME/.m2/repository entry pom artifact directory kaiku_version
  repository=$1
  kaiku_version=$(element version "$root/pom.xml")
  mkdir -p "$repository/io/kaiku" "$shared"/{com,io,org}
  for entry in "$shared"/* "$shared"/io/*; do
    [[ -e $repository/${entry#"$shared/"} || ! -e $entry ]] || ln -s "$entry" "$repository/${entry#"$shared/"}"
  done
  for pom in "$root"/pom.xml "$root"/*/pom.xml "$root"/{actors,gossipsub,streams-api}/*/pom.xml; do
    [[ $pom != "$root/deploy/pom.xml" ]] || continue
    artifact=$(element artifactId "$pom")
    directory=$repository/io/kaiku/$artifact/$kaiku_version
    mkdir -p "$directory"
    cp "$pom" "$directory/$artifact-$kaiku_version.pom"
    [[ $(element packaging "$pom") == pom ]] \
      || cp "$(dirname "$pom")/target/$artifact-$kaiku_version.jar" "$directory" 2> /dev/null \
      || fail 3 "$artifact has not been built: run 'mvn verify' or 'mvn package -DskipTests' first"
  done
}

# element NAME POM: prints the text of the first such element outside <parent>.
element() {
  sed -n "/<parent>/,/<\/parent>/d; /<$1>/{s|.*<$1>\([^<]*\)<.*|\1|p;q;}" "$2"
}
