#!/bin/sh
# Puts the systems that Tidelock is compared with into TIDELOCK_PEERS (default: build/peers):
# ZooKeeper from Maven Central, and etcd, which is built from its Go module. It installs nothing.
#   sh tests/bench/peers.sh [zookeeper] [etcd]      default: both; needs Java, Maven and Go
# ZOOKEEPER_VERSION and ETCD_VERSION select other releases. ETCD names an etcd binary to use instead.
set -eu
dir=${TIDELOCK_PEERS:-${TIDELOCK_BUILD:-$(dirname "$0")/../../build}/peers}
mkdir -p "$dir"
dir=$(cd "$dir" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

need() { # PROGRAM ADVICE
    command -v "$1" >/dev/null && return
    echo "peers.sh: $1 was not found: $2" >&2
    exit 1
}

# ZooKeeper's POM leaves metrics-core and snappy-java to the user. Logging is off.
fetch_zookeeper() {
    need mvn "install maven and default-jre-headless"
    {
        echo "<project><modelVersion>4.0.0</modelVersion><groupId>local</groupId>"
        echo "<artifactId>peer</artifactId><version>1</version><dependencies>"
        printf '<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>\n' \
            org.apache.zookeeper zookeeper "${ZOOKEEPER_VERSION:-3.9.7}" \
            io.dropwizard.metrics metrics-core 4.1.12.1 \
            org.xerial.snappy snappy-java 1.1.10.5
        echo "</dependencies></project>"
    } >"$work/pom.xml"
    MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -q -B -f "$work/pom.xml" \
        org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies \
        -DincludeScope=runtime -DexcludeGroupIds=ch.qos.logback -DoutputDirectory="$work/zookeeper"
    rm -rf "$dir/zookeeper"
    mv "$work/zookeeper" "$dir/zookeeper"
}

# `go install` rejects this module, because its go.mod has replace directives.
fetch_etcd() {
    if [ -n "${ETCD:-}" ]; then
        need "$ETCD" "set ETCD to the path of an etcd binary"
        cp "$(command -v "$ETCD")" "$dir/etcd"
        return
    fi
    need go "install a current Go, or set ETCD to the path of an etcd binary"
    module=go.etcd.io/etcd/server/v3
    (cd "$work" && go mod init peer && go get "$module@v${ETCD_VERSION:-3.7.5}" &&
        CGO_ENABLED=0 go build -o "$dir/etcd" $module) 2>"$work/log" || {
        tail -n 20 "$work/log" >&2
        echo "peers.sh: cannot build etcd: install a current Go, or set ETCD to an etcd binary" >&2
        exit 1
    }
}

[ $# -gt 0 ] || set -- zookeeper etcd
for peer; do
    case $peer in
    zookeeper) fetch_zookeeper ;;
    etcd) fetch_etcd ;;
    *)
        echo "peers.sh: unknown peer $peer: use zookeeper or etcd" >&2
        exit 2
        ;;
    esac
    echo "$peer is in $dir"
done
