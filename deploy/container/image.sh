#!/usr/bin/env bash
# `make image`: an archive for `docker load` and `podman load`, made of this machine's files. It has two layers:
#   base    bash, busybox and the C library, because test libraries start Kafka's images through shell scripts
#   skiff   the program, its other libraries, and the folder root/ beside this script
# CONSOLE=1 adds librdkafka, for the tools that send and read records. With OpenSSL, it makes the second layer half as large again.
# TLS=1 adds what TLS, SASL and S3 need: OpenSSL, PCRE2, libcurl and the certificates of the public authorities.
. deploy/package/stage.sh
[[ -z $SYSROOT ]] || fail "the image is made of this machine's libraries: make it on an $ARCH machine, without CROSS"
command -v busybox >/dev/null || fail "busybox is missing: install the package of that name"
base=$stage/base top=$stage/top writable=$stage/writable image=$stage/image
copied=()

add_licences() { # LAYER: those of all copied files, where dpkg knows their packages
  local package paths
  mapfile -t paths < <(realpath "${copied[@]}")
  for package in $(dpkg-query --search "${paths[@]}" "${paths[@]#/usr}" 2>/dev/null | grep -oE '^[^ :]+:' | tr -d : | sort -u); do
    [[ -e /usr/share/doc/$package/copyright ]] || continue
    install -D -m 644 {,"$1"}"/usr/share/doc/$package/copyright"
    gzip -9nf "$1/usr/share/doc/$package/copyright"
  done
}

add_with_libraries() { # LAYER FILE PATH
  local library
  install -D "$2" "$1$3"
  copied+=("$2")
  for library in $(ldd "$2" 2>/dev/null | grep -o '/[^ ]*'); do
    [[ ! -e $base$library && ! -e $1$library ]] || continue
    install -D "$library" "$1$library"
    copied+=("$library")
  done
}

make_base() {
  local name
  for name in bash busybox; do add_with_libraries "$base" "$(command -v "$name")" "/bin/$name"; done
  ln -s bash "$base/bin/sh"
  for name in $(busybox --list); do [[ -e $base/bin/$name ]] || ln -s busybox "$base/bin/$name"; done
  mkdir -p "$base"/{etc,dev,proc,sys,usr/bin}
  mkdir -m 1777 "$base/tmp"
  ln -s ../../bin/busybox "$base/usr/bin/env"
  printf '%s\n' root:x:0:0::/:/bin/sh appuser:x:1000:1000::/home/appuser:/bin/sh >"$base/etc/passwd"
  printf '%s\n' root:x:0: appuser:x:1000: >"$base/etc/group"
  echo 'hosts: files dns' >"$base/etc/nsswitch.conf"
  pack -C "$base" -cf "$image/base.tar" .
}

make_top() {
  local name library optional=()
  [[ ${CONSOLE:-} != 1 ]] || optional+=(librdkafka.so.1)
  [[ ${TLS:-} != 1 ]] || optional+=(libssl.so.3 libpcre2-8.so.0 libcurl.so.4)
  add_with_libraries "$top" "$stage/skiff" /usr/bin/skiff
  for name in libmicrohttpd.so.12 libsnappy.so.1 libjansson.so.4 "${optional[@]}"; do # loaded on first use
    library=$(/sbin/ldconfig -p | awk -v name="$name" '$1 == name && !found++ { print $NF }')
    [[ $library ]] || fail "$name is missing: 'make deps' installs it"
    add_with_libraries "$top" "$library" "$library"
  done
  if [[ ${TLS:-} == 1 ]]; then
    install -D -m 644 {,"$top"}/etc/ssl/certs/ca-certificates.crt || fail "the package ca-certificates is missing: install it"
    copied+=(/usr/share/ca-certificates/mozilla)
  fi
  add_licences "$top"
  install -D -m 644 LICENSE "$top/usr/share/doc/skiff/LICENSE"
  # Apache's image has the tools in /opt/kafka/bin, Confluent's on the PATH.
  deploy/package/tree.sh /dev/null "$writable/opt/kafka"
  ln -sf /usr/bin/skiff "$writable/opt/kafka/bin/skiff"
  find "$writable/opt/kafka/bin" -lname skiff -exec cp -P -t "$top/usr/bin" {} +
  mkdir -p "$top"/{etc,home,mnt,opt,var/lib}
  pack -C "$top" -cf "$image/skiff.tar" .
  # Test libraries also edit the scripts in /etc/confluent. Group 0 is for platforms that choose a user id themselves.
  mkdir -p "$writable"/{home/appuser,mnt/shared/config,var/lib/kafka/data}
  cp -r deploy/container/root/etc "$writable"
  pack -C "$writable" --owner=1000 --mode=ug=rwX,o=rX -rf "$image/skiff.tar" ./{etc/kafka,etc/confluent,home/appuser,mnt/shared,opt/kafka,var/lib/kafka}
}

digest() { echo "sha256:$(sha256sum <"$image/$1" | cut -d' ' -f1)"; }

mkdir "$image"
make_base
make_top
cat >"$image/config.json" <<END
{
  "architecture": "$ARCH",
  "os": "linux",
  "created": "$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)",
  "config": {
    "User": "1000",
    "WorkingDir": "/home/appuser",
    "Env": ["PATH=/usr/bin:/bin"],
    "Cmd": ["/etc/kafka/docker/run"],
    "ExposedPorts": {"9092/tcp": {}},
    "Volumes": {"/var/lib/kafka/data": {}},
    "Labels": {"org.opencontainers.image.title": "Skiff", "org.opencontainers.image.version": "$version"}
  },
  "rootfs": {"type": "layers", "diff_ids": ["$(digest base.tar)", "$(digest skiff.tar)"]}
}
END
cat >"$image/manifest.json" <<END
[{"Config": "config.json", "RepoTags": ["skiff:$RELEASE", "skiff:latest"], "Layers": ["base.tar", "skiff.tar"]}]
END
rm -f "$out"/skiff-*-"image-$ARCH.tar"
pack -C "$image" -cf "$out/skiff-$version-image-$ARCH.tar" manifest.json config.json base.tar skiff.tar
echo "$out/skiff-$version-image-$ARCH.tar"
