# The image that `make image` makes, for those who have a container engine. It builds Cairn, too:
#
#   docker build -t cairn -f deploy/Dockerfile .
FROM debian:12-slim AS build
WORKDIR /cairn
COPY tools/install.sh tools/backports_source.sh tools/packages.txt tools/
RUN tools/install.sh build
COPY . .
RUN tools/build.sh release cairn && mv "$(tools/package_deb.sh)" /cairn.deb

FROM debian:12-slim
COPY --from=build /cairn.deb /cairn.deb
RUN apt-get update \
    && apt-get install -y --no-install-recommends /cairn.deb ca-certificates curl $(dpkg-deb -f /cairn.deb Recommends | tr -d ,) \
    && rm -rf /cairn.deb /var/lib/apt/lists/* \
    && install -m 1777 -d /data
COPY deploy/image/entrypoint /usr/local/bin/cairn-entrypoint
COPY deploy/image/healthcheck /usr/local/bin/cairn-healthcheck
COPY deploy/image/mc /usr/local/bin/mc
EXPOSE 9000 9001
VOLUME /data
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s --retries=3 CMD ["cairn-healthcheck"]
ENTRYPOINT ["cairn-entrypoint"]
CMD ["server", "/data"]
