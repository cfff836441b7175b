#include "broker/tables/format/parquet_chunk.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "proto/records/compression.h"

#include <math.h>
#include <zlib.h>

#define PAGE_VALUES_MAX      20000u
#define PAGE_BYTES_MAX       ((size_t)1 << 20)
#define DICTIONARY_BYTES_MAX ((size_t)1 << 20)
#define DICTIONARY_ENTRY     16u /* bytes of `starts` and `slots` for one value */
#define PROBES_MAX           128 /* so that values which were chosen to collide cannot take quadratic time */
#define ZSTD_LEVEL           1
#define VALUE_BYTES_MAX      16

/* Parquet's numbers. */
enum { ENCODING_PLAIN = 0, ENCODING_RLE = 3, ENCODING_DICTIONARY = 8 };
enum { PAGE_DATA = 0, PAGE_DICTIONARY = 2 };
enum { CODEC_ZSTD = 6 };

static void store_little_endian(uint8_t *to, uint64_t bits, size_t size)
{
    for (size_t i = 0; i < size; i++) to[i] = (uint8_t)(bits >> 8 * i);
}

/* ---- types ---- */

static size_t count_decimal_bytes(int32_t precision)
{
    decimal_units largest = 1;
    size_t bytes = 1;
    for (int32_t i = 0; i < precision; i++) largest *= 10;
    for (largest = (largest - 1) >> 7; largest > 0; largest >>= 8) bytes++;
    return bytes;
}

static enum parquet_type physical_type_of(const struct column *column)
{
    static const enum parquet_type types[] = {
        [TYPE_BOOLEAN] = PARQUET_BOOLEAN, [TYPE_INT] = PARQUET_INT32,         [TYPE_LONG] = PARQUET_INT64,   [TYPE_FLOAT] = PARQUET_FLOAT,
        [TYPE_DOUBLE] = PARQUET_DOUBLE,   [TYPE_DATE] = PARQUET_INT32,        [TYPE_STRING] = PARQUET_BYTES, [TYPE_BINARY] = PARQUET_BYTES,
        [TYPE_TIMESTAMP] = PARQUET_INT64, [TYPE_TIMESTAMPTZ] = PARQUET_INT64, [TYPE_DECIMAL] = PARQUET_FIXED};
    if (column->kind == TYPE_DECIMAL && column->precision <= 18) return column->precision <= 9 ? PARQUET_INT32 : PARQUET_INT64;
    return types[column->kind];
}

void parquet_chunk_init(struct parquet_chunk *chunk, const struct column *column, struct levels max, uint64_t seed, size_t *memory)
{
    static const size_t widths[] = {[PARQUET_BOOLEAN] = 1, [PARQUET_INT32] = 4,  [PARQUET_INT64] = 8,
                                    [PARQUET_FLOAT] = 4,   [PARQUET_DOUBLE] = 8, [PARQUET_BYTES] = 0};
    ASSERT(!type_is_nested(column->kind));
    *chunk = (struct parquet_chunk){.column = column, .type = physical_type_of(column), .max = max, .seed = seed | 1};
    chunk->memory = memory;
    chunk->width = chunk->type == PARQUET_FIXED ? count_decimal_bytes(column->precision) : widths[chunk->type];
    chunk->dictionary.is_open = chunk->type != PARQUET_BOOLEAN;
}

static void free_dictionary_index(struct chunk_dictionary *dictionary)
{
    mem_free(dictionary->starts);
    mem_free(dictionary->slots);
    dictionary->starts = dictionary->slots = NULL;
    dictionary->is_open = false;
}

void parquet_chunk_deinit(struct parquet_chunk *chunk)
{
    writer_deinit(&chunk->repetitions);
    writer_deinit(&chunk->definitions);
    writer_deinit(&chunk->values);
    writer_deinit(&chunk->pages);
    writer_deinit(&chunk->dictionary.values);
    free_dictionary_index(&chunk->dictionary);
}

static struct slice store_big_units(decimal_units units, size_t size, uint8_t bytes[static VALUE_BYTES_MAX])
{
    for (size_t i = size; i > 0; i--, units >>= 8) bytes[i - 1] = (uint8_t)(units & 0xff);
    return slice_make(bytes, size);
}

