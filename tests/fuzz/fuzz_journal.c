/* Journal files. The input is a list of frames: place in the file, ring size, position and `released`, each as one byte that counts blocks;
 * then the length of the entries, and their bytes. The frames get right checksums, so that what lies behind that check is reached.
 * Every entry that comes out lies inside the file, and is found under its log. */
#include "broker/storage/log/journal_frame.h"
#include "common/mem.h"
#include "common/reader.h"
#include "tests/fuzz/fuzz.h"

#define BLOCKS 8

static const struct journal_identity identity = {{{1}}, {{2}}};

static void put_frame(struct reader *r, uint8_t *file)
{
    uint8_t *bytes = file + (size_t)(reader_u8(r) % BLOCKS) * ENV_BLOCK;
    struct journal_frame frame = {.identity = identity};
    frame.ring_bytes = reader_i8(r) * (int64_t)ENV_BLOCK;
    frame.position = reader_i8(r) * (int64_t)ENV_BLOCK;
    frame.released = reader_i8(r) * (int64_t)ENV_BLOCK;
    struct slice entries = reader_bytes(r, reader_u8(r));
    if (!reader_ok(r)) return;
    memcpy(bytes + JOURNAL_FRAME_HEAD, entries.p, entries.n);
    frame.size = JOURNAL_FRAME_HEAD + entries.n;
    (void)journal_frame_seal(bytes, &frame);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct journal_contents contents;
    uint8_t *file = mem_calloc(BLOCKS, ENV_BLOCK);
    for (struct reader r = reader_make(slice_make(data, size)); reader_ok(&r) && r.left > 0;) put_frame(&r, file);
    journal_contents_parse(&contents, slice_make(file, BLOCKS * ENV_BLOCK), identity);
    for (size_t i = 0; i < contents.count; i++) {
        const struct journal_entry *entry = &contents.entries[i];
        size_t first = 0, count = journal_contents_find(&contents, entry->topic_id, entry->partition, &first);
        ASSERT(first <= i && i < first + count);
        ASSERT(entry->at >= 0 && entry->batches.p > file && entry->batches.p + entry->batches.n <= file + BLOCKS * ENV_BLOCK);
    }
    journal_contents_deinit(&contents);
    mem_free(file);
    return 0;
}
