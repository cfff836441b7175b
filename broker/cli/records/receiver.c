#include "broker/cli/records/receiver.h"

#include "broker/cli/command/progress.h"
#include "broker/cli/reader/decoders.h"
#include "broker/cli/records/java_settings.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/config/setting.h"
#include "common/str.h"
#include "common/writer.h"

#include <signal.h>
#include <time.h>
#include <unistd.h>

#define LOOK_TIMEOUT_MS    2000
#define SEEK_TIMEOUT_MS    30000
#define RESOLVE_TIMEOUT_MS 500
#define LOOK_PERIOD_US     5000000
#define WAITING_PERIOD_US  300000 /* between looks while there is nothing to read */
#define OWN_GROUP_AFTER_US 1000000
#define SLOW_JOIN_US       20000000
#define SERVE_PERIOD_US    20000
#define CLOSE_TIMEOUT_S    10
#define NAME_SLIP_MAX      2
#define PARTITION_KEY_SIZE (TOPIC_NAME_MAX + sizeof ":-2147483648")

struct received_topic {
    struct received_topic *next;
    rd_kafka_topic_t *handle; /* the scout's */
    int32_t partition_count;
    int32_t first_count; /* of the partitions that were there at the start */
};

static void fail_receiver(struct receiver *receiver, const char *what, const char *why)
{
    cli_note(receiver->console->command, "%s: %s", what, why);
    receiver->console->is_broken = true;
}

/* Returns whether the partition was unfinished. */
static bool note_partition_end(struct receiver *receiver, const char *topic, int32_t partition, bool is_at_end)
{
    struct names *unfinished = &receiver->unfinished;
    size_t count_before = unfinished->count;
    char name[PARTITION_KEY_SIZE];
    (void)snprintf(name, sizeof name, "%s:%d", topic, partition);
    for (size_t i = 0; i < unfinished->count; i++)
        if (strcmp(unfinished->at[i], name) == 0) unfinished->at[i] = unfinished->at[--unfinished->count];
    bool was_unfinished = unfinished->count < count_before;
    if (!is_at_end) NAMES_ADD(unfinished, "%s", name);
    return was_unfinished;
}

/* ---- which topics ---- */

/* POSIX lacks Java's \d and (?: ). Before Kafka 2.0 a comma meant "or"; no topic has one in its name. */
bool receiver_compile_pattern(struct console *console, const char *pattern, regex_t *expression)
{
    LOCAL_WRITER(posix, 0);
    bool is_in_class = false, is_in_count = false;
    for (const char *at = pattern; *at; at++) {
        struct slice piece = slice_make(at, *at == '\\' && at[1] ? 2 : 1);
        if (*at == '[' || *at == ']') is_in_class = *at == '[';
        if (*at == '{' || *at == '}') is_in_count = *at == '{';
        if (*at == ',' && !is_in_count) piece = SLICE_LITERAL("|");
        at += strncmp(at, "(?:", 3) == 0 ? 2 : piece.n - 1;
        if (slice_equal_str(piece, "\\d")) piece = slice_str(is_in_class ? "0-9" : "[0-9]");
        if (slice_equal_str(piece, "\\w") && is_in_class) piece = SLICE_LITERAL("[:alnum:]_");
        if (slice_equal_str(piece, "\\-") && is_in_class) piece = SLICE_LITERAL(",--"); /* a range: musl has no [.-.] */
        writer_bytes(&posix, piece);
    }
    int error = regcomp(expression, CONSOLE_TEXT(console, "^(%.*s)$", SLICE_ARG(writer_slice(&posix))), REG_EXTENDED | REG_NOSUB);
    if (!error) return true;
    char why[CONSOLE_ERROR_MAX];
    (void)regerror(error, expression, why, sizeof why);
    cli_note(console->command, "'%s' is not a POSIX regular expression such as 'orders.*|users': %s", pattern, why);
    return false;
}

static bool is_topic_wanted(struct receiver *receiver, const rd_kafka_metadata_topic_t *told)
{
    if (told->err || told->partition_cnt <= receiver->partition) return false;
    if (receiver->topic) return strcmp(told->topic, receiver->topic) == 0;
    if (decoder_is_internal_topic(told->topic) && pairs_flag(&receiver->console->settings, "exclude.internal.topics", true)) return false;
    return regexec(&receiver->expression, told->topic, 0, NULL, 0) == (receiver->is_negated ? REG_NOMATCH : 0);
}

