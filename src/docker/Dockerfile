# nginx with the module and queuectl. See docs/install/docker.md.
#
#     docker build -f src/docker/Dockerfile -t ngx_queues .

# Debian 12 or 13
ARG BASE=debian:trixie-slim

FROM $BASE AS build

WORKDIR /source

# before the sources, so that this layer survives a change to them
COPY src/tools/install src/tools/
RUN src/tools/install build cli deb

COPY . .
RUN DEB_BUILD_OPTIONS=noautodbgsym make deb

FROM $BASE AS broker

COPY --from=build /source/build/deb/*.deb /tmp/

RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
       nginx ca-certificates curl /tmp/*.deb \
    && rm -rf /tmp/*.deb /var/lib/apt/lists/* \
    && install -d -o www-data -g www-data -m 700 /var/lib/ngx_queues \
       /var/lib/nginx/queues /var/lib/nginx/spool

COPY --chmod=644 src/docker/nginx.conf /etc/nginx/nginx.conf
COPY --chmod=755 src/docker/entrypoint /usr/local/bin/queues-entrypoint
COPY --chmod=644 src/docker/entrypoint_*.sh /usr/local/lib/

ENV QUEUES_URL=http://127.0.0.1:8080 QUEUES_PROJECT=acme/shop

# www-data, as a number so that Kubernetes can verify runAsNonRoot
USER 33:33

EXPOSE 8080 9324
STOPSIGNAL SIGQUIT

HEALTHCHECK --interval=10s --timeout=6s --start-period=10s \
    CMD ["curl", "-fsS", "--noproxy", "*", "http://127.0.0.1:8080/healthz"]

ENTRYPOINT ["queues-entrypoint"]
CMD ["nginx", "-g", "daemon off;"]

# A terminal for the commands of the README and the guides: Compose's "shell".

FROM python:3.15-slim-trixie AS shell

COPY --from=build /source/build/deb/queuectl_*.deb /tmp/

RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
       ca-certificates curl jq openssl /tmp/*.deb \
    && rm -rf /tmp/*.deb /var/lib/apt/lists/* \
    && install -d -o www-data -g www-data /guides \
    && ln -s /var/lib/ngx_queues /guides/run

COPY --chown=33:33 docs /guides/docs
COPY --chown=33:33 src/clients/python /guides/src/clients/python
COPY --chown=33:33 src/tools/env.sh /guides/src/tools/env.sh

USER 33:33
WORKDIR /guides
ENV HOME=/guides QUEUES_URL=http://127.0.0.1:8080 QUEUES_PROJECT=acme/shop

STOPSIGNAL SIGHUP

# run/ is a volume, so the image itself cannot have run/env.
ENTRYPOINT ["sh", "-ec", "cp /guides/src/tools/env.sh /guides/run/env; exec \"$@\"", "sh"]
CMD ["bash"]

# Compose's Redis. The repair is in its entrypoint because Docker starts no other
# service first when it restarts a container after a crash or a reboot.

FROM redis:8 AS redis

COPY --chmod=755 src/systemd/queues-trim-aof src/docker/redis-entrypoint /usr/local/bin/

ENTRYPOINT ["redis-entrypoint"]
CMD ["redis-server"]

# The last stage is the default one.

FROM broker
