#!/usr/bin/env bash
# libraries.sh amd64|arm64|macos: builds the libraries of sources.txt, and links build/static-TARGET/libraries to them.
# They are kept in a cache that all checkouts share, under a hash of this script and that list.
set -euo pipefail
cd "$(dirname "$0")/../.."
target=${1:-}
case $target in
  # evex512 only allows the AVX-512 code that is chosen at run time.
  amd64) cpu=x86_64 system=Linux machine='-target x86_64-linux-musl -mcpu=baseline+evex512' openssl=(linux-x86_64 enable-ktls) ;;
  arm64) cpu=aarch64 system=Linux machine='-target aarch64-linux-musl' openssl=(linux-aarch64 enable-ktls) ;;
  macos) cpu=aarch64 system=Darwin machine='-target aarch64-macos.13.0' openssl=(darwin64-arm64 -DOPENSSL_NO_APPLE_CRYPTO_RANDOM) ;;
  *) echo "usage: $0 amd64|arm64|macos" >&2; exit 2 ;;
esac
zig_version=0.14.1
cache=${XDG_CACHE_HOME:-$HOME/.cache}/skiff/static
zig=$cache/zig-$zig_version/ziglang
prefix=$cache/$target-$(cat deploy/static/{libraries.sh,sources.txt} | sha256sum | cut -c1-12)

unset MAKELEVEL CPPFLAGS CXXFLAGS LDFLAGS DESTDIR
# Zig builds musl again for each other choice of -O, -s and -fPIE, so these are those of the program.
flags=(-O2 -s -w -DNDEBUG -fPIE -ffunction-sections -fdata-sections -fstack-protector-strong -fno-asynchronous-unwind-tables)
MAKEFLAGS=-j$(nproc)
export MAKEFLAGS CC=$prefix/bin/cc AR=$prefix/bin/ar RANLIB=$prefix/bin/ranlib CFLAGS=${flags[*]} PKG_CONFIG_LIBDIR=$prefix/lib/pkgconfig

fail() { echo "make static: $1" >&2; exit 1; }
alone() { flock 9 && "$@"; } 9>"$cache/lock" # for what the targets share

# ---- the compiler and the sources ----

