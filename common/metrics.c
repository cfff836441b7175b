#include "common/metrics.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/charset.h"
#include "common/map.h"
#include "common/str.h"

#include <stdarg.h>
#include <stdio.h>

#define EXACT_MAX 9007199254740992.0 /* 2^53: a double holds every whole number up to this one */

const struct metric metric_table[METRIC_COUNT] = {
#define METRIC(id, type_, name_, labels_, kafka_name_, kafka_labels_, help_)                                                               \
    [METRIC_##id] = {.name = (name_),                                                                                                      \
                     .labels = (labels_),                                                                                                  \
                     .kafka_name = (kafka_name_),                                                                                          \
                     .kafka_labels = (kafka_labels_),                                                                                      \
                     .help = (help_),                                                                                                      \
                     .type = METRIC_TYPE_##type_},
#include "common/metrics.def"
#undef METRIC
};

const char *metric_type_name(enum metric_type type)
{
    static const char *const names[] = {"counter", "gauge", "histogram"};
    ASSERT((size_t)type < ARRAY_COUNT(names));
    return names[type];
}

/* ---- a page -------------------------------------------------------------------------------------------------------- */

void metrics_init(struct metrics *m, uint32_t series_max)
{
    *m = (struct metrics){.series_max = series_max};
    arena_init(&m->arena, SIZE_MAX);
}

void metrics_deinit(struct metrics *m) { arena_deinit(&m->arena); }

static size_t label_count(const char *names)
{
    size_t count = *names ? 1 : 0;
    for (; *names; names++) count += *names == ',';
    return count;
}

static bool can_show(struct slice label)
{
    if (label.n > METRIC_LABEL_BYTES_MAX) return false;
    for (size_t at = 0, size = 0; at < label.n; at += size)
        if ((size = charset_utf8_size(label.p + at, label.n - at)) == 0) return false;
    return true;
}

static struct metric_sample *add_sample(struct metrics *m, enum metric_id id, const struct slice *labels)
{
    struct metric_series *series = &m->series[id];
    size_t count = label_count(metric_table[id].labels);
    ASSERT(count <= METRIC_LABELS_MAX);
    ASSERT_IMPLIES(count > 0, labels != NULL);
    bool is_shown = count == 0 || series->count < m->series_max;
    for (size_t i = 0; is_shown && i < count; i++) is_shown = can_show(labels[i]);
    if (!is_shown) {
        m->left_out++;
        return NULL;
    }
    struct metric_sample *sample = arena_alloc(&m->arena, sizeof *sample);
    for (size_t i = 0; i < count; i++) sample->labels[i] = arena_copy(&m->arena, labels[i]);
    if (series->last)
        series->last->next = sample;
    else
        series->first = sample;
    series->last = sample;
    series->count++;
    return sample;
}

void metrics_put(struct metrics *m, enum metric_id id, double value)
{
    ASSERT(*metric_table[id].labels == '\0');
    metrics_put_labelled(m, id, NULL, value);
}

void metrics_put_labelled(struct metrics *m, enum metric_id id, const struct slice *labels, double value)
{
    ASSERT(metric_table[id].type != METRIC_TYPE_HISTOGRAM);
    struct metric_sample *sample = add_sample(m, id, labels);
    if (sample) sample->value = value;
}

void metrics_put_histogram(struct metrics *m, enum metric_id id, const struct slice *labels, const struct histogram *histogram)
{
    ASSERT(metric_table[id].type == METRIC_TYPE_HISTOGRAM);
    struct metric_sample *sample = add_sample(m, id, labels);
    if (!sample) return;
    sample->histogram = arena_alloc(&m->arena, sizeof *histogram);
    *sample->histogram = *histogram;
}

/* ---- several pages ------------------------------------------------------------------------------------------------- */

/* What all shards see alike, or what is no amount, is not added up. The worst of them counts. */
static double merge_values(enum metric_id id, double a, double b)
{
    static const enum {
        ADDED,
        HIGHEST,
        LOWEST
    } rules[METRIC_COUNT] = {
        [METRIC_METADATA_INDEX] = LOWEST,      [METRIC_CERTIFICATE_EXPIRY] = LOWEST,   [METRIC_DIR_FREE_BYTES] = LOWEST,
        [METRIC_DIR_FULL_IN_SECONDS] = LOWEST, [METRIC_SCRUB_PASSES] = LOWEST,         [METRIC_DIR_SIZE_BYTES] = HIGHEST,
        [METRIC_DIR_SCARCE] = HIGHEST,         [METRIC_LINK_LAG_SECONDS] = HIGHEST,    [METRIC_OFFLINE_DIRS] = HIGHEST,
        [METRIC_FULL_DIRS] = HIGHEST,          [METRIC_CLEANER_DIRTY_RATIO] = HIGHEST, [METRIC_CLEANER_OVERDUE_SECONDS] = HIGHEST,
        [METRIC_STALLED_DIRS] = HIGHEST,       [METRIC_LIMIT_USED] = HIGHEST};
    return rules[id] == ADDED ? a + b : (rules[id] == HIGHEST) == (a > b) ? a : b;
}

static struct slice key_of_sample(struct arena *arena, const struct metric_sample *sample)
{
    const struct slice *labels = sample->labels;
    _Static_assert(METRIC_LABELS_MAX == 3, "the key has all labels");
    return arena_printf(arena, "%zu %zu %.*s%.*s%.*s", labels[0].n, labels[1].n, SLICE_ARG(labels[0]), SLICE_ARG(labels[1]),
                        SLICE_ARG(labels[2]));
}

void metrics_merge_one(struct metrics *into, const struct metrics *from, enum metric_id id)
{
    LOCAL_ARENA(keys, SIZE_MAX);
    LOCAL_MAP(known, (uint64_t)from->now_us);
    for (struct metric_sample *ours = into->series[id].first; ours; ours = ours->next) map_put(&known, key_of_sample(&keys, ours), ours);
    for (const struct metric_sample *theirs = from->series[id].first; theirs; theirs = theirs->next) {
        struct metric_sample *ours = map_get(&known, key_of_sample(&keys, theirs));
        if (ours && ours->histogram)
            histogram_merge(ours->histogram, theirs->histogram, from->now_us);
        else if (ours)
            ours->value = merge_values(id, ours->value, theirs->value);
        else if (theirs->histogram)
            metrics_put_histogram(into, id, theirs->labels, theirs->histogram);
        else
            metrics_put_labelled(into, id, theirs->labels, theirs->value);
    }
}

void metrics_merge(struct metrics *into, const struct metrics *from)
{
    into->now_us = from->now_us;
    into->left_out += from->left_out;
    for (enum metric_id id = 0; id < METRIC_COUNT; id++) metrics_merge_one(into, from, id);
}

/* ---- text ---------------------------------------------------------------------------------------------------------- */

static void put_metric(struct writer *out, const char *format, ...) PRINTF_LIKE(2, 3);
static void put_metric(struct writer *out, const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    ASSERT(size >= 0 && (size_t)size < sizeof text);
    writer_bytes(out, slice_make(text, (size_t)size));
}

static void put_number(struct writer *out, double value)
{
    if (value > -EXACT_MAX && value < EXACT_MAX && value == (double)(long long)value)
        put_metric(out, " %lld\n", (long long)value);
    else
        put_metric(out, " %.9g\n", value);
}

static void put_escaped(struct writer *out, struct slice value)
{
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if (c == '\\' || c == '"' || c == '\n') writer_u8(out, '\\');
        writer_u8(out, c == '\n' ? 'n' : c);
    }
}

