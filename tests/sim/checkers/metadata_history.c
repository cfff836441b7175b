#include "tests/sim/checkers/metadata_history.h"

#include "tests/sim/kernel/sim_internal.h"

/* A character for each field, for messages. */
#define STATE_TEXT(state, mask) print_state(state, mask, (char[OBJECT_FIELDS + 1]){0})
static const char *print_state(const struct object_state *state, uint32_t mask, char *text)
{
    static const char digits[] = "0123456789abcdefghijklmnopqrstuvwxyz";
    for (int i = 0; i < OBJECT_FIELDS; i++)
        text[i] = (char)(!(mask & FIELD_BIT(i)) ? '.' : state->fields[i] < sizeof digits - 1 ? digits[state->fields[i]] : '?');
    return text;
}

static bool states_agree(const struct object_state *a, const struct object_state *b, uint32_t mask)
{
    if (mask == ALL_FIELDS) return memcmp(a, b, sizeof *a) == 0;
    for (int i = 0; i < OBJECT_FIELDS; i++)
        if ((mask & FIELD_BIT(i)) && a->fields[i] != b->fields[i]) return false;
    return true;
}

static enum kafka_error apply_change(const struct object_change *change, const struct object_state *before, struct object_state *after)
{
    for (int i = 0; i < OBJECT_FIELDS; i++) after->fields[i] = change->mask & FIELD_BIT(i) ? change->to.fields[i] : before->fields[i];
    enum kafka_error error = change->rule ? change->rule(change, before, after) : KAFKA_NONE;
    if (!error) error = change->refusal;
    if (error || change->is_validate_only) *after = *before;
    return error;
}

void metadata_history_deinit(struct metadata_history *history)
{
    for (uint32_t i = 0; i < history->object_count; i++) sim_free(history->objects[i].items);
    sim_free(history->changes);
}

const struct object_version *metadata_history_previous(const struct metadata_history *history, uint32_t object, int64_t index,
                                                       const struct object_version *version)
{
    const struct object_versions *versions = &history->objects[object];
    ASSERT(versions->count > 0);
    if (!version) return &versions->items[versions->count - 1];
    return version > versions->items && version[-1].replaced_index > index ? version - 1 : NULL;
}

const struct object_state *metadata_history_now(const struct metadata_history *history, uint32_t object)
{
    return &metadata_history_previous(history, object, 0, NULL)->state;
}

static void check_cause(struct metadata_history *history, uint32_t object, const struct object_state *state)
{
    const struct object_state *before = metadata_history_now(history, object);
    history->committed++;
    for (size_t i = history->change_count; i-- > 0;) {
        const struct object_change *change = &history->changes[i];
        struct object_state after;
        if (change->is_open && change->object == object && !apply_change(change, before, &after) && states_agree(&after, state, ALL_FIELDS))
            return;
    }
    verdict_fail(history->verdict, "M-CAUSE", "%s: object %u has gone from %s to %s at index %lld, which no open request asks for",
                 history->name, object, STATE_TEXT(before, ALL_FIELDS), STATE_TEXT(state, ALL_FIELDS), (long long)history->index);
}

static void add_version(struct object_versions *versions, const struct object_state *state, int64_t index)
{
    versions->items = sim_realloc(versions->items, (versions->count + 1) * sizeof *versions->items);
    if (versions->count > 0) versions->items[versions->count - 1].replaced_index = index;
    versions->items[versions->count++] = (struct object_version){*state, INT64_MAX};
}

bool metadata_history_look(struct metadata_history *history, const struct image *newest)
{
    if (!newest || newest->index <= history->index || newest->feature_count == 0) return false;
    struct object_state states[OBJECTS_MAX] = {0};
    const bool is_bootstrap = history->index == 0;
    history->index = newest->index;
    history->read(history->context, newest, states);
    for (uint32_t i = 0; i < history->object_count; i++) {
        if (is_bootstrap) add_version(&history->objects[i], &(struct object_state){0}, 0);
        if (states_agree(metadata_history_now(history, i), &states[i], ALL_FIELDS)) continue;
        if (!is_bootstrap) check_cause(history, i, &states[i]);
        add_version(&history->objects[i], &states[i], newest->index);
    }
    return true;
}

size_t metadata_history_open(struct metadata_history *history, const struct object_change *change)
{
    history->changes = sim_realloc(history->changes, (history->change_count + 1) * sizeof *change);
    history->changes[history->change_count] = *change;
    history->changes[history->change_count].is_open = true;
    return history->change_count++;
}

bool metadata_history_check_response(struct metadata_history *history, const struct object_change *change, int64_t index, int16_t error,
                                     const char *api)
{
    bool is_explained = error && error == change->excused;
    history->refused += error != KAFKA_NONE;
    VERSION_FOR_EACH (history, change->object, index, version) {
        struct object_state after;
        if (apply_change(change, &version->state, &after) != error) continue;
        is_explained |= states_agree(&after, &version->state, ALL_FIELDS);
        if (version->replaced_index != INT64_MAX && states_agree(&after, &version[1].state, ALL_FIELDS)) return true;
    }
    if (!is_explained)
        verdict_fail(history->verdict, "M-ACK", "%s: %s, to make %s of object %u, has error %d (its mistake deserves %d); the object is %s",
                     history->name, api, STATE_TEXT(&change->to, change->mask), change->object, error, change->refusal,
                     STATE_TEXT(metadata_history_now(history, change->object), ALL_FIELDS));
    return false;
}

void metadata_history_check_read(struct metadata_history *history, uint32_t object, int64_t index, uint32_t mask,
                                 const struct object_state *seen, const char *api)
{
    history->described++;
    VERSION_FOR_EACH (history, object, index, version) {
        if (states_agree(seen, &version->state, mask)) return;
    }
    verdict_fail(history->verdict, "M-READ", "%s: %s shows object %u as %s, which it has not been since index %lld; it is %s",
                 history->name, api, object, STATE_TEXT(seen, mask), (long long)index,
                 STATE_TEXT(metadata_history_now(history, object), ALL_FIELDS));
}