static void tell_missing_topic(const struct receiver *receiver, const rd_kafka_metadata_t *metadata)
{
    const struct cli_command *command = receiver->console->command;
    const rd_kafka_metadata_topic_t *nearest = NULL;
    unsigned least = NAME_SLIP_MAX + 1;
    if (!receiver->topic) {
        cli_note(command, receiver->is_negated ? "there is no topic besides %s; waiting for one" : "no topic matches %s; waiting for one",
                 receiver->pattern);
        return;
    }
    for (int i = 0; i < metadata->topic_cnt; i++) {
        unsigned distance = str_distance(slice_str(receiver->topic), slice_str(metadata->topics[i].topic));
        if (distance < least) least = distance, nearest = &metadata->topics[i];
    }
    if (!nearest)
        cli_note(command, "topic %s is not there; waiting for it", receiver->topic);
    else if (least)
        cli_note(command, "topic %s is not there (did you mean %s?); waiting for it", receiver->topic, nearest->topic);
    else
        cli_note(command, "topic %s has the partitions 0 to %d; waiting for partition %lld", receiver->topic, nearest->partition_cnt - 1,
                 (long long)receiver->partition);
}

/* ---- the scout ---- */

static bool is_read_by_scout(const struct receiver *receiver, int32_t partition)
{
    return !receiver->group && (receiver->partition == RECEIVER_ALL_PARTITIONS || receiver->partition == partition);
}

static struct received_topic *find_or_add_received(struct receiver *receiver, const char *name)
{
    const struct rdkafka *rd = &receiver->console->rd;
    for (struct received_topic *topic = receiver->topics; topic; topic = topic->next)
        if (strcmp(rd->topic_name(topic->handle), name) == 0) return topic;
    struct received_topic *topic = arena_alloc(&receiver->console->arena, sizeof *topic);
    *topic = (struct received_topic){.next = receiver->topics, .handle = rd->topic_new(receiver->scout, name, NULL)};
    if (!topic->handle) return NULL;
    receiver->is_subscribed = false;
    return receiver->topics = topic;
}

/* librdkafka finds the beginning and the end itself, but half a second late unless the partition has reached its broker's thread. The
 * two constants also are the timestamps with which ListOffsets asks for them. They stay where no leader answers. */
static void resolve_first_offsets(struct receiver *receiver, rd_kafka_topic_partition_list_t *list, int64_t offset, int timeout_ms)
{
    if (offset >= 0 || list->cnt == 0) return;
    (void)receiver->console->rd.offsets_for_times(receiver->scout, list, timeout_ms);
    for (int i = 0; i < list->cnt; i++)
        if (list->elems[i].err || list->elems[i].offset < 0) list->elems[i].offset = offset;
}

/* Moves the partitions without an offset to their first record since from_ms. */
static void seek_by_duration(struct receiver *receiver, rd_kafka_topic_partition_list_t *list)
{
    const struct rdkafka *rd = &receiver->console->rd;
    rd_kafka_topic_partition_list_t *times = rd->topic_partition_list_new(list->cnt);
    for (int i = 0; i < list->cnt; i++)
        rd->topic_partition_list_add(times, list->elems[i].topic, list->elems[i].partition)->offset = receiver->from_ms;
    bool is_answered = list->cnt > 0 && !rd->offsets_for_times(receiver->scout, times, SEEK_TIMEOUT_MS);
    for (int i = 0; i < list->cnt; i++)
        if (list->elems[i].offset < 0)
            list->elems[i].offset = is_answered && !times->elems[i].err ? times->elems[i].offset : RD_KAFKA_OFFSET_BEGINNING;
    rd->topic_partition_list_destroy(times);
}

/* By itself the member would find new partitions only after five minutes. Only a response with all topics makes it join again. */
static void refresh_member_metadata(struct receiver *receiver)
{
    const struct rdkafka *rd = &receiver->console->rd;
    const rd_kafka_metadata_t *metadata = NULL;
    if (!rd->metadata(receiver->member, true, NULL, &metadata, LOOK_TIMEOUT_MS)) rd->metadata_destroy(metadata);
}

