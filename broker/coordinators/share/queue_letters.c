/* Writes a dead letter for each record that was rejected or has used up its deliveries (KIP-1191), and then archives the record. A letter
 * may be written twice. If the settings or the topic refuse it, it waits until somebody repairs that. Only without
 * errors.deadletterqueue.required the record is then archived without a letter, as in Kafka. See queues_internal.h. */
#include "broker/coordinators/share/queues_internal.h"

#include "broker/cluster/group_settings.h"
#include "broker/coordinators/share/core/share_runs.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "controller/metadata/features.h"
#include "controller/metadata/safe_defaults.h"
#include "proto/api.h"
#include "proto/records/delay_header.h"
#include "proto/records/record_batch.h"

#define LETTERS_MAX        1000
#define LETTERS_BYTES      (256 << 10) /* a batch ends at the first letter beyond this */
#define LETTERS_PAUSE_US   200000
#define REFUSED_PAUSE_US   1000000
#define LETTERS_STUCK_US   10000000
#define LETTERS_TIMEOUT_MS 10000
#define LETTERS_VERSION    9 /* of Produce */

static bool has_own_letter_topic(const struct queue *queue)
{
    const struct image *image = queue->queues->options.image;
    return image_feature_level(image, FEATURE_SHARE) >= 2 &&
           !group_settings_is(image, queue->key.group, GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME, "");
}

static bool are_letters_required(const struct queue *queue)
{
    return setting_number_in_force(queue->queues->options.image, queue->queues->options.config, CONFIG_ERRORS_DEADLETTERQUEUE_REQUIRED);
}

/* A record of the default topic stays there anyway. A letter about it could be rejected in its turn, and so on without end. */
bool queue_has_letter_topic(const struct queue *queue, const struct image_topic *source)
{
    return has_own_letter_topic(queue) || (are_letters_required(queue) && strcmp(source->name, DEAD_LETTER_TOPIC) != 0);
}

static struct slice letter_topic_name(const struct queue *queue)
{
    if (!has_own_letter_topic(queue)) return SLICE_LITERAL(DEAD_LETTER_TOPIC);
    return slice_str(group_settings_text(queue->queues->options.image, queue->key.group, GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME));
}

static const struct image_topic *letter_topic(const struct queue *queue)
{
    return image_topic_by_name(queue->queues->options.image, letter_topic_name(queue));
}

static void pause_letters(struct queue *queue) { queue->letters.pause_until_us = env_now_us(queue->queues->env) + LETTERS_PAUSE_US; }

static void end_letters(struct queue *queue)
{
    share_window_archive(&queue->window, queue->letters.span.first, queue->letters.span.last);
    queue->letters.size = LETTERS_MANY;
    queue->letters.is_refused = false;
    queue->letters.began_us = 0;
    queue_wake(queue);
}

static void give_up_letters(struct queue *queue, const char *why)
{
    struct queues *queues = queue->queues;
    const struct share_span *span = &queue->letters.span;
    queues->lost_letter_count += (uint64_t)(span->last - span->first + 1);
    log_line_limited(env_logger(queues->env), &queues->letter_log, env_now_us(queues->env), "dead letters that were not written", "queues",
                     "share group %.*s gives up offsets %lld-%lld of %s-%d without a dead letter in '%.*s': %s",
                     SLICE_ARG(queue->key.group), (long long)span->first, (long long)span->last,
                     image_topic_by_id(queues->options.image, queue->key.topic_id)->name, queue->key.partition,
                     SLICE_ARG(letter_topic_name(queue)), why);
    end_letters(queue);
}

static void on_letters_refused(struct queue *queue, const char *why)
{
    struct queues *queues = queue->queues;
    if (!are_letters_required(queue) || MUTANT("share_drops_refused_letters")) {
        give_up_letters(queue, why);
        return;
    }
    log_line_limited(env_logger(queues->env), &queues->letter_log, env_now_us(queues->env), "dead letters that wait", "queues",
                     "share group %.*s cannot write dead letters for %s-%d to '%.*s', so they wait: %s", SLICE_ARG(queue->key.group),
                     image_topic_by_id(queues->options.image, queue->key.topic_id)->name, queue->key.partition,
                     SLICE_ARG(letter_topic_name(queue)), why);
    queue->letters.is_refused = true;
    queue->letters.pause_until_us = env_now_us(queues->env) + REFUSED_PAUSE_US;
}

/* ---- the batch ---- */

