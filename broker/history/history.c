#include "broker/history/history.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mem.h"
#include "common/str.h"

#define FRESH_US       1000000 /* measuring takes O(partitions), and any client may ask */
#define SERIES_KEY_MAX (1 + METRIC_LABELS_MAX * (1 + METRIC_LABEL_BYTES_MAX))

static const struct history_source {
    enum metric_id metric;
    enum history_scope scope;
    enum history_kind kind;
} history_sources[] = {
    {METRIC_MESSAGES_IN, HISTORY_OF_BROKER, HISTORY_RECORDS_IN},       {METRIC_BYTES_IN, HISTORY_OF_BROKER, HISTORY_BYTES_IN},
    {METRIC_BYTES_OUT, HISTORY_OF_BROKER, HISTORY_BYTES_OUT},          {METRIC_TOPIC_MESSAGES_IN, HISTORY_OF_TOPIC, HISTORY_RECORDS_IN},
    {METRIC_TOPIC_BYTES_IN, HISTORY_OF_TOPIC, HISTORY_BYTES_IN},       {METRIC_TOPIC_BYTES_OUT, HISTORY_OF_TOPIC, HISTORY_BYTES_OUT},
    {METRIC_GROUP_OFFSET, HISTORY_OF_GROUP, HISTORY_COMMITTED_OFFSET}, {METRIC_HIGH_WATERMARK, HISTORY_OF_TOPIC, HISTORY_END_OFFSET},
};

/* The value holds from this minute until that of the next point. */
struct history_point {
    int64_t minute, value;
};
struct history_series {
    struct history_point *points;
    uint32_t count, key_size;
    uint64_t seen_in_round;
    uint8_t key[]; /* the place in history_sources[], then each label behind its size */
};

struct history {
    struct env *env;
    void (*measure)(void *user, struct metrics *page);
    void *user;
    struct env_timer timer;
    struct map series;
    size_t bytes;
    uint64_t round;
    int64_t began_ms, minute, measured_us;
    bool has_left_out; /* a series, ever; a new counter may then have begun long ago */
};

/* ---- series ---- */

static struct slice key_of_series(const struct history_series *series) { return slice_make(series->key, series->key_size); }
static size_t series_base_bytes(size_t key_size) { return sizeof(struct history_series) + key_size + sizeof(struct map_entry); }

static void drop_history_series(struct history *history, struct history_series *series)
{
    history->bytes -= series_base_bytes(series->key_size) + series->count * sizeof *series->points;
    (void)map_remove(&history->series, key_of_series(series));
    mem_free(series->points);
    mem_free(series);
}

static void drop_oldest_point(struct history *history, struct history_series *series)
{
    memmove(series->points, series->points + 1, --series->count * sizeof *series->points);
    history->bytes -= sizeof *series->points;
}

static void put_history_point(struct history *history, struct history_series *series, int64_t minute, int64_t value)
{
    struct history_point *last = series->count ? &series->points[series->count - 1] : NULL;
    if (last && last->value == value) return;
    if (last && last->minute == minute) {
        last->value = value;
        return;
    }
    if (last && history->bytes >= HISTORY_BYTES_MAX) drop_oldest_point(history, series);
    series->points = mem_realloc(series->points, series->count + 1, sizeof *series->points);
    series->points[series->count++] = (struct history_point){minute, value};
    history->bytes += sizeof *series->points;
}

static struct history_series *add_history_series(struct history *history, struct slice key)
{
    struct history_series *series = mem_alloc(sizeof *series + key.n);
    series->key_size = (uint32_t)key.n;
    memcpy(series->key, key.p, key.n);
    map_put(&history->series, key_of_series(series), series);
    history->bytes += series_base_bytes(key.n);
    return series;
}

/* ---- sampling ---- */

static struct slice make_series_key(size_t source, const struct metric_sample *sample, uint8_t key[static SERIES_KEY_MAX])
{
    size_t size = 0;
    key[size++] = (uint8_t)source;
    for (const struct slice *label = sample->labels; label < sample->labels + METRIC_LABELS_MAX; label++) {
        key[size++] = (uint8_t)label->n;
        if (label->n) memcpy(key + size, label->p, label->n);
        size += label->n;
    }
    return slice_make(key, size);
}

static void record_history_sample(struct history *history, size_t source, const struct metric_sample *sample)
{
    uint8_t bytes[SERIES_KEY_MAX];
    struct slice key = make_series_key(source, sample, bytes);
    struct history_series *series = map_get(&history->series, key);
    bool is_counter = history_sources[source].kind <= HISTORY_BYTES_OUT;
    if (!series && is_counter && sample->value <= 0) return;
    if (!series && history->bytes >= HISTORY_BYTES_MAX) {
        history->has_left_out = true;
        return;
    }
    if (!series) {
        series = add_history_series(history, key);
        if (is_counter && !history->has_left_out) put_history_point(history, series, 0, 0);
    }
    series->seen_in_round = history->round;
    put_history_point(history, series, history->minute, (int64_t)sample->value);
}

