/* What a member of a share group does at one broker: it fetches, and decides about each record. See share_client.h.
 *
 * Unlike the Java client it keeps its records when a session ends, and may acknowledge one twice. So the broker gets late acknowledgements,
 * which it must refuse. */
#include "tests/sim/workloads/share_client.h"

#include "proto/api.h"

#include <stdlib.h>

#define SHARE_VERSION      2
#define REQUEST_TIMEOUT_US (3 * (int64_t)SIM_SECOND)
#define IDLE_US            (60 * SIM_MS)
#define RECORDS_MAX        20 /* that a fetch asks for */
#define POISON_EVERY       37 /* every member releases such an offset */
#define SLOW_EVERY         41 /* the first delivery of such an offset takes longer than a lock lasts */
#define SESSION_CLOSE      (-1)

#define HELD_FOR_EACH(link, held) for (struct held_record *held = (link)->held; held < (link)->held + (link)->held_count; held++)

static struct prng *link_prng(const struct share_link *link) { return &link->member->client->prng; }
static struct workload *link_workload(const struct share_link *link) { return link->member->client->workload; }
static struct share_place held_place(const struct share_link *link, const struct held_record *held)
{
    return (struct share_place){link->member->group, held->partition, held->offset};
}

static void wake_link(struct share_link *link, int64_t mean_us)
{
    struct client *client = link->member->client;
    env_timer_set(client->env, &link->timer, env_now_us(client->env) + client_pause_us(client, mean_us));
}

/* ---- the end of a request ------------------------------------------------------------------------------------------ */

static void end_link_acks(struct share_link *link, uint32_t partition, int16_t error)
{
    struct share_member *member = link->member;
    bool repeats = share_has_mishap(member, 1) || (error == KAFKA_NETWORK_EXCEPTION && prng_chance(link_prng(link), 1, 2));
    uint32_t kept = 0;
    HELD_FOR_EACH (link, held) {
        bool is_ended = held->partition == partition && held->is_sent;
        if (is_ended) {
            share_history_end_ack(share_history_of(member), held_place(link, held), held->type, held->delivery, error,
                                  &link->asking[partition]);
            held->is_sent = false;
        }
        if (is_ended && error && error != KAFKA_NETWORK_EXCEPTION && link->must_succeed[partition])
            verdict_fail(link_workload(link)->verdict, "S-LOCK", "%s gets %s for offset %lld of partition %u, within its lock", member->id,
                         kafka_error_name(error), (long long)held->offset, partition);
        if (!is_ended || repeats || (held->type == MODEL_RENEW && !error)) link->held[kept++] = *held;
    }
    link->held_count = kept;
}

/* What the answer has not mentioned ends with this error. */
static void end_link_request(struct share_link *link, int16_t error)
{
    for (uint32_t p = 0; p < SHARE_PARTITIONS; p++) end_link_acks(link, p, error);
    link->fetching = 0;
}

static void drop_link_connection(struct share_link *link, bool may_linger)
{
    struct share_member *member = link->member;
    for (uint32_t p = 0; p < SHARE_PARTITIONS; p++) {
        struct shared_partition *partition = &share_history_of(member)->groups[member->group].partitions[p];
        *(may_linger ? &partition->lingering_count : &partition->lost_count) += link->fetching >> p & 1;
    }
    end_link_request(link, KAFKA_NETWORK_EXCEPTION);
    if (link->channel) channel_close(link->channel);
    link->channel = NULL;
    link->session_epoch = 0;
    link->is_served = false;
    share_history_let_go(share_history_of(member), member->group, member->number);
}

/* ---- answers ------------------------------------------------------------------------------------------------------- */

static int compare_held_records(const void *left, const void *right)
{
    const struct held_record *a = left, *b = right;
    return a->partition != b->partition ? (int)a->partition - (int)b->partition : (int)(a->offset - b->offset);
}

static struct held_record *find_held_record(struct share_link *link, uint32_t partition, int64_t offset)
{
    HELD_FOR_EACH (link, held)
        if (held->partition == partition && held->offset == offset) return held;
    return NULL;
}

static bool is_acquired_in(const struct share_fetch_response_partitions *answer, int64_t offset)
{
    for (int32_t i = 0; i < answer->acquired_records_count; i++)
        if (answer->acquired_records[i].first_offset <= offset && offset <= answer->acquired_records[i].last_offset) return true;
    return false;
}

