/* The admins set and describe quotas. Some throttle the first admin, and some the model clients. */
#include "controller/metadata/quota.h"
#include "tests/sim/features/admin/admin_model.h"

#define MULTIPLES      3
#define DEFAULT_ENTITY "<default>"
enum { MATCH_EXACT, MATCH_DEFAULT, MATCH_SPECIFIED };

static const char *const entity_types[QUOTA_ENTITY_TYPES] = {"user", "client-id", "ip"};
static const char *const entities[QUOTA_ENTITIES][QUOTA_ENTITY_TYPES] = {{NULL, ADMIN_CLIENT_ID},   {NULL, "model"},
                                                                         {DEFAULT_ENTITY, "model"}, {"nobody", DEFAULT_ENTITY},
                                                                         {NULL, NULL, "192.0.2.7"}, {NULL, NULL, DEFAULT_ENTITY}};

/* A field is its quota as a multiple of the unit; 0: not set. */
enum { PRODUCE_RATE, FETCH_RATE, REQUEST_TIME, MUTATION_RATE, CONNECTION_RATE, QUOTA_FIELDS };
static const struct {
    const char *key;
    double unit;
} quota_keys[QUOTA_FIELDS] = {{"producer_byte_rate", 30000},
                              {"consumer_byte_rate", 100000},
                              {"request_percentage", 50},
                              {"controller_mutation_rate", 0.125},
                              {"connection_creation_rate", 100}};

static struct slice name_on_wire(const char *name) { return strcmp(name, DEFAULT_ENTITY) == 0 ? SLICE_NULL : slice_str(name); }

/* `names` are null where the entity lacks the type. */
static void note_quota(struct object_state states[static QUOTA_ENTITIES], const struct slice names[static QUOTA_ENTITY_TYPES],
                       struct slice key, double value)
{
    for (int entity = 0; entity < QUOTA_ENTITIES; entity++) {
        bool is_named = true;
        for (int type = 0; type < QUOTA_ENTITY_TYPES; type++)
            is_named &= slice_compare(names[type], slice_str(entities[entity][type])) == 0;
        for (int field = 0; is_named && field < QUOTA_FIELDS; field++)
            if (slice_equal_str(key, quota_keys[field].key)) states[entity].fields[field] = (uint8_t)(value / quota_keys[field].unit);
    }
}

void admin_read_quotas(const struct image *image, struct object_state *states)
{
    MAP_FOR_EACH (&image->quotas, const struct image_quota, quota) {
        struct slice names[QUOTA_ENTITY_TYPES] = {0};
        for (int type = 0; type < QUOTA_ENTITY_TYPES; type++)
            if (quota->entity.has[type]) names[type] = slice_str(quota->entity.names[type] ? quota->entity.names[type] : DEFAULT_ENTITY);
        for (uint32_t i = 0; i < quota->count; i++)
            note_quota(states + OBJECT_FIRST_QUOTA, names, slice_str(quota->values[i].key), quota->values[i].value);
    }
}

static void spoil_quota_entry(struct admin_session *session, struct alter_client_quotas_request_entries *entry)
{
    static const char *const types[] = {"user", "ip", "group"};
    switch (session_draw(session, 5)) {
    case 0: entry->ops[entry->ops_count++] = entry->ops[0]; break;
    case 1:
        entry->ops[entry->ops_count++] = (struct alter_client_quotas_request_ops){SLICE_LITERAL("producer_byte_rate"), 1.5, false};
        break;
    case 2: entry->ops[0] = (struct alter_client_quotas_request_ops){entry->ops[0].key, -1, false}; break;
    case 3:
        entry->entity[entry->entity_count++] =
            (struct alter_client_quotas_request_entity){slice_str(SESSION_PICK(session, types)), SLICE_LITERAL("")};
        break;
    default:
        entry->entity[0] = (struct alter_client_quotas_request_entity){SLICE_LITERAL("ip"), SLICE_LITERAL("no address")};
        entry->ops[0].remove = false;
    }
}