/* The plain encoding, without the length of a string. */
static struct slice encode_plain_value(const struct parquet_chunk *chunk, const struct datum *datum, uint8_t bytes[static VALUE_BYTES_MAX])
{
    uint64_t bits = chunk->column->kind == TYPE_DECIMAL ? (uint64_t)datum->units : (uint64_t)datum->integer;
    if (chunk->type == PARQUET_BYTES) return datum->bytes;
    if (chunk->type == PARQUET_FIXED) return store_big_units(datum->units, chunk->width, bytes);
    if (chunk->type == PARQUET_FLOAT) {
        float narrow = (float)datum->real;
        uint32_t short_bits = 0;
        memcpy(&short_bits, &narrow, sizeof narrow);
        bits = short_bits;
    }
    store_little_endian(bytes, bits, sizeof bits);
    return slice_make(bytes, chunk->width);
}

static void append_plain_value(const struct parquet_chunk *chunk, struct writer *to, struct slice value)
{
    size_t prefix = chunk->width ? 0 : sizeof(uint32_t);
    uint8_t *place = writer_reserve(to, prefix + value.n);
    store_little_endian(place, value.n, prefix);
    if (value.n) memcpy(place + prefix, value.p, value.n);
}

/* ---- bounds ---- */

static bool is_real_kind(enum type_kind kind) { return kind == TYPE_FLOAT || kind == TYPE_DOUBLE; }

static bool is_datum_below(enum type_kind kind, const struct datum *a, const struct datum *b)
{
    if (kind == TYPE_STRING) return slice_compare(a->bytes, b->bytes) < 0;
    if (kind == TYPE_DECIMAL) return a->units < b->units;
    return is_real_kind(kind) ? a->real < b->real : a->integer < b->integer;
}

static void set_bound(struct chunk_bound *bound, enum type_kind kind, struct datum value)
{
    if (kind == TYPE_STRING) value.bytes.p = memcpy(bound->prefix, value.bytes.p, value.bytes.n);
    bound->value = value;
}

static void extend_bounds(struct parquet_chunk *chunk, struct datum value)
{
    enum type_kind kind = chunk->column->kind;
    if (kind == TYPE_BINARY || chunk->max.repetition > 0) return;
    if (kind == TYPE_STRING) value.bytes.n = min_size(value.bytes.n, sizeof chunk->lower.prefix);
    if (!chunk->lower.value.is_present || is_datum_below(kind, &value, &chunk->lower.value)) set_bound(&chunk->lower, kind, value);
    if (!chunk->upper.value.is_present || is_datum_below(kind, &chunk->upper.value, &value)) set_bound(&chunk->upper, kind, value);
}

/* A lower bound is cut between two characters. An upper one ends with an ASCII character that is raised by one, if there is any. */
static struct slice shorten_string_bound(struct slice prefix, bool is_upper, uint8_t bytes[static BOUND_BYTES_MAX])
{
    size_t size = min_size(prefix.n, BOUND_BYTES_MAX);
    memcpy(bytes, prefix.p, size);
    if (prefix.n == size) return slice_make(bytes, size);
    while (size > 0 && (is_upper ? bytes[size - 1] >= 0x7f : (prefix.p[size] & 0xc0) == 0x80)) size--;
    if (is_upper && size == 0) return SLICE_NULL;
    if (is_upper) bytes[size - 1]++;
    return slice_make(bytes, size);
}

/* In the plain encoding; null if there is none. Engines disagree on where NaN sorts, so a column that has one has no bounds. A zero
 * bound includes both zeros. */
static struct slice encode_bound(const struct parquet_chunk *chunk, bool is_upper, uint8_t bytes[static BOUND_BYTES_MAX])
{
    struct datum value = is_upper ? chunk->upper.value : chunk->lower.value;
    if (!value.is_present || chunk->nan_count > 0) return SLICE_NULL;
    if (chunk->column->kind == TYPE_STRING) return shorten_string_bound(value.bytes, is_upper, bytes);
    if (is_real_kind(chunk->column->kind) && value.real == 0) value.real = is_upper ? 0.0 : -0.0;
    return encode_plain_value(chunk, &value, bytes);
}

