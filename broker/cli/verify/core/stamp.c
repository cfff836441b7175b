#include "broker/cli/verify/core/stamp.h"

#include "common/big_endian.h"
#include "common/crc32c.h"

enum { STAMP_SEQUENCE_AT = 4, STAMP_PREVIOUS_AT = 12, STAMP_ABORTED_AT = 20, STAMP_CRC_AT = 21 };

static uint32_t stamp_checksum(const uint8_t *bytes, uint32_t seed, struct slice payload)
{
    return crc32c_extend(crc32c_extend(seed, slice_make(bytes, STAMP_CRC_AT)), payload);
}

void stamp_encode(const struct stamp *stamp, uint32_t seed, struct slice payload, uint8_t out[static STAMP_SIZE])
{
    big_endian_store(out, (uint32_t)stamp->partition, 4);
    big_endian_store(out + STAMP_SEQUENCE_AT, (uint64_t)stamp->sequence, 8);
    big_endian_store(out + STAMP_PREVIOUS_AT, (uint64_t)stamp->previous_ms, 8);
    out[STAMP_ABORTED_AT] = stamp->is_aborted;
    big_endian_store(out + STAMP_CRC_AT, stamp_checksum(out, seed, payload), 4);
}

bool stamp_decode(struct slice bytes, uint32_t seed, struct slice payload, struct stamp *out)
{
    if (bytes.n != STAMP_SIZE || big_endian_load(bytes.p + STAMP_CRC_AT, 4) != stamp_checksum(bytes.p, seed, payload)) return false;
    *out = (struct stamp){.partition = (int32_t)big_endian_load(bytes.p, 4),
                          .sequence = (int64_t)big_endian_load(bytes.p + STAMP_SEQUENCE_AT, 8),
                          .previous_ms = (int64_t)big_endian_load(bytes.p + STAMP_PREVIOUS_AT, 8),
                          .is_aborted = bytes.p[STAMP_ABORTED_AT]};
    return true;
}
