#include "broker/registry/formats/work_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/charset.h"
#include "common/checked.h"
#include "common/pattern.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define BRIEF_MAX       160u
#define BYTES_PER_STEP  32u
#define PLACE_PARTS_MAX 12u
#define PLACE_BYTES_MAX 400u

void work_init(struct work *work, uint64_t seed)
{
    *work = (struct work){.seed = seed, .subject = "schema", .steps_max = WORK_STEPS_MAX, .memory_max = WORK_MEMORY_MAX};
    arena_init(&work->arena, SIZE_MAX); /* work_alloc() holds the bound */
}

struct arena work_take_arena(struct work *work)
{
    for (uint32_t i = 0; i < work->maps.count; i++) map_deinit(work->maps.at[i]);
    for (uint32_t i = 0; i < work->patterns.count; i++) pattern_destroy(work->patterns.at[i]);
    return work->arena;
}

void work_deinit(struct work *work)
{
    struct arena arena = work_take_arena(work);
    arena_deinit(&arena);
}

/* The longest start of `text` that has at most `limit` bytes and does not end within a character. */
static size_t whole_characters(struct slice text, size_t limit)
{
    if (text.n <= limit) return text.n;
    while (limit > 0 && (text.p[limit] & 0xc0) == 0x80) limit--;
    return limit;
}

int work_brief_size(struct slice text) { return (int)whole_characters(text, BRIEF_MAX); }

void work_fail(struct work *work, const char *format, ...)
{
    if (work->failed) return;
    work->failed = true;
    int at = 0;
    if (work->reference.p) at = snprintf(work->error, sizeof work->error, "In the reference %.*s: ", BRIEF(work->reference));
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(work->error + at, sizeof work->error - (size_t)at, format, arguments);
    va_end(arguments);
    charset_mend_utf8((uint8_t *)work->error, strlen(work->error)); /* it may quote a binary descriptor */
}

void work_run_out(struct work *work)
{
    work_fail(work, "The %s is too complex: it takes more than %" PRIu64 " steps", work->subject, work->steps_max);
}

bool work_descend(struct work *work)
{
    work_spend(work, 1);
    if (work->depth == WORK_DEPTH_MAX) work_fail(work, "The schema is too complex: it leads more than %u levels deep", WORK_DEPTH_MAX);
    if (!work->failed) work->depth++;
    return !work->failed;
}

void work_ascend(struct work *work) { work->depth--; }

bool work_same(struct work *work, struct slice a, struct slice b)
{
    work_spend(work, 1 + (a.n == b.n ? a.n / BYTES_PER_STEP : 0));
    return a.n == b.n && slice_compare(a, b) == 0;
}

bool work_has_room(struct work *work, size_t size)
{
    if (size <= work->memory_max && work->arena.used + work->pattern_bytes <= work->memory_max - size) return true;
    work->lacks_memory |= !work->failed;
    work_fail(work, "The %s is too large: it takes more than %zu MiB of memory", work->subject, work->memory_max >> 20);
    return false;
}

void *work_alloc(struct work *work, size_t size)
{
    void *memory = arena_alloc(&work->arena, size);
    work_spend(work, 1);
    (void)work_has_room(work, 0);
    return memory;
}

struct slice work_copy(struct work *work, struct slice bytes)
{
    uint8_t *copy = work_alloc(work, bytes.n + 1);
    if (bytes.n) memcpy(copy, bytes.p, bytes.n);
    return slice_make(copy, bytes.n);
}

struct slice *work_boxed(struct work *work, struct slice text)
{
    struct slice *box = WORK_NEW(work, struct slice);
    *box = text;
    return box;
}

struct slice work_printf(struct work *work, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    ASSERT(length >= 0);
    char *text = work_alloc(work, (size_t)length + 1);
    va_start(arguments, format);
    (void)vsnprintf(text, (size_t)length + 1, format, arguments);
    va_end(arguments);
    return slice_make(text, (size_t)length);
}

struct slice work_qualified(struct work *work, struct slice scope, struct slice name)
{
    if (scope.n == 0) return name;
    uint8_t *full = work_alloc(work, scope.n + 1 + name.n);
    memcpy(full, scope.p, scope.n);
    full[scope.n] = '.';
    if (name.n) memcpy(full + scope.n + 1, name.p, name.n);
    return slice_make(full, scope.n + 1 + name.n);
}

struct slice name_last_part(struct slice name)
{
    size_t at = name.n;
    while (at > 0 && name.p[at - 1] != '.') at--;
    return at ? slice_make(name.p + at, name.n - at) : name;
}

struct slice name_scope(struct slice name)
{
    size_t before = name.n - name_last_part(name).n;
    return slice_make(name.p, before ? before - 1 : 0);
}

int word_index(const char *const *words, struct slice word)
{
    for (int i = 0; words[i]; i++) {
        if (slice_equal_str(word, words[i])) return i;
    }
    return -1;
}

struct map *work_map(struct work *work)
{
    struct map *map = WORK_NEW(work, struct map);
    map_init(map, work->seed);
    items_add(work, &work->maps, map);
    return map;
}

int *work_pair_state(struct work *work, struct map *pairs, const void *a, const void *b)
{
    struct pair {
        const void *key[2];
        int state;
        uint8_t for_the_map[76]; /* the map's own memory is on the heap: this makes the arena's cap count it */
    } wanted = {.key = {a, b}};
    work_spend(work, 8);
    struct pair *pair = map_get(pairs, MAP_KEY(&wanted.key));
    if (!pair) {
        pair = WORK_NEW(work, struct pair);
        *pair = wanted;
        map_put(pairs, MAP_KEY(&pair->key), pair);
    }
    return &pair->state;
}