static void age_history_series(struct history *history, struct history_series *series)
{
    if (series->seen_in_round != history->round) put_history_point(history, series, history->minute, HISTORY_UNKNOWN);
    while (series->count > 1 && series->points[1].minute < history->minute - HISTORY_MINUTES) drop_oldest_point(history, series);
    if (series->count == 1 && series->points->value == HISTORY_UNKNOWN) drop_history_series(history, series);
}

/* A sample within a minute is stored for the end of that minute, and is replaced by later ones until then. */
static void sample_history(struct history *history, int64_t minute)
{
    struct metrics page;
    history->minute = max_i64(history->minute, minute); /* the wall clock may be set back */
    history->measured_us = env_now_us(history->env);
    history->round++;
    metrics_init(&page, HISTORY_SERIES_MAX);
    page.now_us = history->measured_us;
    history->measure(history->user, &page);
    for (size_t i = 0; i < ARRAY_COUNT(history_sources); i++)
        for (const struct metric_sample *sample = page.series[history_sources[i].metric].first; sample; sample = sample->next)
            record_history_sample(history, i, sample);
    history->has_left_out |= page.left_out > 0;
    metrics_deinit(&page);
    MAP_FOR_EACH (&history->series, struct history_series, series) age_history_series(history, series);
}

static void on_history_timer(struct env_timer *timer, int64_t now_us)
{
    struct history *history = CONTAINER_OF(timer, struct history, timer);
    int64_t wall_ms = env_wall_ms(history->env), minute = (wall_ms + HISTORY_MINUTE_MS / 2) / HISTORY_MINUTE_MS;
    sample_history(history, minute);
    env_timer_set(history->env, timer, now_us + ((minute + 1) * HISTORY_MINUTE_MS - wall_ms) * 1000);
}

struct history *history_create(struct env *env, void (*measure)(void *user, struct metrics *page), void *user)
{
    struct history *history = mem_alloc(sizeof *history);
    *history = (struct history){.env = env, .measure = measure, .user = user, .began_ms = env_wall_ms(env)};
    map_init(&history->series, env_random64(env));
    env_timer_init(&history->timer, on_history_timer);
    env_timer_set(env, &history->timer, env_now_us(env) + (HISTORY_MINUTE_MS - history->began_ms % HISTORY_MINUTE_MS) * 1000);
    return history;
}

void history_destroy(struct history *history)
{
    if (!history) return;
    env_timer_clear(history->env, &history->timer);
    MAP_FOR_EACH (&history->series, struct history_series, series) drop_history_series(history, series);
    map_deinit(&history->series);
    mem_free(history);
}

/* ---- reading ---- */

static struct slice series_label(const struct history_series *series, size_t index)
{
    const uint8_t *at = series->key + 1;
    for (size_t i = 0; i < index; i++) at += 1 + *at;
    return slice_make(at + 1, *at);
}

static bool is_series_wanted(const struct history_series *series, enum history_scope scope, struct slice name)
{
    return history_sources[series->key[0]].scope == scope && slice_equal(series_label(series, 0), name);
}

static struct api_versions_response_skiff_history describe_history_series(const struct history_series *series, struct arena *arena)
{
    const struct history_source *source = &history_sources[series->key[0]];
    size_t topic_label = source->scope == HISTORY_OF_GROUP;
    int64_t partition = -1;
    if (source->kind > HISTORY_BYTES_OUT) (void)str_parse_i64(series_label(series, topic_label + 1), &partition);
    struct api_versions_response_skiff_history out = {.kind = (int8_t)source->kind,
                                                      .topic = arena_copy(arena, series_label(series, topic_label)),
                                                      .partition = (int32_t)partition,
                                                      .points = arena_calloc(arena, series->count, sizeof *out.points),
                                                      .points_count = (int32_t)series->count};
    for (uint32_t i = 0; i < series->count; i++) {
        out.points[i].minute = (int32_t)series->points[i].minute;
        out.points[i].value = series->points[i].value;
    }
    return out;
}

int64_t history_began_ms(const struct history *history) { return history->began_ms; }

void history_describe(struct history *history, enum history_scope scope, struct slice name, struct arena *arena,
                      struct api_versions_response *response)
{
    size_t count = 0;
    if (history->round == 0 || env_now_us(history->env) - history->measured_us >= FRESH_US)
        sample_history(history, env_wall_ms(history->env) / HISTORY_MINUTE_MS + 1);
    response->skiff_history_is_partial = history->has_left_out || history->bytes >= HISTORY_BYTES_MAX;
    MAP_FOR_EACH (&history->series, const struct history_series, series) count += is_series_wanted(series, scope, name);
    response->skiff_history = arena_calloc(arena, count, sizeof *response->skiff_history);
    MAP_FOR_EACH (&history->series, const struct history_series, series)
        if (is_series_wanted(series, scope, name))
            response->skiff_history[response->skiff_history_count++] = describe_history_series(series, arena);
}