install_compiler() {
  local tool
  for tool in cmake perl python3 xz /usr/lib/apt/apt-helper; do
    command -v $tool >/dev/null || fail "$tool is missing: run deploy/deps.sh static, on Debian or Ubuntu"
  done
  if [[ ! -d $zig ]]; then
    python3 -m venv "$cache/pip"
    "$cache/pip/bin/pip" install --quiet --disable-pip-version-check --target "${zig%/*}" "ziglang==$zig_version"
  fi
  mkdir -p "$prefix"/{bin,include,lib,licenses,share}
  for tool in "cc $machine" "c++ $machine" ar ranlib; do
    printf '#!/bin/sh\nZIG_GLOBAL_CACHE_DIR=%s exec %s/zig %s "$@"\n' "${cache@Q}/zig-cache" "${zig@Q}" "$tool" >"$prefix/bin/${tool%% *}"
  done
  chmod +x "$prefix"/bin/*
}

download() { # FILE SHA-256
  local mirror pool folder=${1:0:1}
  [[ $1 != lib* ]] || folder=${1:0:4}
  ! sha256sum --check --status <<<"$2  $cache/$1" 2>/dev/null || return 0
  # shellcheck disable=SC2016 # apt's own variable
  for mirror in ${DEBIAN_MIRRORS:-$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' | uniq)}; do
    [[ $mirror == *security* ]] && pool=pool/updates || pool=pool
    ! /usr/lib/apt/apt-helper download-file "${mirror%/}/$pool/main/$folder/${1%%_*}/$1" "$cache/$1" "SHA256:$2" &>/dev/null || return 0
  done
  fail "no Debian mirror of apt or DEBIAN_MIRRORS gave $1 with the SHA-256 $2. Put it into $cache: Debian's snapshot archive has it"
}

# ---- the libraries: each function runs in the unpacked source ----

compile() { # NAME COMPILER ARGUMENT...
  "$prefix/bin/$2" "${flags[@]}" -c "${@:3}"
  "$AR" rcs "$prefix/lib/lib$1.a" ./*.o
}

run_cmake() { # TARGET OPTION...
  cmake -B out -DCMAKE_SYSTEM_NAME=$system -DCMAKE_SYSTEM_PROCESSOR=$cpu -DCMAKE_AR="$AR" -DCMAKE_RANLIB="$RANLIB" \
    -DCMAKE_{INSTALL_PREFIX,FIND_ROOT_PATH}="$prefix" -DCMAKE_FIND_ROOT_PATH_MODE_{INCLUDE,LIBRARY,PACKAGE}=ONLY \
    -DCMAKE_INSTALL_LIBDIR=lib -DCMAKE_INSTALL_NAME_TOOL=true -DCMAKE_POLICY_VERSION_MINIMUM=3.5 -DCMAKE_LINK_DEPENDS_USE_LINKER=OFF \
    -DBUILD_{SHARED_LIBS,TESTING}=OFF "${@:2}"
  cmake --build out --target "$1"
}

# DES, RC2 and RC4 stay for old PKCS #12 files. The host's openssl.cnf is written for another OpenSSL.
build_openssl() {
  perl Configure "${openssl[@]}" --prefix="$prefix" --libdir=lib --openssldir=/etc/ssl \
    no-{shared,module,dso,engine,apps,tests,docs,makedepend,autoload-config,async,thread-pool,ui-console,filenames} \
    no-{quic,dtls,cms,cmp,ct,ts,ocsp,http,srp,srtp,psk,comp,rfc3779,gost,ec2m,sm2,sm3,sm4,ml-dsa,slh-dsa} \
    no-{aria,camellia,seed,idea,bf,cast,md4,mdc2,whirlpool,rmd160,blake2,argon2,siphash,siv,ocb}
  make install_dev
}

build_zlib() {
  compile z cc {adler32,crc32,deflate,inffast,inflate,inftrees,trees,zutil}.c
  cp zlib.h zconf.h "$prefix/include"
}

build_lz4() {
  compile lz4 cc -DXXH_NAMESPACE=LZ4_ lib/{lz4,lz4frame,lz4hc,xxhash}.c
  cp lib/lz4*.h "$prefix/include"
}

build_libzstd() {
  compile zstd cc lib/{common,compress}/*.c lib/decompress/*.[cS]
  cp lib/zstd*.h "$prefix/include"
}

build_snappy() {
  sed 's/[$]{[A-Z_0-9]*}/1/' snappy-stubs-public.h.in >snappy-stubs-public.h
  compile snappy c++ -fno-{exceptions,rtti} -DHAVE_{BUILTIN_{CTZ,EXPECT,PREFETCH},ATTRIBUTE_ALWAYS_INLINE} snappy{,-c,-sinksource}.cc
  cp snappy-c.h "$prefix/include"
}

build_protobuf-c() {
  compile protobuf-c cc protobuf-c/protobuf-c.c
  cp --parents protobuf-c/protobuf-c.h "$prefix/include"
}

build_libuv1() { run_cmake install -DLIBUV_BUILD_SHARED=OFF; }
build_jansson() { run_cmake install -DJANSSON_{BUILD_DOCS,EXAMPLES}=OFF -DJANSSON_WITHOUT_TESTS=ON; }
build_pcre2() { run_cmake install -DPCRE2_BUILD_{PCRE2GREP,TESTS}=OFF; }

build_libyaml() {
  compile yaml cc -Iinclude -DYAML_VERSION_{MAJOR=0,MINOR=2,PATCH=5,STRING='"0.2.5"'} src/{api,reader,scanner,parser}.c
  cp include/yaml.h "$prefix/include"
}

# Without HTTPS it may be used under the eCos licence, which allows static linking. Skiff does the TLS itself.
build_libmicrohttpd() {
  ./configure --host="$cpu-unknown-${system,}" --prefix="$prefix" \
    --disable-{shared,dependency-tracking,https,doc,examples,tools,curl,postprocessor,bauth,dauth,httpupgrade}
  make install
}

# For macOS, IPv6 needs a framework of Apple's SDK.
build_curl() {
  run_cmake install -DENABLE_IPV6="$([[ $target == macos ]] && echo OFF || echo ON)" \
    -DCURL_USE_OPENSSL=ON -DCURL_CA_{BUNDLE,PATH}=none -DCURL_CA_FALLBACK=ON -DCURL_DISABLE_OPENSSL_AUTO_LOAD_CONFIG=ON \
    -D{BUILD_{CURL_EXE,EXAMPLES,{LIBCURL,MISC}_DOCS},PICKY_COMPILER,CURL_{ZLIB,ZSTD,BROTLI,USE_LIB{PSL,SSH2}},USE_{NGHTTP2,LIBIDN2}}=OFF \
    -DCURL_DISABLE_{DICT,FTP,GOPHER,IMAP,IPFS,LDAP,MQTT,POP3,RTSP,SMB,SMTP,TELNET,TFTP,WEBSOCKETS}=ON \
    -DCURL_DISABLE_{ALTSVC,AWS,COOKIES,DOH,HSTS,MIME,NETRC,NTLM,SRP,{DIGEST,KERBEROS,NEGOTIATE}_AUTH}=ON
}

# When a topic is created anew, librdkafka 2.4 to 2.8 frees its old cache entry but leaves it in the tree of topic ids (their issue 4964).
repair_librdkafka() {
  local file=src/rdkafka_metadata_cache.c
  sed -i 's/} else if (old && !RD_KAFKA_UUID_IS_ZERO($/} if (old \&\& old != old_by_id \&\& !RD_KAFKA_UUID_IS_ZERO(/' $file
  grep -q '} if (old && old != old_by_id' $file || fail "repair_librdkafka does not fit this version. From 2.10 on, delete it"
}

# WITH_SASL means Cyrus SASL, for Kerberos. With the macro below, it would search for certificates itself, and ignore SSL_CERT_FILE.
build_librdkafka() {
  repair_librdkafka
  CFLAGS+=' -UWITH_STATIC_LIB_libcrypto'
  CXX=$CC CXXFLAGS=$CFLAGS run_cmake rdkafka -DRDKAFKA_BUILD_STATIC=ON -DRDKAFKA_BUILD_{EXAMPLES,TESTS}=OFF -DWITH_{SASL,PLUGINS}=OFF \
    -DWITH_{SSL,CURL,ZLIB,ZSTD,SASL_SCRAM,SASL_OAUTHBEARER}=ON
  cp out/src/librdkafka.a "$prefix/lib"
  install -D src/rdkafka.h "$prefix/include/librdkafka/rdkafka.h"
}

# ---- all of them ----

# A library's licence is copied last, and so marks it as built.
build_library() { # SHA-256 FILE LICENCE...
  local name=${2%%_*} source=$prefix/source log=$prefix/log
  [[ ! -e $prefix/licenses/$2 ]] || return 0
  echo "  LIB $name for $target"
  alone download "$2" "$1"
  rm -rf "$source"
  mkdir "$source"
  tar -xf "$cache/$2" -C "$source" --strip-components=1
  (cd "$source"; "build_$name"; cat "${@:3}" >"$prefix/licenses/$2") </dev/null &>"$log" & # before `||`, bash would ignore set -e
  wait $! || { tail -n 30 "$log" >&2; fail "$name does not build for $target: see $log"; }
  rm -rf "$source" "$log"
}

mkdir -p "$cache"
exec {lock}>"$cache/$target.lock"
flock $lock
if [[ ! -e $prefix/share/licenses.txt ]]; then
  alone install_compiler
  while read -ra fields; do build_library "${fields[@]}"; done < <(grep '^[0-9a-f]' deploy/static/sources.txt | tr -d '\r')
  cp LICENSE "$prefix/licenses/Skiff"
  cp "$zig/LICENSE" "$prefix/licenses/zig-compiler-rt"
  cp "$zig/lib/libc/musl/COPYRIGHT" "$prefix/licenses/musl"
  origin="The archives named below are used unmodified, except for one line of librdkafka. Debian's snapshot archive keeps them."
  (cd "$prefix/licenses"; echo "$origin"; tail -n +1 -- *) >"$prefix/share/licenses.txt"
fi
if [[ ! build/static-$target/libraries -ef $prefix ]]; then
  rm -rf "build/static-$target" # its objects were compiled with other headers
  mkdir -p "build/static-$target"
  ln -s "$prefix" "build/static-$target/libraries"
fi
