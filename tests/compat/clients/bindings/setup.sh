# Sourced by the setup of a binding of librdkafka. Its cases run in the Python of confluent-kafka (python/binding_adapter.py), and it is
# linked to the librdkafka in that wheel: Debian's is too old for the bindings, and compiling one takes minutes.
# Sets `here`, `out` (build/compat/CLIENT) and `lib`, a folder with librdkafka.so.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
built=$(cd "$here/../../../.." && pwd)/build/compat
out=$built/${here##*/}
lib=$out/lib

need() { for tool; do command -v "$tool" >/dev/null || { echo "$tool is not installed"; exit 77; }; done; }

"$here/../confluent-kafka/setup"
wheel_library=$(compgen -G "$built/confluent-kafka/lib/*/site-packages/confluent_kafka.libs/librdkafka-*") ||
  { echo "confluent-kafka has brought no librdkafka"; exit 77; }
mkdir -p "$lib"
ln -sf "$wheel_library" "$lib/librdkafka.so"
ln -sf "$wheel_library" "$lib/" # the name by which a linked program asks for it