/* One line's name and labels; `extra` is a last label, NULL: none. */
struct line {
    const char *name, *suffix;
    const char *labels;
    const char *extra_name, *extra;
};

static void put_head(struct writer *out, const struct line *line, const struct metric_sample *sample)
{
    struct slice rest = slice_str(line->labels), name;
    char before = '{';
    put_metric(out, "%s%s", line->name, line->suffix);
    for (size_t i = 0; rest.n > 0 && str_split(&rest, ',', &name); i++) {
        put_metric(out, "%c%.*s=\"", before, SLICE_ARG(name));
        put_escaped(out, sample->labels[i]);
        writer_u8(out, '"');
        before = ',';
    }
    if (line->extra) put_metric(out, "%c%s=\"%s\"", before, line->extra_name, line->extra);
    if (line->extra || *line->labels) writer_u8(out, '}');
}

static void put_line(struct writer *out, struct line line, const struct metric_sample *sample, double value)
{
    put_head(out, &line, sample);
    put_number(out, value);
}

static void put_buckets(struct writer *out, struct line line, const struct metric_sample *sample)
{
    const struct histogram *h = sample->histogram;
    struct line bucket = line, sum = line, count = line;
    uint64_t total = 0;
    char bound[32] = "+Inf";
    bucket.suffix = "_bucket", bucket.extra_name = "le", bucket.extra = bound;
    sum.suffix = "_sum", count.suffix = "_count";
    for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        total += h->counts[i];
        if (i < HISTOGRAM_BOUNDS)
            (void)snprintf(bound, sizeof bound, "%.9g", (double)histogram_bounds_us[i] / 1e6);
        else
            (void)snprintf(bound, sizeof bound, "+Inf");
        put_line(out, bucket, sample, (double)total);
    }
    put_line(out, sum, sample, (double)h->sum_us / 1e6);
    put_line(out, count, sample, (double)h->count);
}