/* librdkafka waits for such a partition without a word. */
static void report_leaderless_partitions(struct receiver *receiver, const rd_kafka_metadata_topic_t *told)
{
    for (int i = 0; i < told->partition_cnt; i++) {
        int32_t partition = told->partitions[i].id;
        char text[CONSOLE_ERROR_MAX];
        if (told->partitions[i].leader >= 0) continue;
        (void)snprintf(text, sizeof text, "partition %d of %s has no leader", partition, told->topic);
        if (!receiver->stops_at_end) console_warn(receiver->console, text);
        if (!note_partition_end(receiver, told->topic, partition, true)) continue;
        cli_note(receiver->console->command, "%s, so its records are left for the next run; skiff doctor says why", text);
        receiver->has_skipped = true;
    }
}

/* All records of a partition that has appeared since the start are new, so it is read from its beginning. */
static bool follow_topic(struct receiver *receiver, const rd_kafka_metadata_topic_t *told)
{
    const struct rdkafka *rd = &receiver->console->rd;
    struct received_topic *topic = find_or_add_received(receiver, told->topic);
    int64_t offset = receiver->has_looked && receiver->offset < 0 ? RD_KAFKA_OFFSET_BEGINNING : receiver->offset;
    if (!topic) return false;
    if (!receiver->has_looked) topic->first_count = told->partition_cnt;
    if (receiver->places_group) report_leaderless_partitions(receiver, told);
    if (receiver->places_group && receiver->member && topic->partition_count > 0 && topic->partition_count < told->partition_cnt)
        refresh_member_metadata(receiver);
    rd_kafka_topic_partition_list_t *added = rd->topic_partition_list_new(1);
    for (; topic->partition_count < told->partition_cnt; topic->partition_count++)
        if (is_read_by_scout(receiver, topic->partition_count))
            rd->topic_partition_list_add(added, told->topic, topic->partition_count)->offset = offset;
    if (receiver->from_ms && receiver->partition == RECEIVER_ALL_PARTITIONS)
        seek_by_duration(receiver, added);
    else if (receiver->topic)
        resolve_first_offsets(receiver, added, offset, RESOLVE_TIMEOUT_MS);
    bool is_started = true;
    for (int i = 0; i < added->cnt; i++)
        is_started &= rd->consume_start_queue(topic->handle, added->elems[i].partition, added->elems[i].offset, receiver->queue) == 0;
    rd->topic_partition_list_destroy(added);
    return is_started;
}

static void look_for_topics(struct receiver *receiver)
{
    const struct rdkafka *rd = &receiver->console->rd;
    const rd_kafka_metadata_t *metadata = NULL;
    rd_kafka_topic_t *only = receiver->topic && receiver->topics ? receiver->topics->handle : NULL;
    if (rd->metadata(receiver->scout, only == NULL, only, &metadata, LOOK_TIMEOUT_MS) != RD_KAFKA_RESP_ERR_NO_ERROR) return;
    for (int i = 0; i < metadata->topic_cnt; i++)
        if (is_topic_wanted(receiver, &metadata->topics[i]) && !follow_topic(receiver, &metadata->topics[i]))
            fail_receiver(receiver, metadata->topics[i].topic, rd->err2str(rd->last_error()));
    if (!receiver->has_looked && !receiver->topics) {
        tell_missing_topic(receiver, metadata);
        pairs_set(&receiver->console->settings, "auto.offset.reset", "earliest"); /* the same rule, for the member */
    }
    receiver->has_looked = true;
    rd->metadata_destroy(metadata);
}

/* ---- the member ---- */

/* A copy of the list with the starts or the ends of the logs, which the caller destroys. An unknown offset stays `edge`. */
static rd_kafka_topic_partition_list_t *ask_log_edges(struct receiver *receiver, const rd_kafka_topic_partition_list_t *list, int64_t edge)
{
    const struct rdkafka *rd = &receiver->console->rd;
    rd_kafka_topic_partition_list_t *edges = rd->topic_partition_list_new(list->cnt);
    for (int i = 0; i < list->cnt; i++) rd->topic_partition_list_add(edges, list->elems[i].topic, list->elems[i].partition)->offset = edge;
    resolve_first_offsets(receiver, edges, edge, LOOK_TIMEOUT_MS);
    return edges;
}

