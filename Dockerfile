# The image of `make image PGO=off`. Another --platform is cross-compiled, so it needs no emulator.
ARG BASE=debian:12-slim
FROM --platform=${BUILDPLATFORM:-linux} ${BASE} AS build
WORKDIR /skiff
COPY deploy/deps.sh deploy/compiler.sh deploy/
RUN deploy/deps.sh image

ARG TARGETARCH
COPY deploy/package/sysroot.sh deploy/package/
RUN if [ -n "$TARGETARCH" ] && [ "$TARGETARCH" != "$(dpkg --print-architecture)" ]; then \
      deploy/package/sysroot.sh "$TARGETARCH" && \
      apt-get update && apt-get install -y --no-install-recommends "crossbuild-essential-$TARGETARCH"; \
    fi

COPY . .
RUN make image PGO=off CROSS="$([ ! -d "build/sysroot-$TARGETARCH" ] || echo "$TARGETARCH")" && \
    tar -xf build/dist/skiff-*-image-*.tar && \
    mkdir /image && tar -C /image -xf base.tar && tar -C /image -xf skiff.tar

FROM scratch
COPY --from=build /image /
# The build context has no history, so these come from --build-arg.
ARG VERSION
ARG COMMIT
ARG SOURCE_URL
LABEL org.opencontainers.image.title=Skiff \
      org.opencontainers.image.description="A broker that is compatible with Apache Kafka" \
      org.opencontainers.image.licenses=Apache-2.0 \
      org.opencontainers.image.version=$VERSION \
      org.opencontainers.image.revision=$COMMIT \
      org.opencontainers.image.source=$SOURCE_URL
USER 1000
WORKDIR /home/appuser
ENV PATH=/usr/bin:/bin SKIFF_CONTAINER=1
EXPOSE 9092
VOLUME /var/lib/kafka/data /var/lib/skiff-spare
CMD ["/opt/skiff/run"]