static void read_shared_batch(struct share_link *link, uint32_t partition, const struct share_fetch_response_partitions *answer,
                              const struct record_batch *batch)
{
    struct record_iterator records;
    enum err err = record_iterator_init(&records, batch, 1 << 20);
    ASSERT(err == ERR_OK && record_batch_is_crc_valid(batch));
    for (struct record record; record_iterator_next(&records, &record);) {
        if (!is_acquired_in(answer, record.offset)) continue;
        struct held_record *held = find_held_record(link, partition, record.offset);
        share_history_read(share_history_of(link->member), (struct share_place){link->member->group, partition, record.offset}, batch,
                           record);
        if (held) held->is_gap = record_batch_is_control(batch);
    }
    record_iterator_deinit(&records);
}

static void take_shared_records(struct share_link *link, uint32_t partition, const struct share_fetch_response_partitions *answer)
{
    struct share_member *member = link->member;
    int64_t offset = 0;
    for (int32_t i = 0; i < answer->acquired_records_count; i++) {
        const struct share_fetch_response_acquired_records *range = &answer->acquired_records[i];
        ASSERT(range->first_offset >= offset && range->last_offset >= range->first_offset);
        log_line(env_logger(member->client->env), LOG_INFO, "share", "%.*s, %s: node %d gives %lld-%lld of partition %u, delivery %d",
                 SLICE_ARG(share_group_name(member)), member->id, link->node, (long long)range->first_offset, (long long)range->last_offset,
                 partition, range->delivery_count);
        for (offset = range->first_offset; offset <= range->last_offset; offset++) {
            struct held_record *held = find_held_record(link, partition, offset);
            share_history_deliver(share_history_of(member), (struct share_place){member->group, partition, offset}, range->delivery_count,
                                  &link->asking[partition]);
            if (!held && link->held_count < SHARE_HELD_MAX) held = &link->held[link->held_count++];
            if (held) *held = (struct held_record){partition, offset, range->delivery_count, .is_gap = true};
            if (held && offset % SLOW_EVERY == SLOW_EVERY - 1 && range->delivery_count == 1)
                held->busy_until_us = link->asking[partition].at_us + share_history_of(member)->lock_ms * SIM_MS * 5 / 4;
        }
    }
    qsort(link->held, link->held_count, sizeof *link->held, compare_held_records);
    struct slice left = answer->records;
    for (struct record_batch batch; record_batch_parse(left, &batch) == ERR_OK;
         left = slice_make(left.p + batch.bytes.n, left.n - batch.bytes.n))
        read_shared_batch(link, partition, answer, &batch);
}

/* Returns whether the link should pause. Applications get the errors that cannot be retried as exceptions. */
static bool see_link_error(struct share_link *link, int16_t error, bool is_of_ack)
{
    bool is_late_ack = is_of_ack && (error == KAFKA_INVALID_RECORD_STATE || error == KAFKA_INVALID_REQUEST);
    if (!error || is_late_ack) return false;
    log_line(env_logger(link->member->client->env), LOG_INFO, "share", "%.*s, %s: node %d answers %s with %s",
             SLICE_ARG(share_group_name(link->member)), link->member->id, link->node, is_of_ack ? "an acknowledgement" : "a fetch",
             kafka_error_name(error));
    if (!kafka_error_is_retriable(error))
        verdict_fail(link_workload(link)->verdict, "W-ANSWER", "a member of a share group gets %s", kafka_error_name(error));
    client_refresh(link->member->client);
    return true;
}

static bool on_share_fetched(struct share_link *link, const struct share_fetch_response *response)
{
    bool must_pause = false;
    for (int32_t t = 0; t < response->responses_count; t++)
        for (int32_t i = 0; i < response->responses[t].partitions_count; i++) {
            const struct share_fetch_response_partitions *answer = &response->responses[t].partitions[i];
            uint32_t partition = share_partition_number(link_workload(link), response->responses[t].topic_id, answer->partition_index);
            end_link_acks(link, partition, answer->acknowledge_error_code);
            take_shared_records(link, partition, answer);
            must_pause |= see_link_error(link, answer->error_code, false);
            must_pause |= see_link_error(link, answer->acknowledge_error_code, true);
        }
    return must_pause;
}