static void remember_log_end(struct receiver *receiver, const rd_kafka_topic_partition_t *end)
{
    struct slice key = arena_printf(&receiver->console->arena, "%s:%d", end->topic, end->partition);
    if (end->offset < 0 || map_get(&receiver->ends, key)) return;
    int64_t *offset = arena_alloc(&receiver->console->arena, sizeof *offset);
    *offset = end->offset;
    map_put(&receiver->ends, key, offset);
}

/* A partition that is written all the time may never report its end. */
static bool is_behind_log_end(const struct receiver *receiver, const rd_kafka_message_t *message)
{
    char key[PARTITION_KEY_SIZE];
    (void)snprintf(key, sizeof key, "%s:%d", receiver->console->rd.topic_name(message->rkt), message->partition);
    const int64_t *end = map_get(&receiver->ends, slice_str(key));
    return end && message->offset >= *end;
}

static bool has_appeared_since_start(struct receiver *receiver, const rd_kafka_topic_partition_t *partition)
{
    const struct received_topic *topic = find_or_add_received(receiver, partition->topic);
    return !topic || partition->partition >= topic->first_count;
}

/* Sets the offsets at which the partitions begin. The end and "an hour ago" move, so such a beginning is committed at once: otherwise the
 * next run would skip what has been written to a quiet partition in between. */
static void place_group_member(struct receiver *receiver, rd_kafka_t *member, rd_kafka_topic_partition_list_t *list)
{
    struct console *console = receiver->console;
    const struct rdkafka *rd = &console->rd;
    rd_kafka_resp_err_t err = rd->committed(member, list, SEEK_TIMEOUT_MS);
    if (err) {
        fail_receiver(receiver, "cannot read the group's offsets", rd->err2str(err));
        return;
    }
    bool has_moving_start = receiver->from_ms || receiver->offset == RD_KAFKA_OFFSET_END, lacks_offset = false;
    for (int i = 0; i < list->cnt; i++) lacks_offset |= list->elems[i].offset < 0;
    rd_kafka_topic_partition_list_t *starts = ask_log_edges(receiver, list, RD_KAFKA_OFFSET_BEGINNING);
    rd_kafka_topic_partition_list_t *ends = ask_log_edges(receiver, list, RD_KAFKA_OFFSET_END);
    if (receiver->from_ms) seek_by_duration(receiver, list);
    for (int i = 0; i < list->cnt; i++) {
        rd_kafka_topic_partition_t *each = &list->elems[i];
        if (each->offset >= 0 && each->offset < starts->elems[i].offset)
            cli_note(console->command, "the offsets %lld to %lld of partition %d of %s were deleted before the group had read them",
                     (long long)each->offset, (long long)starts->elems[i].offset - 1, each->partition, each->topic);
        bool is_new = each->offset < 0 && !each->err;
        if (each->offset == RD_KAFKA_OFFSET_END || (is_new && receiver->offset == RD_KAFKA_OFFSET_END))
            each->offset = (!receiver->from_ms && has_appeared_since_start(receiver, each) ? starts : ends)->elems[i].offset;
        if (each->offset == RD_KAFKA_OFFSET_END)
            cli_note(console->command, "the end of partition %d of %s is not known, so the group may skip what is written there next",
                     each->partition, each->topic);
        if (receiver->stops_at_end) remember_log_end(receiver, &ends->elems[i]);
    }
    if (has_moving_start && lacks_offset && pairs_flag(&console->settings, "enable.auto.commit", true)) err = rd->commit(member, list, 0);
    if (err) cli_note(console->command, "the offsets at which the group begins are not committed: %s", rd->err2str(err));
    rd->topic_partition_list_destroy(starts);
    rd->topic_partition_list_destroy(ends);
}

