# The image that `make image` makes, for those who have a container engine. It builds Cairn, too:
#
#   docker build -t cairn -f deploy/Dockerfile .
FROM debian:12-slim AS build
WORKDIR /cairn
COPY tools/dev/install.sh tools/dev/debian_release.sh tools/dev/packages.txt tools/dev/
RUN tools/dev/install.sh build image
COPY . .
RUN make image

FROM scratch
COPY --from=build /cairn/build/image/rootfs/ /
EXPOSE 9000 9001
VOLUME /data
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s --retries=3 CMD ["cairn-healthcheck"]
ENTRYPOINT ["cairn-entrypoint"]
CMD ["server", "/data"]
