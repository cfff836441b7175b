# Sourced by the setup of a binding for Node.js.
. "$(dirname "${BASH_SOURCE[0]}")/setup.sh"

# Installs the versions that package-lock.json pins, and compiles the package's addon. Its own install script is not run: that would
# download a binary or compile librdkafka. Without optimization the compiler is done sooner.
install_addon() { # PACKAGE
  local package=$out/node_modules/$1 node_prefix wanted
  need node npm g++ make
  node_prefix=$(node -p 'path.resolve(process.execPath, "../..")')
  [[ -f $node_prefix/include/node/node.h ]] || { echo "the headers of Node.js are not installed"; exit 77; }
  wanted=$(cat "$here/package-lock.json"; node --version; echo "$wheel_library")
  [[ -f $out/installed && $(<"$out/installed") == "$wanted" ]] && return

  rm -f "$out/installed"
  cp "$here/package.json" "$here/package-lock.json" "$out"
  npm ci --prefix "$out" --ignore-scripts --no-audit --no-fund >&2 || { echo "npm could not install the packages"; exit 77; }

  local sources=$package/deps/librdkafka
  # The wheel lacks librdkafka's C++ wrapper. As one unit it compiles in seconds.
  touch "$sources/config.h" # made by librdkafka's configure; the wrapper includes it, and needs nothing of it
  printf '#include "%s"\n' "$sources"/src-cpp/*.cpp |
    g++ -x c++ - -shared -fPIC -o "$lib/librdkafka++.so" -L"$lib" -lrdkafka -Wl,-rpath,"$lib"
  BUILD_LIBRDKAFKA=0 CXXFLAGS="-O0 -w -iquote $sources/src -iquote $sources/src-cpp" LDFLAGS="-L$lib -Wl,-rpath,$lib" \
    npm exec --prefix "$out" --offline --call "node-gyp rebuild --directory='$package' --nodedir='$node_prefix'" >&2
  echo "$wanted" >"$out/installed"
}
