#include "controller/control/quota_control.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/ip_text.h"
#include "controller/metadata/quota.h"

#include <math.h>

/* ---- AlterClientQuotas ----------------------------------------------------------------------------------------------- */

static const struct quota_key {
    const char *name;
    bool is_of_ip, is_whole;
} KEYS[] = {
    {"producer_byte_rate", false, true},        {"consumer_byte_rate", false, true},      {"request_percentage", false, false},
    {"controller_mutation_rate", false, false}, {"connection_creation_rate", true, true},
};

static struct refusal read_entity(struct control *control, const struct alter_client_quotas_request_entity *parts, int32_t count,
                                  struct quota_entity *entity)
{
    if (count <= 0) return REFUSE(control, INVALID_REQUEST, "Invalid empty client quota entity");
    for (int32_t i = 0; i < count; i++) {
        enum quota_entity_type type = quota_type_of(parts[i].entity_type);
        if (type == QUOTA_ENTITY_TYPES)
            return REFUSE(control, INVALID_REQUEST, "Unhandled client quota entity type: %.*s", SLICE_ARG(parts[i].entity_type));
        if (entity->has[type])
            return REFUSE(control, INVALID_REQUEST, "Invalid client quota entity, contains duplicate entity type %s",
                          QUOTA_ENTITY_NAMES[type]);
        bool is_default = slice_is_null(parts[i].entity_name);
        if (!is_default && (parts[i].entity_name.n == 0 || memchr(parts[i].entity_name.p, 0, parts[i].entity_name.n)))
            return REFUSE(control, INVALID_REQUEST, "Empty %s not supported", QUOTA_ENTITY_NAMES[type]);
        entity->has[type] = true;
        if (is_default) continue;
        struct slice name = arena_printf(control->arena, "%.*s", SLICE_ARG(parts[i].entity_name));
        memcpy(&entity->names[type], &name.p, sizeof entity->names[type]);
    }
    if (entity->has[QUOTA_IP] && (entity->has[QUOTA_USER] || entity->has[QUOTA_CLIENT_ID]))
        return REFUSE(control, INVALID_REQUEST, "Invalid quota entity combination, entity type(s) ip cannot be with user or client-id");
    return NOT_REFUSED;
}

/* Writes an address as connections have theirs. A text that is no address can only be removed: older versions accepted it. */
static struct refusal read_address(struct control *control, const struct alter_client_quotas_request_entries *entry,
                                   struct quota_entity *entity)
{
    char address[IP_TEXT_MAX];
    const char *name = entity->names[QUOTA_IP];
    bool removes = true;
    if (!entity->has[QUOTA_IP] || !name) return NOT_REFUSED;
    if (ip_text_canonical(slice_str(name), address)) {
        struct slice canonical = arena_printf(control->arena, "%s", address);
        memcpy(&entity->names[QUOTA_IP], &canonical.p, sizeof entity->names[QUOTA_IP]);
        return NOT_REFUSED;
    }
    for (int32_t i = 0; i < entry->ops_count; i++) removes &= entry->ops[i].remove;
    if (removes) return NOT_REFUSED;
    return REFUSE(control, INVALID_REQUEST,
                  "%s is not a valid IP: give an address such as 192.0.2.7 or 2001:db8::7; names are not looked up.", name);
}

static const struct quota_key *find_key(const struct quota_entity *entity, struct slice name)
{
    for (size_t i = 0; i < ARRAY_COUNT(KEYS); i++)
        if (slice_equal_str(name, KEYS[i].name) && KEYS[i].is_of_ip == entity->has[QUOTA_IP]) return &KEYS[i];
    return NULL;
}

static struct refusal set_one(struct control *control, const struct quota_entity *entity, const struct alter_client_quotas_request_ops *op)
{
    const struct quota_key *key = find_key(entity, op->key);
    if (!key) return REFUSE(control, INVALID_REQUEST, "Invalid configuration key %.*s", SLICE_ARG(op->key));
    if (op->remove) {
        records_add_quota(control->records, entity, key->name, NULL);
        return NOT_REFUSED;
    }
    if (!(op->value > 0) || isinf(op->value)) return REFUSE(control, INVALID_REQUEST, "Quota %s must be greater than 0", key->name);
    if (key->is_whole && (op->value >= 0x1p63 || fabs(op->value - (double)(int64_t)(op->value + 0.5)) > 1e-6))
        return REFUSE(control, INVALID_REQUEST, "Configuration %s must be a Long value", key->name);
    records_add_quota(control->records, entity, key->name, &op->value);
    return NOT_REFUSED;
}

/* Refuses a key that comes twice. */
static struct refusal set_all(struct control *control, const struct quota_entity *entity, const struct alter_client_quotas_request_ops *ops,
                              int32_t count)
{
    struct refusal refusal = NOT_REFUSED;
    uint32_t seen = 0;
    for (int32_t i = 0; !is_refused(refusal) && i < count; i++) {
        const struct quota_key *key = find_key(entity, ops[i].key);
        uint32_t bit = key ? 1u << (key - KEYS) : 0;
        if (seen & bit) return REFUSE(control, INVALID_REQUEST, "Duplicate quota key %s", key->name);
        seen |= bit;
        refusal = set_one(control, entity, &ops[i]);
    }
    return refusal;
}

static struct refusal alter_entry(struct control *control, const struct alter_client_quotas_request_entries *entry)
{
    struct quota_entity entity = {0};
    struct refusal refusal = read_entity(control, entry->entity, entry->entity_count, &entity);
    if (!is_refused(refusal)) refusal = read_address(control, entry, &entity);
    return is_refused(refusal) ? refusal : set_all(control, &entity, entry->ops, entry->ops_count);
}

void quota_alter(struct control *control, const struct alter_client_quotas_request *request, struct alter_client_quotas_response *response)
{
    response->entries_count = request->entries_count;
    response->entries = arena_calloc(control->arena, (size_t)request->entries_count, sizeof *response->entries);
    for (int32_t i = 0; i < request->entries_count; i++) {
        const struct alter_client_quotas_request_entries *entry = &request->entries[i];
        struct alter_client_quotas_response_entries *out = &response->entries[i];
        struct refusal refusal = alter_entry(control, entry);
        out->error_code = refusal.error;
        out->error_message = refusal.message;
        out->entity_count = entry->entity_count;
        out->entity = arena_calloc(control->arena, (size_t)entry->entity_count, sizeof *out->entity);
        for (int32_t e = 0; e < entry->entity_count; e++)
            out->entity[e] = (struct alter_client_quotas_response_entity){entry->entity[e].entity_type, entry->entity[e].entity_name};
        if (is_refused(refusal) || request->validate_only) records_rollback(control->records);
        records_cut(control->records);
    }
}

/* ---- DescribeClientQuotas -------------------------------------------------------------------------------------------- */
