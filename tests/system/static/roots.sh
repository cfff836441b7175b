#!/usr/bin/env bash
# The static program in an empty root, in roots like Alpine's and CentOS 7's, and for arm64 under qemu.
. "$(dirname "${BASH_SOURCE[0]}")/../install/lib.sh"
reason=$(unshare --net true 2>&1) || skip_all "no network namespaces here: $reason"
unset TMPDIR SSL_CERT_FILE SSL_CERT_DIR
plain=localhost:9092 tls=localhost:9094

# In a network of its own, the usual ports are free and no name server answers.
exec {network}< <(exec unshare --net sh -c 'ip link set lo up && echo && exec sleep 3600')
background=($!)
read -r -u "$network"
in_network=(nsenter "--net=/proc/$!/ns/net")

tool() { timeout 60 "${in_network[@]}" "${runner[@]}" "$2" --bootstrap-server "$1" "${@:3}"; } # ADDRESS COMMAND ARGUMENT...
http() { "${in_network[@]}" curl -sS --max-time 30 --noproxy '*' "http://127.0.0.1:$1" "${@:2}"; }
fails_with() { ! "${@:2}" >"$work/failure" 2>&1 && shows "$1" cat "$work/failure"; } # REGEX COMMAND...
read_back() { diff <(records) <(tool "$1" console-consumer --topic "$2" --from-beginning --max-messages 100 "${@:3}"); } # ADDRESS TOPIC

recompresses() { # FROM TO
  tool $plain topics --create --topic "to-$2" --config "compression.type=$2" &&
    records | tool $plain console-producer --topic "to-$2" --compression-codec "$1" &&
    read_back $plain "to-$2" && diff <(records) <("${in_network[@]}" timeout 60 kcat -b 127.0.0.1 -C -t "to-$2" -e -q -X check.crcs=true)
}

