# The image of `make image PGO=off`. Another --platform is cross-compiled, so it needs no emulator.
ARG BASE=debian:12-slim
FROM --platform=${BUILDPLATFORM:-linux} ${BASE} AS build
WORKDIR /skiff
COPY deploy/deps.sh deploy/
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
LABEL org.opencontainers.image.title=Skiff
USER 1000
WORKDIR /home/appuser
ENV PATH=/usr/bin:/bin
EXPOSE 9092
VOLUME /var/lib/kafka/data
CMD ["/etc/kafka/docker/run"]