/* Iceberg differs from Parquet only in that a decimal has the fewest bytes. */
static struct slice encode_iceberg_bound(const struct parquet_chunk *chunk, bool is_upper, struct arena *arena)
{
    uint8_t bytes[BOUND_BYTES_MAX];
    struct slice bound = encode_bound(chunk, is_upper, bytes);
    if (bound.p && chunk->column->kind == TYPE_DECIMAL) {
        bound = store_big_units((is_upper ? &chunk->upper : &chunk->lower)->value.units, VALUE_BYTES_MAX, bytes);
        while (bound.n > 1 && bound.p[0] == (bound.p[1] & 0x80 ? 0xff : 0)) bound = slice_make(bound.p + 1, bound.n - 1);
    }
    return bound.p ? arena_copy(arena, bound) : SLICE_NULL;
}

/* Iceberg's library skips a file with only NaN for "x > 0", although Spark sorts NaN above all numbers. So such a file has no count. */
struct column_statistics parquet_chunk_statistics(const struct parquet_chunk *chunk, struct arena *arena)
{
    bool counts_nans = is_real_kind(chunk->column->kind) && chunk->nan_count < chunk->value_count;
    return (struct column_statistics){.id = chunk->column->id,
                                      .bytes = chunk->end - chunk->start,
                                      .values = chunk->value_count,
                                      .nulls = chunk->null_count,
                                      .nans = counts_nans ? chunk->nan_count : -1,
                                      .lower = encode_iceberg_bound(chunk, false, arena),
                                      .upper = encode_iceberg_bound(chunk, true, arena)};
}

/* ---- the dictionary ---- */

static uint32_t hash_plain_value(uint64_t seed, struct slice value)
{
    uint64_t hash = seed + value.n;
    for (size_t at = 0; at < value.n; at += sizeof hash) {
        uint64_t word = 0;
        if (at + sizeof word <= value.n)
            memcpy(&word, value.p + at, sizeof word);
        else
            memcpy(&word, value.p + at, value.n - at);
        hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
        hash ^= hash >> 32;
    }
    return (uint32_t)(hash * UINT64_C(0xbf58476d1ce4e5b9) >> 32);
}

static struct slice dictionary_value(const struct parquet_chunk *chunk, uint32_t index)
{
    const struct chunk_dictionary *dictionary = &chunk->dictionary;
    size_t start = dictionary->starts[index] + (chunk->width ? 0 : sizeof(uint32_t));
    size_t end = index + 1 < dictionary->count ? dictionary->starts[index + 1] : writer_size(&dictionary->values);
    return slice_make(writer_slice(&dictionary->values).p + start, end - start);
}

/* The value's slot, or the free one that it would get. NULL if too many others are in the way. */
static uint32_t *find_dictionary_slot(const struct parquet_chunk *chunk, struct slice value)
{
    const struct chunk_dictionary *dictionary = &chunk->dictionary;
    uint32_t hash = hash_plain_value(chunk->seed, value);
    for (uint32_t probe = 0; probe < PROBES_MAX; probe++) {
        uint32_t *slot = &dictionary->slots[(hash + probe) & (dictionary->slot_count - 1)];
        if (*slot == 0 || slice_equal(dictionary_value(chunk, *slot - 1), value)) return slot;
    }
    return NULL;
}

/* A value that finds no slot is only stored twice if it comes again. */
static void grow_dictionary(struct parquet_chunk *chunk)
{
    struct chunk_dictionary *dictionary = &chunk->dictionary;
    mem_free(dictionary->slots);
    dictionary->slot_count = dictionary->slot_count ? 2 * dictionary->slot_count : 8;
    dictionary->slots = mem_calloc(dictionary->slot_count, sizeof *dictionary->slots);
    dictionary->starts = mem_realloc(dictionary->starts, dictionary->slot_count / 2, sizeof *dictionary->starts);
    for (uint32_t i = 0; i < dictionary->count; i++) {
        uint32_t *slot = find_dictionary_slot(chunk, dictionary_value(chunk, i));
        if (slot) *slot = i + 1;
    }
}

