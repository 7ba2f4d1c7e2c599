#!/bin/sh
# Fetches the programs that the scripts in this directory run, and unpacks them into
# TIDELOCK_PROGRAMS (build/programs). It installs nothing and needs no root.
# usage: fetch.sh [PROGRAM...]    Default: curator kafka clickhouse bookkeeper suites
set -eu
cd "$(dirname "$0")/../.."
dir=${TIDELOCK_PROGRAMS:-${TIDELOCK_BUILD:-$PWD/build}/programs}

# from_maven PROGRAM GROUP:ARTIFACT:VERSION[:CLASSIFIER]...: copies the jars and their dependencies.
from_maven() {
    to=$dir/$1
    shift
    mkdir -p "$to"
    {
        echo "<project><modelVersion>4.0.0</modelVersion><groupId>local</groupId>"
        echo "<artifactId>jars</artifactId><version>1</version><dependencies>"
        printf '%s\n' "$@" org.slf4j:slf4j-api:1.7.36 org.slf4j:slf4j-simple:1.7.36 | awk -F : '{
            printf "<dependency><groupId>%s</groupId><artifactId>%s</artifactId>", $1, $2
            printf "<version>%s</version><classifier>%s</classifier></dependency>\n", $3, $4
        }'
        echo "</dependencies></project>"
    } >"$to/pom.xml"
    MAVEN_OPTS="-Xmx256m -XX:TieredStopAtLevel=1" mvn -q -B -f "$to/pom.xml" \
        org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies \
        -DincludeScope=runtime -DoutputDirectory="$to" \
        -DexcludeGroupIds=ch.qos.logback,org.apache.logging.log4j
}

# from_debian PROGRAM PACKAGE: unpacks the package and the dependencies that are not installed.
from_debian() (
    mkdir -p "$dir/$1"
    cd "$dir/$1"
    missing=$(apt-get -s install --no-install-recommends "$2" | awk '/^Inst / { print $2 }')
    # shellcheck disable=SC2086  # a list of words
    apt-get -qq download "$2" $missing
    for package in *.deb; do
        dpkg-deb -x "$package" .
        rm "$package"
    done
)

[ $# -gt 0 ] || set -- curator kafka clickhouse bookkeeper suites
for program; do
    case $program in
    clickhouse) from_debian clickhouse clickhouse-server ;;
    curator) from_maven curator org.apache.curator:curator-recipes:5.9.0 ;;
    kafka) from_maven kafka org.apache.kafka:kafka_2.13:3.9.1 ;;
    bookkeeper) from_maven bookkeeper org.apache.bookkeeper:bookkeeper-server:4.17.1 ;;
    suites)
        curator=org.apache.curator:curator zookeeper=org.apache.zookeeper:zookeeper:3.9.3
        from_maven suites $zookeeper $zookeeper:tests $curator-test:5.9.0 $curator-recipes:5.9.0 \
            $curator-recipes:5.9.0:tests $curator-framework:5.9.0:tests \
            org.junit.jupiter:junit-jupiter:5.6.2 org.junit.platform:junit-platform-launcher:1.6.2 \
            org.mockito:mockito-core:4.9.0 org.hamcrest:hamcrest:2.2 org.assertj:assertj-core:3.23.1 \
            org.awaitility:awaitility:4.1.0 org.apache.commons:commons-math:2.2 \
            org.apache.commons:commons-collections4:4.4 commons-cli:commons-cli:1.5.0 \
            com.fasterxml.jackson.dataformat:jackson-dataformat-yaml:2.15.2 junit:junit:4.13.2
        ;;
    *)
        echo "fetch.sh: unknown program $program" >&2
        exit 2
        ;;
    esac
    echo "$program is in $dir/$program"
done