static bool on_share_acknowledged(struct share_link *link, const struct share_acknowledge_response *response)
{
    bool must_pause = false;
    for (int32_t t = 0; t < response->responses_count; t++)
        for (int32_t i = 0; i < response->responses[t].partitions_count; i++) {
            const struct share_acknowledge_response_partitions *answer = &response->responses[t].partitions[i];
            end_link_acks(link, share_partition_number(link_workload(link), response->responses[t].topic_id, answer->partition_index),
                          answer->error_code);
            must_pause |= see_link_error(link, answer->error_code, true);
        }
    return must_pause;
}

static void on_link_answer(struct client_call *call, enum err err, const void *response, int64_t)
{
    struct share_link *link = CONTAINER_OF(call, struct share_link, call);
    bool is_fetch = call->call.api_key == API_SHARE_FETCH;
    if (err != ERR_OK) {
        if (err != ERR_TIMEOUT) link->channel = NULL; /* it closes by itself */
        if (err == ERR_REFUSED) link->fetching = 0;
        drop_link_connection(link, err == ERR_TIMEOUT);
        client_refresh(link->member->client);
        wake_link(link, IDLE_US);
        return;
    }
    const struct share_fetch_response *fetched = response;
    const struct share_acknowledge_response *acknowledged = response;
    int16_t error = is_fetch ? fetched->error_code : acknowledged->error_code;
    bool must_pause = error      ? see_link_error(link, error, false)
                      : is_fetch ? on_share_fetched(link, fetched)
                                 : on_share_acknowledged(link, acknowledged);
    link->is_served = !must_pause;
    link->session_epoch = error ? 0 : link->session_epoch + 1;
    end_link_request(link, error ? error : KAFKA_UNKNOWN_SERVER_ERROR);
    if (share_has_mishap(link->member, 10))
        wake_link(link, share_history_of(link->member)->lock_ms * SIM_MS);
    else if (share_history_of(link->member)->has_backlog && !link_workload(link)->is_stopping)
        wake_link(link, share_history_of(link->member)->lock_ms * SIM_MS / 4);
    else
        wake_link(link, must_pause ? IDLE_US : INT64_C(500) << prng_below(link_prng(link), 7));
}

/* ---- requests ------------------------------------------------------------------------------------------------------ */

/* What one request acknowledges in one partition. */
struct ack_list {
    struct share_fetch_request_acknowledgement_batches batches[SHARE_HELD_MAX];
    int8_t types[SHARE_HELD_MAX];
    int32_t batch_count, type_count;
};

static bool is_being_worked_on(const struct share_link *link, const struct held_record *held)
{
    return !link_workload(link)->is_stopping && sim_now_us(link_workload(link)->sim) < held->busy_until_us;
}

static enum model_ack draw_ack_type(struct share_link *link, const struct held_record *held, bool may_renew)
{
    uint64_t dice = prng_below(link_prng(link), 100);
    if (held->is_gap) return MODEL_GAP;
    if (may_renew && (dice < 50 || is_being_worked_on(link, held))) return MODEL_RENEW;
    if (held->offset % POISON_EVERY == POISON_EVERY - 1 || dice >= 92) return MODEL_RELEASE;
    return dice >= 88 ? MODEL_REJECT : MODEL_ACCEPT;
}

static void add_to_ack_list(struct ack_list *list, const struct held_record *held)
{
    struct share_fetch_request_acknowledgement_batches *batch = &list->batches[list->batch_count > 0 ? list->batch_count - 1 : 0];
    if (list->batch_count == 0 || batch->last_offset + 1 != held->offset) {
        batch = &list->batches[list->batch_count++];
        *batch = (struct share_fetch_request_acknowledgement_batches){held->offset, held->offset, &list->types[list->type_count], 0};
    }
    list->types[list->type_count++] = (int8_t)held->type;
    batch->last_offset = held->offset;
    batch->acknowledge_types_count++;
}