/* Returns whether the value is new. */
static bool append_dictionary_index(struct parquet_chunk *chunk, struct slice value)
{
    struct chunk_dictionary *dictionary = &chunk->dictionary;
    if (2 * dictionary->count == dictionary->slot_count) grow_dictionary(chunk);
    uint32_t *slot = find_dictionary_slot(chunk, value);
    bool is_new = !slot || *slot == 0;
    uint32_t index = is_new ? dictionary->count : *slot - 1;
    if (is_new) {
        dictionary->starts[dictionary->count++] = (uint32_t)writer_size(&dictionary->values);
        append_plain_value(chunk, &dictionary->values, value);
        *chunk->memory += DICTIONARY_ENTRY + value.n;
    }
    if (slot) *slot = index + 1;
    memcpy(writer_reserve(&chunk->values, sizeof index), &index, sizeof index);
    return is_new;
}

/* ---- Parquet's mix of runs and packed bits ---- */

/* Numbers of one or four bytes each. */
struct numbers {
    struct slice bytes;
    size_t size;
    unsigned bits; /* that the largest one may need */
};

static uint32_t number_at(struct numbers numbers, size_t at)
{
    uint32_t number = 0;
    if (numbers.size == 1) return numbers.bytes.p[at];
    memcpy(&number, numbers.bytes.p + at * sizeof number, sizeof number);
    return number;
}

static unsigned count_bits(uint32_t largest) { return largest ? 32 - (unsigned)__builtin_clz(largest) : 1; }

/* Fills the last group of eight with zeros. */
static void pack_numbers(struct writer *out, struct numbers numbers, size_t first, size_t end)
{
    size_t groups = (end - first + 7) / 8;
    uint8_t *to = writer_reserve(out, groups * numbers.bits);
    uint64_t pending = 0;
    unsigned pending_bits = 0;
    for (size_t at = first; at < first + 8 * groups; at++) {
        pending |= (uint64_t)(at < end ? number_at(numbers, at) : 0) << pending_bits;
        for (pending_bits += numbers.bits; pending_bits >= 8; pending_bits -= 8, pending >>= 8) *to++ = (uint8_t)pending;
    }
}

static size_t measure_run(struct numbers numbers, size_t first, size_t count)
{
    size_t end = first + 1;
    while (end < count && number_at(numbers, end) == number_at(numbers, first)) end++;
    return end - first;
}

static void encode_numbers(struct writer *out, struct numbers numbers)
{
    size_t count = numbers.bytes.n / numbers.size, packed_from = 0, value_bytes = (numbers.bits + 7) / 8;
    for (size_t at = 0; packed_from < count;) {
        size_t run = at < count ? measure_run(numbers, at, count) : 0;
        if (at < count && run < 8) {
            at = min_size(at + 8, count);
            continue;
        }
        if (at > packed_from) {
            writer_uvarint(out, (at - packed_from + 7) / 8 << 1 | 1);
            pack_numbers(out, numbers, packed_from, at);
        }
        if (run > 0) {
            writer_uvarint(out, run << 1);
            store_little_endian(writer_reserve(out, value_bytes), number_at(numbers, at), value_bytes);
        }
        packed_from = at += run;
    }
}

/* ---- pages ---- */

static void encode_levels(struct writer *out, const struct writer *levels, uint8_t max)
{
    if (max == 0) return;
    size_t start = writer_size(out);
    writer_u32(out, 0);
    encode_numbers(out, (struct numbers){writer_slice(levels), 1, count_bits(max)});
    store_little_endian(out->buf->data + start, writer_size(out) - start - sizeof(uint32_t), sizeof(uint32_t));
}

