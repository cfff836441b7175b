/* Reads for consumers. A read stays within one segment, and compaction leaves empty batches at the end of many. kafkajs takes its next
 * offset from records only, so after an answer without any it would ask for the same one for ever. */
#include "broker/storage/log/log_internal.h"

#include "common/checked.h"

#define PASSED_READS_MAX 1024
#define PASSED_BYTES_MAX ((int64_t)4 << 20)
#define HEADERS_AT_ONCE  32

static bool are_empty_batches(struct slice bytes, int64_t *next_offset)
{
    for (size_t at = 0; at < bytes.n; at += RECORD_BATCH_HEADER) {
        struct record_batch batch;
        struct slice header = slice_make(bytes.p + at, min_size(bytes.n - at, RECORD_BATCH_HEADER));
        if (record_batch_parse(header, &batch) != ERR_OK || !record_batch_is_crc_valid(&batch)) return false;
        *next_offset = record_batch_next_offset(&batch);
    }
    return true;
}

/* Also false if its bytes have left the page cache since the read. */
static bool is_piece_without_records(struct env *env, const struct env_piece *piece, int64_t *next_offset)
{
    if (piece->buf) return are_empty_batches(slice_make(piece->buf->data + piece->position, (size_t)piece->length), next_offset);
    uint8_t bytes[HEADERS_AT_ONCE * RECORD_BATCH_HEADER];
    for (int64_t at = 0; at < piece->length; at += (int64_t)sizeof bytes) {
        size_t size = min_size(sizeof bytes, (size_t)(piece->length - at)), got = 0;
        if (env_pread_now(env, piece->file, bytes, size, piece->position + at, &got) != ERR_OK || got != size) return false;
        if (!are_empty_batches(slice_make(bytes, size), next_offset)) return false;
    }
    return true;
}

/* Whether the read has only empty batches, and others follow at *next_offset. Most reads are told by their size. */
static bool ends_before_records(const struct plog *log, const struct plog_read *read, int64_t *next_offset)
{
    if (read->bytes == 0 || read->bytes % RECORD_BATCH_HEADER != 0 || read->next_offset >= read->limit) return false;
    for (size_t i = 0; i < read->piece_count; i++)
        if (!is_piece_without_records(log->shared->env, &read->pieces[i], next_offset)) return false;
    return true;
}

enum err plog_read_records(struct plog *log, struct plog_read *read)
{
    int64_t next_offset = 0, passed_bytes = 0;
    enum err err = plog_read(log, read);
    for (int i = 0; !err && i < PASSED_READS_MAX && passed_bytes < PASSED_BYTES_MAX && ends_before_records(log, read, &next_offset); i++) {
        struct plog_read further = *read;
        further.offset = next_offset;
        err = plog_read(log, &further);
        if (!err && further.bytes == 0) break;
        passed_bytes += read->bytes;
        plog_read_release(read);
        *read = further;
    }
    return err;
}
