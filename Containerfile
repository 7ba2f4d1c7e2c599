# podman build -t tidelock .
# A server that reads /etc/tidelock/tidelockd.conf, and the command line. examples/kubernetes uses it.
# For Debian 13, add --build-arg DEBIAN=trixie.
ARG DEBIAN=bookworm
FROM docker.io/library/debian:${DEBIAN}-slim AS build
COPY . /source
RUN apt-get update && cd /source && sh .ci/packages build package && sh cli/packaging/packages.sh /packages

FROM docker.io/library/debian:${DEBIAN}-slim
# The user ID is the same in every image, because volumes are owned by it.
RUN --mount=type=bind,from=build,source=/packages,target=/packages \
    groupadd --system --gid 999 tidelock && \
    useradd --system --uid 999 --gid 999 --home-dir /var/lib/tidelock --shell /usr/sbin/nologin tidelock && \
    apt-get update && \
    apt-get install -y --no-install-recommends systemd-standalone-sysusers \
        /packages/tidelock_*.deb /packages/tidelock-server_*.deb && \
    rm -rf /var/lib/apt/lists/* && \
    install -d -o 999 -g 999 -m 700 /var/lib/tidelock

USER 999:999
VOLUME /var/lib/tidelock
EXPOSE 7400 7401 7402
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/tidelockd"]
CMD ["--config", "/etc/tidelock/tidelockd.conf"]
