#!/usr/bin/env bash
# `make image`: an archive for `docker load` and `podman load`, made of this machine's files, or of the sysroot's. It has two layers:
#   base    bash, busybox and the C library, because test libraries start Kafka's images through shell scripts
#   skiff   the program, its other libraries, and the folder root/ beside this script
. deploy/package/stage.sh
. deploy/container/libraries.sh
. deploy/container/records.sh
command -v busybox >/dev/null || fail "busybox is missing: install the package of that name"
source_url=${SOURCE_URL:-}
[[ $source_url =~ ^(https?://[[:alnum:]._~:/%+-]+)?$ ]] || fail "SOURCE_URL is not a web address without a login or a query"
base=$stage/base top=$stage/top writable=$stage/writable image=$stage/image

make_base() {
  local name
  for name in bash busybox; do add_program "$base" "$(find_program "$name")"; done
  ln -s usr/bin "$base/bin"
  ln -s bash "$base/usr/bin/sh"
  for name in $(busybox --list); do [[ -e $base/bin/$name || $name == nc ]] || ln -s busybox "$base/bin/$name"; done
  mkdir -p "$base"/{etc,dev,proc,sys}
  mkdir -m 1777 "$base/tmp"
  printf '%s\n' root:x:0:0::/:/bin/sh appuser:x:1000:1000::/home/appuser:/bin/sh >"$base/etc/passwd"
  printf '%s\n' root:x:0: appuser:x:1000: >"$base/etc/group"
  echo 'hosts: files dns' >"$base/etc/nsswitch.conf"
  pack -C "$base" -cf "$image/base.tar" .
}

add_programs() {
  local name
  add_program "$top" "$stage/skiff"
  if [[ $(find_program tini) ]]; then add_program "$top" "$(find_program tini)"; else lacks tini "has no init process"; fi
  # Whole, these two would take 4 MB for a few functions: snappy brings the C++ library.
  relink libsnappy.so.1 "$(exports_of libsnappy.so.1 | grep ^snappy_)" libsnappy.a libstdc++.a
  # These are loaded on first use; the C library loads libgcc_s to end a thread.
  for name in lib{microhttpd.so.12,snappy.so.1,jansson.so.4,rdkafka.so.1,ssl.so.3,pcre2-8.so.0,curl.so.4,gssapi_krb5.so.2,yaml-0.so.2,gcc_s.so.1}; do
    add_library "$top" "$name"
  done
  add_plugin ossl-modules/legacy.so "cannot read PKCS12 files of Java 8"
  add_plugin sasl2/libgssapiv2.so "has console tools without Kerberos"
  name=$(find "$top" -name 'libunistring.so.*' -printf %f)
  [[ -z $name ]] || relink "$name" "$(comm -12 <(exports_of "$name") <(imports_below "$top"))" libunistring.a
  install -D -m 644 {,"$top"}/etc/ssl/certs/ca-certificates.crt || fail "the package ca-certificates is missing: install it"
  mkdir -p "$top/usr/lib/ssl" && ln -s /etc/ssl/certs/ca-certificates.crt "$top/usr/lib/ssl/cert.pem"
  add_package_records "$top" /usr/share/ca-certificates/mozilla
  install -D -m 644 LICENSE "$top/usr/share/doc/skiff/LICENSE"
}

# Apache's image has the tools in /opt/kafka/bin, Bitnami's in /opt/bitnami/kafka/bin, Confluent's on the PATH.
add_scripts() {
  local name
  deploy/package/tree.sh /dev/null "$writable/opt/kafka"
  ln -sf /usr/bin/skiff "$writable/opt/kafka/bin/skiff"
  find "$writable/opt/kafka/bin" -lname skiff -exec cp -P -t "$top/usr/bin" {} +
  cp -r deploy/container/root/{opt,usr} "$top"
  cp -r deploy/container/root/etc "$writable"
  # The scripts are outside /etc/kafka, because files for Confluent's image mount that whole folder.
  mv "$writable/etc/kafka/docker" "$writable/opt/skiff"
  ln -s /opt/skiff "$writable/etc/kafka/docker"
  for name in {"$top/usr","$writable/opt/kafka"}/bin/kafka-{topics,configs,reassign-partitions}{,.sh}; do
    ln -sf /opt/skiff/with-zookeeper "$name"
  done
  for name in dub ub; do ln -s cub "$top/usr/bin/$name"; done
  ln -s ../kafka "$top/opt/bitnami/kafka"
  ln -s entrypoint.sh "$top/opt/bitnami/scripts/kafka/setup.sh"
  ln -s /opt/skiff/run "$top/opt/bitnami/scripts/kafka/run.sh"
  ln -s opt/bitnami/scripts/kafka/{entrypoint,run}.sh "$top"
  ln -s /opt/skiff/run "$top/usr/bin/start-kafka.sh" # the command of wurstmeister's image
  mkdir -p "$top"/{etc,home,mnt,var/lib} "$writable"/{etc/kafka/secrets,home/appuser,mnt/shared/config}
  ln -s /opt "$writable/home/appuser" # for ./opt/kafka/bin/…: Apache's image starts in /
}

make_top() {
  add_programs
  add_scripts
  pack -C "$top" --mode=u=rwX,go=rX -cf "$image/skiff.tar" .
  # Test libraries also edit the scripts in /etc/confluent. Group 0 is for platforms that choose a user id themselves.
  pack -C "$writable" --owner=1000 --mode=ug=rwX,o=rX -rf "$image/skiff.tar" \
    ./{etc/kafka,etc/confluent,home/appuser,mnt/shared,opt/{kafka,skiff}}
  # A new volume gets the permissions of the folder that it covers, and the container may have any user.
  mkdir -p "$writable"/{var/lib/{kafka/data,skiff-spare},bitnami/kafka/data,mnt/handover,tmp/{kraft-combined,kafka}-logs}
  pack -C "$writable" --mode=a=rwx,+t --no-recursion -rf "$image/skiff.tar" ./tmp
  pack -C "$writable" --owner=1000 --mode=a=rwx -rf "$image/skiff.tar" \
    ./{var/lib/{kafka,skiff-spare},bitnami,mnt/handover,tmp/{kraft-combined,kafka}-logs}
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
    "Env": ["PATH=/usr/bin:/bin", "SKIFF_CONTAINER=1"],
    "Cmd": ["/opt/skiff/run"],
    "ExposedPorts": {"9092/tcp": {}},
    "Volumes": {"/var/lib/kafka/data": {}, "/var/lib/skiff-spare": {}},
    "Labels": {
      "org.opencontainers.image.title": "Skiff",
      "org.opencontainers.image.description": "A broker that is compatible with Apache Kafka",
      "org.opencontainers.image.licenses": "Apache-2.0",
      "org.opencontainers.image.version": "$version",
      "org.opencontainers.image.revision": "$COMMIT",
      "org.opencontainers.image.source": "$source_url"
    }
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
