#include "broker/coordinators/transactions/producer_search.h"

#include "broker/coordinators/transactions/txn_coordinator.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "proto/api.h"

#include <stdlib.h>

#define SEARCH_TIMEOUT_MS 10000

struct search_question {
    struct producer_search *search;
    int32_t broker_id;
    struct peer_call call;
};

struct producer_search {
    const struct image *image;
    void (*done)(void *user, int64_t now_us);
    void *user;
    int64_t *ids; /* sorted, each once */
    bool *is_known;
    size_t id_count;
    struct uuid topic_id;
    int32_t partition_count;
    int32_t *answered_epochs;          /* by partition; -1: no answer covers it */
    struct search_question *questions; /* one for each leader */
    size_t question_count, open_count;
    bool is_complete;
};

static int compare_searched_ids(const void *left, const void *right)
{
    int64_t a = *(const int64_t *)left, b = *(const int64_t *)right;
    return a < b ? -1 : a > b;
}

/* NULL: the search is not about this id. */
static bool *known_flag_of(const struct producer_search *search, int64_t id)
{
    const int64_t *found = bsearch(&id, search->ids, search->id_count, sizeof id, compare_searched_ids);
    return found ? &search->is_known[found - search->ids] : NULL;
}

/* ---- answers ---- */

static void take_search_answer(struct producer_search *search, const struct list_transactions_response *response)
{
    for (int32_t i = 0; i < response->transaction_states_count; i++) {
        bool *is_known = known_flag_of(search, response->transaction_states[i].producer_id);
        if (is_known) *is_known = true;
    }
    for (int32_t i = 0; i < response->skiff_offices_count; i++) {
        const struct list_transactions_response_skiff_offices *office = &response->skiff_offices[i];
        if (uuid_equal(office->topic_id, search->topic_id) && office->partition >= 0 && office->partition < search->partition_count)
            search->answered_epochs[office->partition] = office->leader_epoch;
    }
}

static bool is_search_complete(const struct producer_search *search)
{
    const struct image_topic *topic = image_topic_by_id(search->image, search->topic_id);
    if (!topic || topic->partition_count != search->partition_count) return false;
    for (int32_t p = 0; p < topic->partition_count; p++)
        if (search->answered_epochs[p] != topic->partitions[p].leader_epoch) return false;
    return true;
}

static void on_search_answer(struct peer_call *call, const void *message, int64_t now_us)
{
    struct producer_search *search = CONTAINER_OF(call, struct search_question, call)->search;
    const struct list_transactions_response *response = message;
    if (response && response->error_code == KAFKA_NONE) take_search_answer(search, response);
    if (--search->open_count > 0) return;
    search->is_complete = is_search_complete(search) || MUTANT("hanging_without_proof");
    search->done(search->user, now_us);
}

enum producer_finding producer_search_finding(const struct producer_search *search, int64_t producer_id)
{
    const bool *is_known = known_flag_of(search, producer_id);
    if (is_known && *is_known && !MUTANT("hanging_despite_coordinator")) return PRODUCER_COORDINATED;
    return is_known && search->is_complete ? PRODUCER_ORPHANED : PRODUCER_UNDECIDED;
}

/* ---- questions ---- */

static void ask_leader_once(struct producer_search *search, struct peers *peers, int32_t broker_id)
{
    for (size_t i = 0; i < search->question_count; i++)
        if (search->questions[i].broker_id == broker_id) return;
    struct list_transactions_request request;
    CODEC_INIT(list_transactions_request, &request);
    request.producer_id_filters = search->ids;
    request.producer_id_filters_count = (int32_t)search->id_count;
    request.skiff_include_offices = true;
    struct search_question *question = &search->questions[search->question_count++];
    question->search = search;
    question->broker_id = broker_id;
    question->call = (struct peer_call){.api_key = API_LIST_TRANSACTIONS, .timeout_ms = SEARCH_TIMEOUT_MS, .done = on_search_answer};
    search->open_count += peer_send(peers, &question->call, broker_id, &request);
}

static void ask_all_leaders(struct producer_search *search, struct peers *peers, const struct image_topic *topic)
{
    search->topic_id = topic->id;
    search->partition_count = topic->partition_count;
    search->answered_epochs = mem_calloc((size_t)topic->partition_count, sizeof *search->answered_epochs);
    search->questions = mem_calloc((size_t)topic->partition_count, sizeof *search->questions);
    for (int32_t p = 0; p < topic->partition_count; p++) {
        search->answered_epochs[p] = -1;
        if (topic->partitions[p].leader >= 0) ask_leader_once(search, peers, topic->partitions[p].leader);
    }
}

struct producer_search *producer_search_start(const struct image *image, struct peers *peers, int64_t *ids, size_t count,
                                              void (*done)(void *user, int64_t now_us), void *user)
{
    const struct image_topic *topic = image_topic_by_name(image, SLICE_LITERAL(TRANSACTIONS_TOPIC));
    struct producer_search *search = mem_alloc(sizeof *search);
    ASSERT(count > 0);
    *search = (struct producer_search){.image = image, .done = done, .user = user, .ids = ids, .id_count = 1};
    qsort(ids, count, sizeof *ids, compare_searched_ids);
    for (size_t i = 1; i < count; i++)
        if (ids[i] != ids[search->id_count - 1]) ids[search->id_count++] = ids[i];
    search->is_known = mem_calloc(search->id_count, sizeof *search->is_known);
    if (topic) ask_all_leaders(search, peers, topic);
    if (search->open_count > 0) return search;
    producer_search_destroy(search);
    return NULL;
}

void producer_search_destroy(struct producer_search *search)
{
    if (!search) return;
    for (size_t i = 0; i < search->question_count; i++) peer_cancel(&search->questions[i].call);
    mem_free(search->questions);
    mem_free(search->answered_epochs);
    mem_free(search->is_known);
    mem_free(search->ids);
    mem_free(search);
}

/* ---- the other side ---- */

void producer_search_name_offices(const struct coordinator_shell *shell, struct arena *arena, struct list_transactions_response *response)
{
    uint32_t at = 0;
    if (!shell_holds_lease(shell)) return;
    response->skiff_offices = arena_calloc(arena, (size_t)shell->partition_count, sizeof *response->skiff_offices);
    for (const struct office *office; (office = shell_next_office(shell, &at));) {
        if (office->unreadable_count > 0 || office->has_skipped_records) continue; /* the producer may be in one of those */
        response->skiff_offices[response->skiff_offices_count++] = (struct list_transactions_response_skiff_offices){
            .topic_id = office->topic_id, .partition = office->partition, .leader_epoch = office->leader_epoch};
    }
}