static void add_letter(const struct queue *queue, struct record_batch_builder *builder, int64_t offset, const struct record *original)
{
    const struct share_span *span = &queue->letters.span;
    bool is_rejected = span->is_rejected || span->deliveries < queue->rules.delivery_limit; /* a loaded state does not say */
    LOCAL_ARENA(arena, SIZE_MAX);
    const struct record_header headers[] = {
        {SLICE_LITERAL("__dlq.errors.topic"), slice_str(image_topic_by_id(queue->queues->options.image, queue->key.topic_id)->name)},
        {SLICE_LITERAL("__dlq.errors.partition"), arena_printf(&arena, "%d", queue->key.partition)},
        {SLICE_LITERAL("__dlq.errors.offset"), arena_printf(&arena, "%lld", (long long)offset)},
        {SLICE_LITERAL("__dlq.errors.group"), queue->key.group},
        {SLICE_LITERAL("__dlq.errors.delivery.count"), arena_printf(&arena, "%d", span->deliveries)},
        {SLICE_LITERAL("__dlq.errors.message"),
         slice_str(is_rejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold.")},
    };
    record_batch_builder_add(builder, env_wall_ms(queue->queues->env), original ? original->key : SLICE_NULL,
                             original ? original->value : SLICE_NULL, headers, ARRAY_COUNT(headers));
}

/* Adds the letters that come before `end`, without their originals. Returns whether one for `end` is wanted, too. */
static bool add_letters_before(const struct queue *queue, struct record_batch_builder *builder, int64_t end)
{
    const struct share_span *span = &queue->letters.span;
    for (int64_t offset; (offset = span->first + builder->count) <= span->last && record_batch_builder_size(builder) < LETTERS_BYTES;) {
        if (offset >= end) return true;
        add_letter(queue, builder, offset, NULL);
    }
    return false;
}

/* Returns false if it has stopped at a batch that needs libsnappy. Its letters wait, or they would lack their originals for good. */
static bool add_copied_letters(const struct queue *queue, struct record_batch_builder *builder, struct slice batches)
{
    bool wants_more = true;
    for (struct record_batch batch; wants_more && record_batch_parse(batches, &batch) == ERR_OK;) {
        struct record_iterator records;
        enum err err = record_iterator_init(&records, &batch, SHARE_OPENED_BYTES_MAX);
        for (struct record record; !err && wants_more && record_iterator_next(&records, &record);) {
            wants_more = add_letters_before(queue, builder, record.offset);
            if (wants_more && record.offset == queue->letters.span.first + builder->count)
                add_letter(queue, builder, record.offset, &record);
        }
        record_iterator_deinit(&records);
        if (err == ERR_NO_SNAPPY) return false;
        wants_more = wants_more && add_letters_before(queue, builder, record_batch_next_offset(&batch));
        batches = slice_make(batches.p + batch.bytes.n, batches.n - batch.bytes.n);
    }
    return true;
}

/* ---- the way to the topic ---- */

static void on_letters_produced(struct peer_call *call, const void *message, int64_t)
{
    struct queue *queue = CONTAINER_OF(call, struct queue, letters.produce);
    struct queue_letters *letters = &queue->letters;
    const struct produce_response *response = message;
    bool has_answer = response && response->responses_count == 1 && response->responses->partition_responses_count == 1;
    enum kafka_error error = has_answer ? response->responses->partition_responses->error_code : KAFKA_REQUEST_TIMED_OUT;
    bool is_too_large = error == KAFKA_MESSAGE_TOO_LARGE || error == KAFKA_RECORD_LIST_TOO_LARGE;
    queue_wake(queue);
    if (!error || MUTANT("share_letter_not_awaited")) {
        queue->queues->letter_count += (uint64_t)(letters->span.last - letters->span.first + 1);
        end_letters(queue);
    } else if (is_too_large && letters->span.last > letters->span.first)
        letters->size = LETTERS_SINGLE;
    else if (is_too_large && letters->had_copy)
        letters->size = LETTERS_BARE;
    else if (kafka_error_is_retriable(error))
        pause_letters(queue);
    else
        on_letters_refused(queue, kafka_error_name(error));
}

/* `batches` has the originals, or is empty. */
static void send_letters(struct queue *queue, struct slice batches)
{
    struct queue_letters *letters = &queue->letters;
    const struct image_topic *topic = letter_topic(queue);
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    if (!topic) return;
    record_batch_spec_init(&spec);
    record_batch_builder_init(&builder, &spec);
    if (!add_copied_letters(queue, &builder, batches) && builder.count == 0) {
        record_batch_builder_deinit(&builder);
        pause_letters(queue);
        return;
    }
    letters->had_copy = builder.count > 0;
    if (!letters->had_copy) (void)add_letters_before(queue, &builder, INT64_MAX);
    letters->span.last = letters->span.first + builder.count - 1;
    struct buf *batch = record_batch_builder_finish(&builder);
    struct produce_request_partition_data partition = {queue->key.partition % topic->partition_count, buf_slice(batch)};
    struct produce_request_topic_data data = {.name = letter_topic_name(queue), .partition_data = &partition, .partition_data_count = 1};
    const struct produce_request request = {.acks = -1, .timeout_ms = LETTERS_TIMEOUT_MS / 2, .topic_data = &data, .topic_data_count = 1};
    letters->produce = (struct peer_call){
        .api_key = API_PRODUCE, .api_version = LETTERS_VERSION, .timeout_ms = LETTERS_TIMEOUT_MS, .done = on_letters_produced};
    letters->produce.needs_principal =
        has_own_letter_topic(queue) && queue->queues->options.config->values[CONFIG_AUTHORIZER_CLASS_NAME].text.n > 0;
    if (!peer_send(queue->queues->peers, &letters->produce, topic->partitions[partition.index].leader, &request)) pause_letters(queue);
    buf_unref(batch);
}

/* If the log has lost the first original, the others are read in the next round. */
static void on_originals_read(struct queue *queue, const struct read_wish *wish, const struct read_outcome *outcome)
{
    if (outcome->log_start > wish->offset) queue->letters.span.last = min_i64(queue->letters.span.last, outcome->log_start - 1);
    if (outcome->buf || outcome->error == KAFKA_OFFSET_OUT_OF_RANGE)
        send_letters(queue, outcome->buf ? outcome->batches : SLICE_LITERAL(""));
    else
        pause_letters(queue);
}

/* Why the group's topic may not be used; NULL: it may, or is to be created. */
static const char *letter_topic_flaw(const struct queue *queue, const struct image_topic *topic)
{
    const struct config *config = queue->queues->options.config;
    struct slice name = letter_topic_name(queue), prefix = slice_str(config_text(config, CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX));
    if (!has_own_letter_topic(queue)) return NULL;
    if (name.n < prefix.n || !slice_equal(slice_make(name.p, prefix.n), prefix))
        return "its name does not begin with errors.deadletterqueue.topic.name.prefix";
    if (topic)
        return topic_own_number(topic, TOPIC_CONFIG_ERRORS_DEADLETTERQUEUE_GROUP_ENABLE)
                   ? NULL
                   : "the topic lacks errors.deadletterqueue.group.enable=true";
    return config_flag(config, CONFIG_ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE)
               ? NULL
               : "there is no such topic, and errors.deadletterqueue.auto.create.topics.enable is false";
}

void queue_write_letters(struct queue *queue, int64_t now_us)
{
    const struct queues_options *options = &queue->queues->options;
    struct queue_letters *letters = &queue->letters;
    const struct share_span *span = letters->read || peer_call_is_pending(&letters->produce) || now_us < letters->pause_until_us
                                        ? NULL
                                        : share_window_dead_letters(&queue->window);
    if (!span) return;
    const struct image_topic *topic = letter_topic(queue);
    const char *flaw = letter_topic_flaw(queue, topic);
    letters->span = *span;
    if (letters->began_us == 0) letters->began_us = now_us;
    if (!queue->rules.has_dead_letters)
        end_letters(queue);
    else if (flaw)
        on_letters_refused(queue, flaw);
    else if (!topic) {
        options->create_topic(options->user, letter_topic_name(queue));
        pause_letters(queue);
    } else {
        letters->span.last = min_i64(span->last, span->first + (letters->size == LETTERS_MANY ? LETTERS_MAX - 1 : 0));
        /* All groups share the default topic, so its readers must not get their records. */
        if (letters->size != LETTERS_BARE && has_own_letter_topic(queue) &&
            group_settings_is(options->image, queue->key.group, GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_COPY_RECORD_ENABLE, "true"))
            queue_read_start(queue, &letters->read, (struct read_wish){.offset = span->first, .bytes_max = LETTERS_BYTES},
                             on_originals_read);
        else
            send_letters(queue, SLICE_LITERAL(""));
    }
}

int64_t queue_count_waiting_letters(const struct queue *queue, int64_t now_us)
{
    bool is_stuck = queue->letters.is_refused || (queue->letters.began_us > 0 && now_us - queue->letters.began_us > LETTERS_STUCK_US);
    return queue->phase == QUEUE_SERVING && is_stuck ? share_window_count_archiving(&queue->window) : 0;
}

void queue_cancel_letters(struct queue *queue)
{
    queue_read_cancel(&queue->letters.read);
    peer_cancel(&queue->letters.produce);
    queue->letters = (struct queue_letters){0};
}