static void append_page(struct parquet_chunk *chunk, struct writer *to, int kind, struct slice body, size_t count, int encoding)
{
    LOCAL_WRITER(compressed, 0);
    struct thrift thrift = {.out = to};
    size_t start = writer_size(to);
    enum err err = compression_compress_at(COMPRESSION_ZSTD, ZSTD_LEVEL, body, &compressed);
    ASSERT(err == ERR_OK && body.n < INT32_MAX / 2);
    thrift_begin(&thrift, THRIFT_ELEMENT);
    thrift_i32(&thrift, 1, kind);
    thrift_i32(&thrift, 2, (int64_t)body.n);
    thrift_i32(&thrift, 3, (int64_t)writer_size(&compressed));
    thrift_i32(&thrift, 4, (int32_t)(uint32_t)crc32(0, writer_slice(&compressed).p, (uInt)writer_size(&compressed)));
    thrift_begin(&thrift, kind == PAGE_DATA ? 5 : 7);
    thrift_i32(&thrift, 1, (int64_t)count);
    thrift_i32(&thrift, 2, encoding);
    for (unsigned field = 3; kind == PAGE_DATA && field <= 4; field++) thrift_i32(&thrift, field, ENCODING_RLE); /* of both levels */
    thrift_end(&thrift);
    thrift_end(&thrift);
    chunk->uncompressed_bytes += (int64_t)(writer_size(to) - start + body.n);
    writer_bytes(to, writer_slice(&compressed));
}

/* The first page shows whether values repeat enough for a dictionary. Returns the encoding. */
static int encode_page_values(struct parquet_chunk *chunk, struct writer *body)
{
    struct chunk_dictionary *dictionary = &chunk->dictionary;
    struct slice values = writer_slice(&chunk->values);
    if (chunk->type == PARQUET_BOOLEAN) pack_numbers(body, (struct numbers){values, 1, 1}, 0, values.n);
    if (chunk->type != PARQUET_BOOLEAN && !dictionary->is_open) writer_bytes(body, values);
    if (!dictionary->is_open || values.n == 0) return ENCODING_PLAIN;
    struct numbers indexes = {values, sizeof(uint32_t), count_bits(dictionary->count - 1)};
    size_t count = values.n / indexes.size, dictionary_bytes = writer_size(&dictionary->values);
    dictionary->is_used |= dictionary_bytes + count * indexes.bits / 8 < chunk->plain_bytes;
    if (dictionary->is_used) {
        writer_u8(body, (uint8_t)indexes.bits);
        encode_numbers(body, indexes);
        if (dictionary_bytes >= DICTIONARY_BYTES_MAX) free_dictionary_index(dictionary);
        return ENCODING_DICTIONARY;
    }
    for (size_t i = 0; i < count; i++) append_plain_value(chunk, body, dictionary_value(chunk, number_at(indexes, i)));
    *chunk->memory -= min_size(*chunk->memory, dictionary_bytes);
    writer_deinit(&dictionary->values);
    free_dictionary_index(dictionary);
    return ENCODING_PLAIN;
}

static size_t measure_open_page(const struct parquet_chunk *chunk)
{
    return writer_size(&chunk->repetitions) + writer_size(&chunk->definitions) + writer_size(&chunk->values);
}

static void finish_page(struct parquet_chunk *chunk)
{
    LOCAL_WRITER(body, 0);
    size_t held_before = measure_open_page(chunk) + writer_size(&chunk->pages);
    encode_levels(&body, &chunk->repetitions, chunk->max.repetition);
    encode_levels(&body, &chunk->definitions, chunk->max.definition);
    int encoding = encode_page_values(chunk, &body);
    append_page(chunk, &chunk->pages, PAGE_DATA, writer_slice(&body), writer_size(&chunk->definitions), encoding);
    writer_deinit(&chunk->repetitions);
    writer_deinit(&chunk->definitions);
    writer_deinit(&chunk->values);
    chunk->plain_bytes = 0;
    *chunk->memory = *chunk->memory - min_size(*chunk->memory, held_before) + writer_size(&chunk->pages);
}