static void decide_about_records(struct share_link *link, uint32_t partition, bool may_renew, struct ack_list *list)
{
    struct share_member *member = link->member;
    struct share_history *history = share_history_of(member);
    link->must_succeed[partition] = true;
    list->batch_count = list->type_count = 0;
    HELD_FOR_EACH (link, held) {
        if (held->partition != partition || link->session_epoch == 0 || prng_chance(link_prng(link), 1, 10)) continue;
        if (!may_renew && is_being_worked_on(link, held)) continue;
        const struct shared_record *record = share_history_record(history, held_place(link, held));
        link->must_succeed[partition] &=
            record->holder == member->number && record->held_until_us > link->asking[partition].at_us + SHARE_WAY_US;
        held->is_sent = true;
        held->type = draw_ack_type(link, held, may_renew);
        log_line(env_logger(member->client->env), LOG_INFO, "share", "%.*s, %s: to node %d: offset %lld of partition %u as type %d",
                 SLICE_ARG(share_group_name(member)), member->id, link->node, (long long)held->offset, partition, held->type);
        share_history_send_ack(history, held_place(link, held), held->type, member->number);
        add_to_ack_list(list, held);
    }
    for (struct share_fetch_request_acknowledgement_batches *batch = list->batches; batch < list->batches + list->batch_count; batch++)
        if (memcmp(batch->acknowledge_types, batch->acknowledge_types + 1, (size_t)batch->acknowledge_types_count - 1) == 0)
            batch->acknowledge_types_count = 1;
}

static void on_link_closed(void *user, struct channel *channel, enum err, int64_t)
{
    struct share_link *link = user;
    if (link->channel != channel) return;
    link->channel = NULL;
    drop_link_connection(link, false);
}

static void send_on_link(struct share_link *link, int16_t api_key, const void *request)
{
    struct workload *workload = link_workload(link);
    if (!link->channel)
        link->channel = client_dial(link->member->client, link->node, &(struct channel_handler){.on_closed = on_link_closed, .user = link});
    workload->shares->on_request(workload->context, api_key, link->node);
    client_send_on(&link->call, link->channel, api_key, SHARE_VERSION, request, REQUEST_TIMEOUT_US);
}

/* Each partition stands in a topic of its own. */
static void send_share_fetch(struct share_link *link, uint32_t wanted, struct ack_list *acks)
{
    struct prng *prng = link_prng(link);
    struct share_fetch_request_topics topics[SHARE_PARTITIONS];
    struct share_fetch_request_partitions partitions[SHARE_PARTITIONS];
    struct share_fetch_request_forgotten_topics_data forgotten[SHARE_PARTITIONS];
    struct share_fetch_request request = {.group_id = share_group_name(link->member),
                                          .member_id = slice_str(link->member->id),
                                          .share_session_epoch = link->session_epoch,
                                          .max_wait_ms = (int32_t)prng_range(prng, 0, 250),
                                          .min_bytes = prng_chance(prng, 1, 8) ? 2000 : 1,
                                          .max_bytes = prng_chance(prng, 1, 4) ? 500 : 1 << 20,
                                          .max_records = (int32_t)prng_range(prng, 1, RECORDS_MAX),
                                          .batch_size = (int32_t)prng_range(prng, 1, RECORDS_MAX),
                                          .share_acquire_mode = (int8_t)prng_below(prng, 2),
                                          .topics = topics,
                                          .forgotten_topics_data = forgotten};
    if (prng_chance(prng, 1, 50)) { /* it would wait for longer than its locks last */
        request.max_wait_ms = share_history_of(link->member)->lock_ms * 5 / 4;
        request.min_bytes = request.max_bytes;
    }
    if (link->session_epoch == 0) link->in_session = 0;
    for (uint32_t p = 0; p < link_workload(link)->shares->partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(link_workload(link), p);
        bool is_named = acks[p].batch_count > 0 || ((wanted & ~link->in_session) >> p & 1);
        partitions[p] = (struct share_fetch_request_partitions){(int32_t)(p - topic->first), acks[p].batches, acks[p].batch_count};
        if (is_named) topics[request.topics_count++] = (struct share_fetch_request_topics){topic->id, &partitions[p], 1};
        if ((is_named || (link->in_session >> p & 1)) && !(wanted >> p & 1))
            forgotten[request.forgotten_topics_data_count++] =
                (struct share_fetch_request_forgotten_topics_data){topic->id, &partitions[p].partition_index, 1};
    }
    link->in_session = link->fetching = wanted;
    send_on_link(link, API_SHARE_FETCH, &request);
}