serve_in() { # NAME [ARCHITECTURE]: with `runner`, which starts the program in $work/NAME
  local name=$1 pair
  mkdir -p "$work/$name"
  cp "$root/build/static-${2:-$arch}/skiff" "$work"/files/* "$work/$name"
  "${in_network[@]}" "${runner[@]}" server --config node.properties 2>"$work/$name.log" &
  background[1]=$!
  must "$name: a node starts" await 60 http 9644/ready --fail
  for pair in gzip:snappy snappy:lz4 lz4:zstd zstd:gzip; do check "$name: codecs $pair" recompresses "${pair%:*}" "${pair#*:}"; done
  check "$name: the registry takes a schema" await 30 shows '"id":1' http 8081/subjects/s/versions --json '{"schema": "\"int\""}'
  check "$name: the dashboard has its page" shows app.js http 9644/
  [[ -n ${2-} ]] || check "$name: and its data, from a second process" shows to-zstd http 9644/topics
}

trusts_through() { # NAME BUNDLE
  check "$1: an unknown certificate is refused" fails_with certificate tool $tls topics --list --command-config tls.properties
  install -D "$work/files/certificate.pem" "$work/$1$2"
  check "$1: admin tools trust $2" shows to-zstd tool $tls topics --list --command-config tls.properties
  check "$1: so do console tools" read_back $tls to-zstd --command-config tls.properties
}

stop_in() { kill "${background[1]}" && check "$1: the node stops in order" wait "${background[1]}"; }

must "make static" build_with "$root" "$(page_block docs/operate/install.md 'make static')"
for program in "$root"/build/static-{amd64,arm64}/skiff; do
  check "${program#"$root"/} is under 15 MB" test "$(stat -c %s "$program")" -lt 15000000
  check "and needs no loader or library" lacks 'INTERP|NEEDED' readelf --segments --dynamic "$program"
done
for archive in $(awk '!/^#/ { print $2 }' "$root/deploy/static/sources.txt") musl; do
  check "it has the licence of $archive" grep -qF "==> $archive <==" <("$root/build/static-$arch/skiff" --licenses)
done

mkdir "$work/files"
cd "$work/files" || exit 1
must "a certificate" openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key.pem -out certificate.pem
must "an old keystore" openssl pkcs12 -export -legacy -inkey key.pem -in certificate.pem -passout pass:secret -out node.p12
printf '%s\n' node.id=0 log.dirs=data "listeners=PLAINTEXT://$plain,SSL://$tls" group.initial.rebalance.delay.ms=0 \
  offsets.topic.num.partitions=1 ssl.keystore.{type=PKCS12,location=node.p12,password=secret} \
  admin.http.listener=127.0.0.1:9644 schema.registry.listener=127.0.0.1:8081 >node.properties
echo security.protocol=SSL >tls.properties
login='com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="key.pem" principal="kafka/a@TEST";'
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.kerberos.service.name=kafka "sasl.jaas.config=$login" >kerberos.properties
cd "$work" || exit 1

runner=(chroot "$work/empty" /skiff)
serve_in empty
sent_datagrams() { "${in_network[@]}" cat /proc/net/snmp | awk '$1 == "Udp:" && $5 ~ /^[0-9]/ { print $5 }'; }
before=$(sent_datagrams)
check "a command finds localhost" tool $plain topics --list
same "and asks no name server for it" "${before:-no count}" "$(sent_datagrams)"
same "patterns may have escapes" to-lz4 "$(tool $plain topics --list --topic 't[o\]][a\-z]\.?lz\d')"
same "also a consumer's" "record 1" "$(tool $plain console-consumer --include 'to[a\-z]lz4' --from-beginning --max-messages 1)"
for command in topics:--list console-consumer:--topic=t; do
  check "${command%:*} says that it has no Kerberos" fails_with 'has no Kerberos' \
    tool $plain "${command%:*}" "${command#*:}" --command-config kerberos.properties
done
trusts_through empty /etc/ssl/certs/ca-certificates.crt
stop_in empty
check "a node says so, too" fails_with 'has no Kerberos' "${in_network[@]}" timeout 60 "${runner[@]}" server --config node.properties \
  --override "listeners=PLAINTEXT://$plain,SASL_PLAINTEXT://$tls" --override sasl.kerberos.service.name=kafka \
  --override "listener.name.sasl_plaintext.gssapi.sasl.jaas.config=$login"

if apt-get -qq download musl busybox-static 2>/dev/null; then
  for package in *.deb; do dpkg-deb --extract "$package" musl; done
  runner=(chroot "$work/musl" busybox env /skiff)
  serve_in musl
  trusts_through musl /etc/ssl/cert.pem
  stop_in musl
else
  skip "a root with musl and BusyBox" "apt cannot fetch them"
fi

# CentOS 7's C library. strace makes the kernel refuse the calls that are newer than Linux 3.17.
if command -v strace >/dev/null && micromamba create -qy -p "$work/conda" -c conda-forge sysroot_linux-64=2.17 &>/dev/null; then
  mv conda/x86_64-conda-linux-gnu/sysroot centos7
  calls=preadv2,pwritev2,statx,close_range,faccessat2,clone3,membarrier,copy_file_range,io_uring_setup,epoll_pwait2,pidfd_open
  runner=(strace -Df --seccomp-bpf -Ao "$work/refused" -e "trace=$calls" -e "inject=$calls:error=ENOSYS" chroot "$work/centos7" /skiff)
  serve_in centos7
  trusts_through centos7 /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem
  stop_in centos7
  check "centos7: calls were refused" grep -q INJECTED "$work/refused"
else
  skip "a root of CentOS 7" "it needs strace and micromamba"
fi

if command -v qemu-aarch64 >/dev/null; then
  runner=(env -C "$work/arm64" SSL_CERT_FILE=trusted.pem qemu-aarch64 ./skiff)
  serve_in arm64 arm64
  trusts_through arm64 /trusted.pem
  stop_in arm64
else
  skip arm64 "qemu-aarch64 is missing (Debian package qemu-user)"
fi