void admin_alter_quotas(struct admin_session *session)
{
    const uint32_t entity = session_draw(session, QUOTA_ENTITIES), multiple = session_draw(session, MULTIPLES + 1);
    const uint32_t field = entities[entity][QUOTA_IP] ? CONNECTION_RATE
                           : entity == 0              ? MUTATION_RATE
                                                      : session_draw(session, MUTATION_RATE);
    struct object_change change = {OBJECT_FIRST_QUOTA + entity, .is_validate_only = session_one_in(session, 8)};
    struct alter_client_quotas_request_entity parts[QUOTA_ENTITY_TYPES];
    struct alter_client_quotas_request_ops ops[2] = {{slice_str(quota_keys[field].key), multiple * quota_keys[field].unit, multiple == 0}};
    struct alter_client_quotas_request_entries entry = {parts, 0, ops, 1};
    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++)
        if (entities[entity][type])
            parts[entry.entity_count++] =
                (struct alter_client_quotas_request_entity){slice_str(entity_types[type]), name_on_wire(entities[entity][type])};
    change_set(&change, field, multiple);
    if (session_one_in(session, 4)) {
        spoil_quota_entry(session, &entry);
        change.refusal = KAFKA_INVALID_REQUEST;
    }
    session_change(session, API_ALTER_CLIENT_QUOTAS, 0, &(struct alter_client_quotas_request){&entry, 1, change.is_validate_only}, &change);
}

/* The argument has the entities that the filter matches. */
static void check_described_quotas(struct admin_session *session, int16_t error, const void *message)
{
    const struct describe_client_quotas_response *response = message;
    struct object_state seen[QUOTA_ENTITIES] = {0};
    for (int32_t e = 0; e < response->entries_count; e++) {
        const struct describe_client_quotas_response_entries *entry = &response->entries[e];
        struct slice names[QUOTA_ENTITY_TYPES] = {0};
        for (const struct describe_client_quotas_response_entity *part = entry->entity; part < entry->entity + entry->entity_count; part++)
            names[quota_type_of(part->entity_type)] = part->entity_name.p ? part->entity_name : SLICE_LITERAL(DEFAULT_ENTITY);
        for (int32_t i = 0; i < entry->values_count; i++) note_quota(seen, names, entry->values[i].key, entry->values[i].value);
    }
    session_demand(session, !error, "M-READ", "it is refused");
    for (uint32_t entity = 0; entity < QUOTA_ENTITIES; entity++) {
        if (session->argument >> entity & 1)
            session_saw(session, OBJECT_FIRST_QUOTA + entity, ALL_FIELDS, &seen[entity]);
        else
            session_demand(session, memcmp(&seen[entity], &(struct object_state){0}, sizeof *seen) == 0, "M-READ", "it ignores the filter");
    }
}

void step_describe_quotas(struct admin_session *session)
{
    const uint32_t type = session_draw(session, QUOTA_ENTITY_TYPES);
    const char *name = SESSION_PICK(session, entities)[type]; /* NULL: any */
    const struct slice match = name ? name_on_wire(name) : SLICE_NULL;
    struct describe_client_quotas_request_components component = {slice_str(entity_types[type]),
                                                                  (int8_t)(match.p ? MATCH_EXACT
                                                                           : name  ? MATCH_DEFAULT
                                                                                   : MATCH_SPECIFIED),
                                                                  match};
    const struct describe_client_quotas_request request = {&component, 1, session_one_in(session, 2)};
    session->argument = 0;
    for (uint32_t i = 0; i < QUOTA_ENTITIES; i++) {
        const bool has_two_types = entities[i][QUOTA_USER] && entities[i][QUOTA_CLIENT_ID];
        if (entities[i][type] && (!name || strcmp(name, entities[i][type]) == 0) && !(request.strict && has_two_types))
            session->argument |= 1u << i;
    }
    if (session_one_in(session, 8)) {
        component.match_type = MATCH_SPECIFIED + 1;
        session_send_invalid(session, API_DESCRIBE_CLIENT_QUOTAS, 0, &request, KAFKA_INVALID_REQUEST);
    } else {
        session_send(session, API_DESCRIBE_CLIENT_QUOTAS, 0, &request, check_described_quotas);
    }
}
