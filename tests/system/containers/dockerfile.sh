#!/usr/bin/env bash
# computes
# The manual's first three commands, and `docker build` for the other architecture, whose program then runs under qemu.
other=arm64 qemu=qemu-aarch64
[[ $(uname -m) != aarch64 ]] || other=amd64 qemu=qemu-x86_64
download() {
  for tool in debootstrap "$qemu"; do command -v "$tool" >/dev/null || { echo "$tool is not installed" && return 1; }; done
  . "$here/debian_base.sh"
  make_debian_base "$parts/debian" "$other" >"$parts/debian.log" 2>&1 || { echo "no base image: see $parts/debian.log" && false; }
}
. "$(dirname "$0")/engine.sh"
export DOCKER_BUILDKIT=1

config_of() {
  docker inspect -f '{{with .Config}}{{.User}} {{.WorkingDir}} {{.Env}} {{.Cmd}} {{.ExposedPorts}} {{.Volumes}}{{end}}' "$1" &&
    docker inspect -f '{{range $name, $text := .Config.Labels}}{{println $name $text}}{{end}}' "$1" | sed -E 's/(version|revision) .*/\1/'
}
modes_of() { docker run --rm "$1" stat -c '%n %a %u:%g' /tmp /bitnami/kafka /var/lib/kafka/data /etc/confluent/docker/ensure; }
check_size_of() { docker save -o image.tar "$1:latest" && check_image_size image.tar; }

docker tag skiff of-make && docker rmi skiff >/dev/null
must "a base image" docker import - debian:12-slim < <(tar -C "$parts/debian" -c .)
must "the manual's three commands give a record" shows '^hello$' \
  env -C "$root" bash -ec "$(page_block docs/operate/containers.md 'docker build')"
same "the image is set up like that of make" "$(config_of of-make && modes_of of-make)" "$(config_of skiff && modes_of skiff)"
check_size_of skiff

# install/arm64.sh has the optimized cross build, which takes longer.
must "a base image that turns optimization off" docker build -t unoptimized - <<<$'FROM debian:12-slim\nENV CFLAGS="-O0 -U_FORTIFY_SOURCE"'
must "docker build for $other" docker build --platform "linux/$other" --build-arg BASE=unoptimized -t other "$root"
same "gives an image for $other" "$other" "$(docker inspect -f '{{.Architecture}}' other)"
mkdir other && docker export "$(docker create other)" | tar -C other -x
emulated=("$qemu" -L "$work/other")
check "its shell runs" "${emulated[@]}" other/bin/bash -c true
start_node "${emulated[@]}" "$work/other/bin/skiff"
check "its console producer sends to its node" "${emulated[@]}" other/bin/skiff console-producer --bootstrap-server "$address" \
  --topic kept --compression-codec snappy < <(records)
check "which has the records" has_records "$address"
stop_node