static void on_member_rebalance(rd_kafka_t *member, rd_kafka_resp_err_t event, rd_kafka_topic_partition_list_t *partitions, void *user)
{
    struct receiver *receiver = ((struct console *)user)->owner;
    const struct rdkafka *rd = &receiver->console->rd;
    bool is_assigned = event == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    if (is_assigned && receiver->joining_since_us) receiver->joining_us += console_now_us() - receiver->joining_since_us;
    receiver->joining_since_us = is_assigned ? 0 : console_now_us();
    receiver->has_joined = true;
    for (int i = 0; receiver->stops_at_end && i < partitions->cnt; i++)
        note_partition_end(receiver, partitions->elems[i].topic, partitions->elems[i].partition, !is_assigned);
    if (is_assigned && receiver->places_group && partitions->cnt > 0)
        place_group_member(receiver, member, partitions);
    else if (is_assigned && receiver->group && receiver->from_ms && !rd->committed(member, partitions, SEEK_TIMEOUT_MS))
        seek_by_duration(receiver, partitions);
    if (!slice_equal_str(slice_str(rd->rebalance_protocol(member)), "COOPERATIVE")) {
        (void)rd->assign(member, is_assigned && receiver->group ? partitions : NULL);
        return;
    }
    rd_kafka_error_t *error = (is_assigned ? rd->incremental_assign : rd->incremental_unassign)(member, partitions);
    if (!error) return;
    console_warn(receiver->console, rd->err2str(rd->error_code(error)));
    rd->error_destroy(error);
}

/* Only its log says that librdkafka has reset an offset which the partition no longer has. */
static void on_member_log(const rd_kafka_t *, int, const char *facility, const char *text)
{
    if (strcmp(facility, "OFFSET") == 0 && strstr(text, "offset reset") && !strstr(text, "failed to query logical offset"))
        (void)fprintf(stderr, "skiff consume: the group's offset is outside the log, so records may be missing: %s\n", text);
}

/* librdkafka's close succeeds even if its commit is refused. */
static void on_member_commit(rd_kafka_t *, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *, void *user)
{
    struct receiver *receiver = ((struct console *)user)->owner;
    if (err != RD_KAFKA_RESP_ERR__NO_OFFSET) receiver->commit_error = err;
}

static bool open_group_member(struct receiver *receiver)
{
    struct console *console = receiver->console;
    rd_kafka_conf_t *conf = console->rd.conf_new();
    console->rd.conf_set_rebalance_cb(conf, on_member_rebalance);
    if (receiver->places_group) console->rd.conf_set_offset_commit_cb(conf, on_member_commit);
    if (receiver->places_group && pairs_number(&console->settings, "log_level", -1) == 0) {
        pairs_set(&console->settings, "log_level", "4");
        pairs_set(&console->settings, "log.thread.name", "false");
        console->rd.conf_set_log_cb(conf, on_member_log);
    }
    pairs_set(&console->settings, "group.id",
              receiver->group ? receiver->group : CONSOLE_TEXT(console, "console-consumer-%u", console_random() % 100000));
    if (!receiver->group) pairs_set(&console->settings, "partition.assignment.strategy", "range");
    receiver->joining_since_us = console_now_us();
    receiver->member = console_open(console, RD_KAFKA_CONSUMER, conf);
    console->is_broken |= !receiver->member;
    return receiver->member != NULL;
}

static void subscribe_member(struct receiver *receiver)
{
    const struct rdkafka *rd = &receiver->console->rd;
    if (!receiver->member && !open_group_member(receiver)) return;
    rd_kafka_topic_partition_list_t *list = rd->topic_partition_list_new(1);
    for (const struct received_topic *topic = receiver->topics; topic; topic = topic->next)
        (void)rd->topic_partition_list_add(list, rd->topic_name(topic->handle), RD_KAFKA_PARTITION_UA);
    rd_kafka_resp_err_t err = rd->subscribe(receiver->member, list);
    if (err) fail_receiver(receiver, "cannot join the group", rd->err2str(err));
    rd->topic_partition_list_destroy(list);
    receiver->is_subscribed = true;
}

/* ---- receiving ---- */