static void put_quantiles(struct writer *out, struct line line, const struct metric_sample *sample, int64_t now_us)
{
    static const char *const quantiles[] = {"0.5", "0.75", "0.95", "0.98", "0.99", "0.999"};
    static const double values[] = {0.5, 0.75, 0.95, 0.98, 0.99, 0.999};
    const struct histogram *h = sample->histogram;
    struct line quantile = line, sum = line, count = line;
    quantile.extra_name = "quantile";
    sum.suffix = "_sum", count.suffix = "_count";
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        quantile.extra = quantiles[i];
        put_line(out, quantile, sample, histogram_quantile_us(h, values[i], now_us) / 1e3);
    }
    put_line(out, sum, sample, (double)h->sum_us / 1e3);
    put_line(out, count, sample, (double)h->count);
}

static bool has_samples(const struct metrics *const *pages, size_t count, size_t id)
{
    for (size_t i = 0; i < count; i++)
        if (pages[i]->series[id].first) return true;
    return false;
}

static void put_samples(const struct metrics *const *pages, size_t count, size_t id, bool is_kafka, struct writer *out)
{
    const struct metric *metric = &metric_table[id];
    struct line line = {
        .name = is_kafka ? metric->kafka_name : metric->name, .suffix = "", .labels = is_kafka ? metric->kafka_labels : metric->labels};
    for (size_t i = 0; i < count; i++)
        for (const struct metric_sample *sample = pages[i]->series[id].first; sample; sample = sample->next)
            if (!sample->histogram)
                put_line(out, line, sample, sample->value);
            else if (is_kafka)
                put_quantiles(out, line, sample, pages[i]->now_us);
            else
                put_buckets(out, line, sample);
}

static void put_type(struct writer *out, const char *name, const char *help, const char *type)
{
    put_metric(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* Writes all rows with the Kafka name of row `first`, when it is called for the first of them. */
static void put_kafka_family(const struct metrics *const *pages, size_t count, size_t first, struct writer *out)
{
    const struct metric *metric = &metric_table[first];
    bool has_any = false;
    for (size_t id = 0; id < METRIC_COUNT; id++) {
        if (strcmp(metric_table[id].kafka_name, metric->kafka_name) != 0) continue;
        if (id < first) return; /* an earlier row has the same name: they were written with that one */
        has_any |= has_samples(pages, count, id);
    }
    if (!has_any) return;
    put_type(out, metric->kafka_name, metric->help, metric->type == METRIC_TYPE_HISTOGRAM ? "summary" : metric_type_name(metric->type));
    for (size_t id = first; id < METRIC_COUNT; id++)
        if (strcmp(metric_table[id].kafka_name, metric->kafka_name) == 0) put_samples(pages, count, id, true, out);
}

void metrics_write(const struct metrics *const *pages, size_t count, struct writer *out)
{
    for (size_t id = 0; id < METRIC_COUNT; id++) {
        if (!has_samples(pages, count, id)) continue;
        put_type(out, metric_table[id].name, metric_table[id].help, metric_type_name(metric_table[id].type));
        put_samples(pages, count, id, false, out);
    }
    for (size_t id = 0; id < METRIC_COUNT; id++)
        if (*metric_table[id].kafka_name) put_kafka_family(pages, count, id, out);
}