static void send_share_acknowledge(struct share_link *link, bool may_renew, const struct ack_list *acks)
{
    struct share_acknowledge_request_topics topics[SHARE_PARTITIONS];
    struct share_acknowledge_request_partitions partitions[SHARE_PARTITIONS];
    struct share_acknowledge_request_acknowledgement_batches batches[SHARE_HELD_MAX], *batch = batches;
    if (share_has_mishap(link->member, 1)) {
        link->session_epoch = SESSION_CLOSE;
        share_history_let_go(share_history_of(link->member), link->member->group, link->member->number);
    }
    struct share_acknowledge_request request = {
        share_group_name(link->member), slice_str(link->member->id), link->session_epoch, may_renew, topics, 0};
    for (uint32_t p = 0; p < link_workload(link)->shares->partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(link_workload(link), p);
        partitions[p] = (struct share_acknowledge_request_partitions){(int32_t)(p - topic->first), batch, acks[p].batch_count};
        for (const struct share_fetch_request_acknowledgement_batches *from = acks[p].batches; from < acks[p].batches + acks[p].batch_count;
             from++)
            *batch++ = (struct share_acknowledge_request_acknowledgement_batches){from->first_offset, from->last_offset,
                                                                                  from->acknowledge_types, from->acknowledge_types_count};
        if (acks[p].batch_count > 0)
            topics[request.topics_count++] = (struct share_acknowledge_request_topics){topic->id, &partitions[p], 1};
    }
    send_on_link(link, API_SHARE_ACKNOWLEDGE, &request);
}

static uint32_t partitions_wanted_on(const struct share_link *link)
{
    const struct share_member *member = link->member;
    const struct workload *workload = link_workload(link);
    uint32_t wanted = member->assigned, led = link->is_served ? link->in_session : 0;
    for (uint32_t i = 0; member->is_greedy && !workload->is_stopping && i < workload->client_count; i++)
        if (workload->clients[i]->shares) wanted |= workload->clients[i]->shares->members[member->group].assigned;
    for (uint32_t p = 0; p < workload->shares->partition_count; p++)
        led |= (uint32_t)(member->client->partitions[p].leader == link->node) << p;
    return wanted & led;
}

static void ask_on_link(struct share_link *link, uint32_t wanted)
{
    struct share_member *member = link->member;
    struct workload *workload = link_workload(link);
    struct ack_list *acks = mem_calloc(workload->shares->partition_count, sizeof *acks);
    bool only_acknowledges = link->held_count > 0 && link->session_epoch > 0 &&
                             (!wanted || link->held_count > SHARE_HELD_MAX / 2 || prng_chance(link_prng(link), 1, 3));
    bool may_renew = only_acknowledges && prng_chance(link_prng(link), 1, 3);
    for (uint32_t p = 0; p < workload->shares->partition_count; p++) {
        link->asking[p] =
            (struct share_asking){member->number, sim_now_us(workload->sim), workload->shares->epoch_on(workload->context, link->node, p),
                                  workload->shares->groups[member->group].partitions[p].lost_count};
        decide_about_records(link, p, may_renew, &acks[p]);
    }
    if (only_acknowledges)
        send_share_acknowledge(link, may_renew, acks);
    else
        send_share_fetch(link, wanted, acks);
    mem_free(acks);
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static void on_link_timer(struct env_timer *timer, int64_t)
{
    struct share_link *link = CONTAINER_OF(timer, struct share_link, timer);
    uint32_t wanted = partitions_wanted_on(link);
    if (!wanted && link->held_count == 0)
        wake_link(link, IDLE_US);
    else if (share_has_mishap(link->member, 20))
        share_member_die(link->member);
    else
        ask_on_link(link, wanted);
}

void share_link_begin(struct share_link *link, struct share_member *member, int32_t node)
{
    *link = (struct share_link){.member = member, .node = node, .call = {.client = member->client, .done = on_link_answer}};
    env_timer_init(&link->timer, on_link_timer);
    wake_link(link, IDLE_US);
}

void share_link_end(struct share_link *link)
{
    drop_link_connection(link, !share_history_of(link->member)->is_calm);
    env_timer_clear(link->member->client->env, &link->timer);
}