static void add_chunk_value(struct parquet_chunk *chunk, const struct datum *datum)
{
    uint8_t bytes[VALUE_BYTES_MAX];
    struct slice value = encode_plain_value(chunk, datum, bytes);
    size_t plain_bytes = value.n + (chunk->width ? 0 : sizeof(uint32_t));
    bool is_nan = is_real_kind(chunk->column->kind) && isnan(datum->real), is_new = true;
    chunk->plain_bytes += plain_bytes;
    chunk->nan_count += is_nan;
    *chunk->memory += chunk->dictionary.is_open ? sizeof(uint32_t) : plain_bytes;
    if (chunk->dictionary.is_open)
        is_new = append_dictionary_index(chunk, value);
    else
        append_plain_value(chunk, &chunk->values, value);
    if (is_new && !is_nan) extend_bounds(chunk, *datum);
}

/* A page ends only between two rows. */
void parquet_chunk_add(struct parquet_chunk *chunk, struct levels levels, const struct datum *datum)
{
    if (levels.repetition == 0 && (writer_size(&chunk->definitions) >= PAGE_VALUES_MAX || chunk->plain_bytes >= PAGE_BYTES_MAX))
        finish_page(chunk);
    ASSERT((levels.definition == chunk->max.definition) == (datum != NULL) && levels.repetition <= chunk->max.repetition);
    if (chunk->max.repetition > 0) *writer_reserve(&chunk->repetitions, 1) = levels.repetition;
    *writer_reserve(&chunk->definitions, 1) = levels.definition;
    *chunk->memory += 1u + (chunk->max.repetition > 0);
    chunk->value_count++;
    chunk->null_count += !datum;
    if (datum) add_chunk_value(chunk, datum);
}

void parquet_chunk_finish(struct parquet_chunk *chunk, struct writer *file)
{
    const struct chunk_dictionary *dictionary = &chunk->dictionary;
    ASSERT(writer_size(&chunk->definitions) > 0);
    finish_page(chunk);
    chunk->start = (int64_t)writer_size(file);
    if (dictionary->is_used)
        append_page(chunk, file, PAGE_DICTIONARY, writer_slice(&dictionary->values), dictionary->count, ENCODING_PLAIN);
    chunk->pages_start = (int64_t)writer_size(file);
    writer_bytes(file, writer_slice(&chunk->pages));
    chunk->end = (int64_t)writer_size(file);
    parquet_chunk_deinit(chunk);
}

void parquet_chunk_list_encodings(const struct parquet_chunk *chunk, struct thrift *thrift)
{
    static const int encodings[] = {ENCODING_PLAIN, ENCODING_RLE, ENCODING_DICTIONARY};
    size_t count = ARRAY_COUNT(encodings) - !chunk->dictionary.is_used;
    thrift_list(thrift, 2, THRIFT_I32, count);
    for (size_t i = 0; i < count; i++) thrift_i32(thrift, THRIFT_ELEMENT, encodings[i]);
}

void parquet_chunk_describe(const struct parquet_chunk *chunk, struct thrift *thrift)
{
    uint8_t lower_bytes[BOUND_BYTES_MAX], upper_bytes[BOUND_BYTES_MAX];
    struct slice lower = encode_bound(chunk, false, lower_bytes), upper = encode_bound(chunk, true, upper_bytes);
    thrift_i32(thrift, 4, CODEC_ZSTD);
    thrift_i64(thrift, 5, chunk->value_count);
    thrift_i64(thrift, 6, chunk->uncompressed_bytes);
    thrift_i64(thrift, 7, chunk->end - chunk->start);
    thrift_i64(thrift, 9, chunk->pages_start);
    if (chunk->dictionary.is_used) thrift_i64(thrift, 11, chunk->start);
    if (chunk->max.repetition > 0) return;
    thrift_begin(thrift, 12);
    thrift_i64(thrift, 3, chunk->null_count);
    if (lower.p && upper.p) {
        thrift_bytes(thrift, 5, upper);
        thrift_bytes(thrift, 6, lower);
        /* Whether the two are values of the column, which engines would otherwise return for MIN and MAX. */
        bool are_exact = !is_real_kind(chunk->column->kind) && chunk->column->kind != TYPE_STRING;
        for (unsigned field = 7; field <= 8; field++) thrift_field(thrift, field, are_exact ? THRIFT_TRUE : THRIFT_FALSE);
    }
    thrift_end(thrift);
}