void items_add(struct work *work, struct items *items, void *item)
{
    if (items->count >= items->capacity) {
        uint32_t capacity = items->count ? 2 * items->count : 2;
        void **grown = work_alloc(work, capacity * sizeof *grown);
        if (items->count) memcpy(grown, items->at, items->count * sizeof *grown);
        items->at = grown;
        items->capacity = capacity;
    }
    items->at[items->count++] = item;
}

/* A merge sort, because qsort() does not promise to keep the order of equal elements. */
struct items items_sorted(struct work *work, struct items items, int (*compare)(const void *a, const void *b))
{
    size_t n = items.count;
    if (n < 2) return (struct items){items.at, items.count, 0};
    void **from = work_alloc(work, 2 * n * sizeof *from), **to = from + n;
    memcpy(from, items.at, n * sizeof *from);
    for (size_t width = 1; width < n; width *= 2) {
        work_spend(work, n);
        for (size_t start = 0; start < n; start += 2 * width) {
            size_t middle = min_size(start + width, n), end = min_size(middle + width, n), a = start, b = middle;
            for (size_t i = start; i < end; i++) {
                to[i] = b == end || (a < middle && compare(from[a], from[b]) <= 0) ? from[a++] : from[b++];
            }
        }
        void **done = to;
        to = from;
        from = done;
    }
    return (struct items){from, items.count, 0};
}

struct items items_by_name(struct work *work, struct items items)
{
    ITEMS_FOR_EACH (work, items, const struct slice, name) work_spend(work, name->n / BYTES_PER_STEP);
    return items_sorted(work, items, compare_slices);
}

void *items_find(struct work *work, struct items sorted, struct slice name)
{
    for (uint32_t low = 0, high = sorted.count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        work_spend(work, 1 + name.n / BYTES_PER_STEP);
        int order = compare_slices(&name, sorted.at[middle]);
        if (order == 0) return sorted.at[middle];
        if (order > 0) low = middle + 1;
        if (order < 0) high = middle;
    }
    return NULL;
}

void *items_repeated(struct items sorted)
{
    for (uint32_t i = 1; i < sorted.count; i++) {
        if (compare_slices(sorted.at[i - 1], sorted.at[i]) == 0) return sorted.at[i];
    }
    return NULL;
}

void text_add(struct text *text, struct slice bytes)
{
    if (bytes.n == 0 || text->work->failed) return;
    if (!text->p || bytes.n > text->capacity - text->n) {
        size_t capacity = max_size(2 * text->capacity, text->n + bytes.n + 15);
        uint8_t *grown = work_alloc(text->work, capacity);
        if (text->p) memcpy(grown, text->p, text->n);
        text->p = grown;
        text->capacity = capacity;
    }
    memcpy(text->p + text->n, bytes.p, bytes.n);
    text->n += bytes.n;
}

void text_put(struct text *text, const char *string) { text_add(text, slice_str(string)); }
void text_byte(struct text *text, uint8_t byte) { text_add(text, slice_make(&byte, 1)); }
struct slice text_slice(const struct text *text) { return text->p ? slice_make(text->p, text->n) : SLICE_LITERAL(""); }

void text_number(struct text *text, int64_t number)
{
    char digits[24];
    (void)snprintf(digits, sizeof digits, "%" PRId64, number);
    text_put(text, digits);
}

void text_code_point(struct text *text, uint32_t code)
{
    uint8_t bytes[4];
    text_add(text, slice_make(bytes, charset_put_utf8(bytes, code)));
}

bool text_is_utf8(struct slice bytes)
{
    for (size_t at = 0, size; at < bytes.n; at += size) {
        size = bytes.p[at] < 0x80 ? 1 : charset_utf8_size(bytes.p + at, bytes.n - at);
        if (size == 0) return false;
    }
    return true;
}

struct text_position text_position(struct slice text, size_t offset)
{
    struct text_position position = {1, 1};
    for (size_t i = 0; i < offset; i++) {
        bool ends_line = text.p[i] == '\n' || (text.p[i] == '\r' && (i + 1 == text.n || text.p[i + 1] != '\n'));
        position.column = ends_line ? 1 : position.column + 1;
        position.line += ends_line;
    }
    return position;
}

int text_hex_digit(int c)
{
    if (c >= '0' && c <= '9') return c - '0';
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10 : -1;
}

/* "#/a/b". Of a long path the end is kept. */
static void put_place(struct text *out, const struct place *place)
{
    struct slice parts[PLACE_PARTS_MAX];
    size_t count = 0;
    for (size_t bytes = 0; place && count < PLACE_PARTS_MAX && bytes + BRIEF_MAX < PLACE_BYTES_MAX; place = place->parent) {
        parts[count] = slice_make(place->name.p, whole_characters(place->name, BRIEF_MAX));
        bytes += parts[count++].n + 1;
    }
    text_put(out, place ? "#/.../" : "#/");
    while (count > 0) {
        text_add(out, parts[--count]);
        if (count > 0) text_put(out, "/");
    }
}

void work_report(struct work *work, const char *type, const struct place *place, const char *format, ...)
{
    if (work->failed || work->findings.count == SCHEMA_MESSAGES_MAX) return;
    char reason[SCHEMA_MESSAGE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    struct text out = {.work = work};
    text_add(&out, work_printf(work, "{errorType:'%s', description:'At ", type));
    put_place(&out, place);
    text_put(&out, ": ");
    text_put(&out, reason);
    out.n = whole_characters(text_slice(&out), SCHEMA_MESSAGE_MAX - 2);
    text_put(&out, "'}");
    if (!work->failed) items_add(work, &work->findings, work_boxed(work, text_slice(&out)));
}