static bool read_reset_duration(struct receiver *receiver)
{
    const char *reset = pairs_get(&receiver->console->settings, "auto.offset.reset", NULL);
    const struct setting setting = {.type = SETTING_STRING, .range = SETTING_OFFSET_RESET};
    char why[SETTING_REASON_MAX];
    if (!reset || !str_begins_with(slice_str(reset), RESET_BY_DURATION)) return true;
    if (!setting_parse(&setting, slice_str(reset), &(int64_t){0}, why))
        return !cli_failed(receiver->console->command, "auto.offset.reset=%s: it %s", reset, why);
    receiver->from_ms = max_i64(1, (int64_t)time(NULL) * 1000 - setting_duration_ms(strchr(reset, ':')));
    return true;
}

bool receiver_open(struct receiver *receiver)
{
    struct console *console = receiver->console;
    if (!read_reset_duration(receiver) ||
        (receiver->pattern && !receiver_compile_pattern(console, receiver->pattern, &receiver->expression)))
        return false;
    console->owner = receiver;
    receiver->unfinished.arena = &console->arena;
    if (receiver->stops_at_end) pairs_set(&console->settings, "enable.partition.eof", "true");
    pairs_default(&console->settings, "isolation.level", "read_uncommitted");
    /* Partitions start one by one, and the later ones wait behind the fetch for the first, which may be empty. */
    if (!pairs_get(&console->settings, "fetch.wait.max.ms", NULL)) pairs_default(&console->settings, "fetch.max.wait.ms", "100");
    pairs_set(&console->settings, "enable.auto.offset.store", "false");
    pairs_set(&console->settings, "group.id", ""); /* the scout has none */
    if (console_connect(console, false)) receiver->scout = console_open(console, RD_KAFKA_CONSUMER, console->rd.conf_new());
    if (receiver->scout)
        receiver->queue = console->rd.queue_new(receiver->scout);
    else if (receiver->pattern)
        regfree(&receiver->expression);
    receiver->opened_us = console_now_us();
    if (receiver->scout) map_init(&receiver->ends, 0);
    return receiver->scout != NULL;
}

static void serve_receiver(struct receiver *receiver, int64_t now_us)
{
    const struct rdkafka *rd = &receiver->console->rd;
    receiver->serve_at_us = now_us + SERVE_PERIOD_US;
    if (now_us >= receiver->look_at_us) {
        look_for_topics(receiver);
        receiver->look_at_us = console_now_us() + (receiver->topics ? LOOK_PERIOD_US : WAITING_PERIOD_US);
    }
    bool has_own_group = receiver->partition == RECEIVER_ALL_PARTITIONS && now_us > receiver->opened_us + OWN_GROUP_AFTER_US;
    if (receiver->topics && !receiver->is_subscribed && (receiver->group || has_own_group)) subscribe_member(receiver);
    (void)rd->poll(receiver->scout, 0);
    if (!receiver->member) return;
    if (receiver->places_group && !receiver->has_joined && !receiver->has_noted_slow_join && now_us > receiver->opened_us + SLOW_JOIN_US) {
        cli_note(receiver->console->command, "still waiting to join group %s; skiff group describe says why", receiver->group);
        receiver->has_noted_slow_join = true;
    }
    (void)rd->poll(receiver->member, 0);
    rd_kafka_message_t *trouble = receiver->group ? NULL : rd->consumer_poll(receiver->member, 0);
    if (trouble) rd->message_destroy(trouble); /* no record depends on the own group */
}

bool receiver_is_lasting_error(rd_kafka_resp_err_t err)
{
    static const rd_kafka_resp_err_t LASTING[] = {RD_KAFKA_RESP_ERR__FATAL,
                                                  RD_KAFKA_RESP_ERR__BAD_MSG,
                                                  RD_KAFKA_RESP_ERR__BAD_COMPRESSION,
                                                  RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED,
                                                  RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET,
                                                  RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL,
                                                  RD_KAFKA_RESP_ERR_INVALID_GROUP_ID,
                                                  RD_KAFKA_RESP_ERR_INVALID_SESSION_TIMEOUT,
                                                  RD_KAFKA_RESP_ERR_GROUP_MAX_SIZE_REACHED,
                                                  RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED,
                                                  RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED};
    for (size_t i = 0; i < ARRAY_COUNT(LASTING); i++)
        if (LASTING[i] == err) return true;
    return false;
}

static void skip_forbidden_partition(struct receiver *receiver, const rd_kafka_message_t *message)
{
    const struct rdkafka *rd = &receiver->console->rd;
    const char *topic = rd->topic_name(message->rkt);
    cli_note(receiver->console->command, "partition %d of %s is not read, so its records are missing: %s", message->partition, topic,
             rd->err2str(message->err));
    note_partition_end(receiver, topic, message->partition, true);
    receiver->has_skipped = true;
}

rd_kafka_message_t *receiver_next(struct receiver *receiver, int timeout_ms)
{
    const struct rdkafka *rd = &receiver->console->rd;
    int64_t now_us = console_now_us();
    if (now_us >= receiver->serve_at_us) serve_receiver(receiver, now_us);
    rd_kafka_message_t *message = receiver->group && receiver->member ? rd->consumer_poll(receiver->member, timeout_ms)
                                                                      : rd->consume_queue(receiver->queue, timeout_ms);
    if (!message || (!message->err && !(receiver->stops_at_end && is_behind_log_end(receiver, message)))) return message;
    if (receiver->stops_at_end && (!message->err || message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF))
        note_partition_end(receiver, rd->topic_name(message->rkt), message->partition, true);
    else if (receiver->skips_forbidden && receiver->pattern && message->rkt && message->err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
        skip_forbidden_partition(receiver, message);
    else if (receiver_is_lasting_error(message->err))
        fail_receiver(receiver, "cannot continue reading", rd->message_errstr(message));
    else
        console_warn(receiver->console, rd->message_errstr(message));
    rd->message_destroy(message);
    return NULL;
}

void receiver_confirm(struct receiver *receiver, const rd_kafka_message_t *message)
{
    (void)receiver->console->rd.offset_store(message->rkt, message->partition, message->offset);
}

bool receiver_may_go_on(const struct receiver *receiver)
{
    bool is_at_end = receiver->stops_at_end && receiver->has_joined && !receiver->joining_since_us && receiver->unfinished.count == 0;
    return !is_at_end && !console_signal() && !receiver->console->is_broken;
}

/* ---- the end ---- */

static void on_close_overdue(int)
{
    static const char TEXT[] = "skiff: the group's coordinator does not answer; the last offsets may not be committed\n";
    ssize_t written = write(STDERR_FILENO, TEXT, sizeof TEXT - 1);
    (void)written;
    _exit(CLI_FAILED);
}

/* librdkafka's close has no timeout, and waits a whole session for a dead coordinator. */
static void close_group_member(struct receiver *receiver)
{
    const struct rdkafka *rd = &receiver->console->rd;
    struct progress *progress = progress_begin("leaving the group");
    (void)fflush(stdout);
    (void)signal(SIGALRM, on_close_overdue);
    (void)alarm(CLOSE_TIMEOUT_S);
    if (receiver->group || receiver->has_joined) (void)rd->consumer_close(receiver->member);
    if (receiver->places_group) (void)rd->poll(receiver->member, 0); /* calls on_member_commit() */
    rd->destroy_flags(receiver->member, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
    (void)alarm(0);
    progress_end(progress);
    if (!receiver->commit_error) return;
    cli_note(receiver->console->command, "the last commit of group %s has failed, so the next run may print records again: %s",
             receiver->group, rd->err2str(receiver->commit_error));
    receiver->console->is_broken |= receiver_is_lasting_error(receiver->commit_error);
}

bool receiver_close(struct receiver *receiver)
{
    const struct rdkafka *rd = &receiver->console->rd;
    if (receiver->member) close_group_member(receiver);
    for (const struct received_topic *topic = receiver->topics; topic; topic = topic->next) {
        for (int32_t partition = 0; partition < topic->partition_count; partition++)
            if (is_read_by_scout(receiver, partition)) (void)rd->consume_stop(topic->handle, partition);
        rd->topic_destroy(topic->handle);
    }
    map_deinit(&receiver->ends);
    rd->queue_destroy(receiver->queue);
    rd->destroy(receiver->scout);
    if (receiver->pattern) regfree(&receiver->expression);
    return !receiver->console->is_broken && !receiver->has_skipped;
}
