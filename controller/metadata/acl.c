#include "controller/metadata/acl.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/mem.h"
#include "common/mutant.h"

#define ACL_WILDCARD  "*"
#define ACL_EVERYBODY "User:*"

/* The ACLs of one pattern. */
struct acl_holders {
    struct map by_principal; /* -> struct acl_holder */
    char name[];
};
/* Those of them that name one principal. */
struct acl_holder {
    struct list entries, of_any_host;
    struct map *by_address; /* struct acl_host; NULL: there is none */
    char principal[];
};
struct acl_host {
    struct list entries;
    char address[IP_TEXT_MAX];
};
/* Principals whose hashes collide share one, which is harmless. */
struct acl_grants {
    uint64_t key;
    struct list entries;
};

const char *acl_operation_name(enum acl_operation operation)
{
    static const char *const names[ACL_OPERATION_END] = {"Unknown",
                                                         "Any",
                                                         "All",
                                                         "Read",
                                                         "Write",
                                                         "Create",
                                                         "Delete",
                                                         "Alter",
                                                         "Describe",
                                                         "ClusterAction",
                                                         "DescribeConfigs",
                                                         "AlterConfigs",
                                                         "IdempotentWrite",
                                                         "CreateTokens",
                                                         "DescribeTokens",
                                                         "TwoPhaseCommit"};
    return names[(unsigned)operation < ACL_OPERATION_END ? operation : 0];
}

const char *acl_resource_name(enum acl_resource resource)
{
    static const char *const names[ACL_RESOURCE_END] = {"Unknown",         "Any", "Topic", "Group", "Cluster", "TransactionalId",
                                                        "DelegationToken", "User"};
    return names[(unsigned)resource < ACL_RESOURCE_END ? resource : 0];
}

static bool has_zero_byte(struct slice text) { return text.n > 0 && memchr(text.p, 0, text.n); }

const char *acl_check(const struct acl *acl)
{
    if (acl->resource < ACL_TOPIC || acl->resource >= ACL_RESOURCE_END) return "Invalid resourceType";
    if (acl->pattern != ACL_LITERAL && acl->pattern != ACL_PREFIXED) return "Invalid patternType";
    if (acl->operation < ACL_ALL || acl->operation >= ACL_OPERATION_END) return "Invalid operation";
    if (acl->permission != ACL_DENY && acl->permission != ACL_ALLOW) return "Invalid permissionType";
    if (acl->resource == ACL_CLUSTER && !slice_equal_str(acl->name, ACL_CLUSTER_NAME))
        return "The only valid name for the CLUSTER resource is " ACL_CLUSTER_NAME;
    if (acl->name.n == 0) return "Invalid empty resource name";
    if (acl->principal.n == 0 || !memchr(acl->principal.p, ':', acl->principal.n))
        return "Could not parse principal: no colon separates its type from its name, as in User:alice";
    return has_zero_byte(acl->name) || has_zero_byte(acl->principal) || has_zero_byte(acl->host) ? "An ACL contains a zero byte" : NULL;
}

static bool acl_covers(const struct acl *acl, struct slice name)
{
    if (acl->pattern == ACL_LITERAL) return slice_equal(acl->name, name) || slice_equal_str(acl->name, ACL_WILDCARD);
    return name.n >= acl->name.n && slice_equal(acl->name, slice_make(name.p, acl->name.n));
}

static bool fits_number(int8_t value, int8_t wanted) { return wanted == ACL_ANY || wanted == value; }
static bool fits_text(struct slice value, struct slice wanted) { return slice_is_null(wanted) || slice_equal(wanted, value); }

bool acl_matches_filter(const struct acl *acl, const struct acl *filter)
{
    bool fits_name = filter->pattern == ACL_MATCH ? slice_is_null(filter->name) || acl_covers(acl, filter->name)
                                                  : fits_number(acl->pattern, filter->pattern) && fits_text(acl->name, filter->name);
    return fits_name && fits_number(acl->resource, filter->resource) && fits_number(acl->operation, filter->operation) &&
           fits_number(acl->permission, filter->permission) && fits_text(acl->principal, filter->principal) &&
           fits_text(acl->host, filter->host);
}

/* ---- changes ---- */

static struct slice acl_key(const struct acl_entry *entry) { return slice_make(entry->key, entry->key_size); }

static struct acl_entry *acl_entry_create(const struct acl *acl)
{
    const int8_t numbers[] = {acl->resource, acl->pattern, acl->operation, acl->permission};
    struct acl_entry *entry = mem_alloc(sizeof *entry + sizeof numbers + acl->name.n + acl->principal.n + acl->host.n + 3);
    struct slice *texts[] = {&entry->acl.name, &entry->acl.principal, &entry->acl.host};
    entry->acl = *acl;
    memcpy(entry->key, numbers, sizeof numbers);
    entry->key_size = sizeof numbers;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (texts[i]->n) memcpy(entry->key + entry->key_size, texts[i]->p, texts[i]->n);
        texts[i]->p = entry->key + entry->key_size;
        entry->key_size += texts[i]->n + 1;
    }
    if (!ip_text_canonical(acl->host, entry->address)) entry->address[0] = '\0';
    return entry;
}

static struct acl_entry *find_acl_entry(const struct acl_set *set, const struct acl *acl)
{
    struct acl_entry *probe = acl_entry_create(acl), *found = map_get(&set->entries, acl_key(probe));
    mem_free(probe);
    return found;
}

bool acl_set_has(const struct acl_set *set, const struct acl *acl) { return find_acl_entry(set, acl) != NULL; }

static void count_prefix_length(struct acl_set *set, size_t size, bool is_added)
{
    uint32_t at = 0;
    while (at < set->prefix_length_count && set->prefix_lengths[at].size < size) at++;
    if (at == set->prefix_length_count || set->prefix_lengths[at].size != size) {
        set->prefix_lengths = mem_realloc(set->prefix_lengths, set->prefix_length_count + 1, sizeof *set->prefix_lengths);
        memmove(set->prefix_lengths + at + 1, set->prefix_lengths + at, (set->prefix_length_count++ - at) * sizeof *set->prefix_lengths);
        set->prefix_lengths[at] = (struct acl_length){.size = (uint32_t)size};
    }
    if (is_added)
        set->prefix_lengths[at].count++;
    else if (--set->prefix_lengths[at].count == 0)
        memmove(set->prefix_lengths + at, set->prefix_lengths + at + 1, (--set->prefix_length_count - at) * sizeof *set->prefix_lengths);
}

static uint64_t grants_key(const struct acl_set *set, int resource, int operation, struct slice principal)
{
    return map_hash(set->entries.seed, principal) + (uint64_t)resource * ACL_OPERATION_END + (uint64_t)operation;
}

static void add_grant(struct acl_set *set, struct acl_entry *entry)
{
    uint64_t key = grants_key(set, entry->acl.resource, entry->acl.operation, entry->acl.principal);
    struct acl_grants *grants = map_get(&set->grants, MAP_KEY(&key));
    if (!grants) {
        grants = mem_alloc(sizeof *grants);
        grants->key = key;
        list_init(&grants->entries);
        map_put(&set->grants, MAP_KEY(&grants->key), grants);
    }
    list_push_back(&grants->entries, &entry->in_grants);
}

static void remove_grant(struct acl_set *set, struct acl_entry *entry)
{
    uint64_t key = grants_key(set, entry->acl.resource, entry->acl.operation, entry->acl.principal);
    const struct acl_grants *grants = map_get(&set->grants, MAP_KEY(&key));
    ASSERT(grants != NULL);
    list_remove(&entry->in_grants);
    if (list_is_empty(&grants->entries)) mem_free(map_remove(&set->grants, MAP_KEY(&key)));
}

static void add_by_host(const struct acl_set *set, struct acl_holder *holder, struct acl_entry *entry)
{
    if (slice_equal_str(entry->acl.host, ACL_WILDCARD)) list_push_back(&holder->of_any_host, &entry->of_host);
    if (!*entry->address) return;
    if (!holder->by_address) map_init(holder->by_address = mem_alloc(sizeof *holder->by_address), set->entries.seed);
    struct acl_host *host = map_get(holder->by_address, slice_str(entry->address));
    if (!host) {
        host = mem_alloc(sizeof *host);
        list_init(&host->entries);
        map_put(holder->by_address, slice_str(memcpy(host->address, entry->address, sizeof host->address)), host);
    }
    list_push_back(&host->entries, &entry->of_host);
}

static void remove_by_host(struct acl_holder *holder, struct acl_entry *entry)
{
    if (list_is_linked(&entry->of_host)) list_remove(&entry->of_host);
    const struct acl_host *host = *entry->address ? map_get(holder->by_address, slice_str(entry->address)) : NULL;
    if (!host || !list_is_empty(&host->entries)) return;
    mem_free(map_remove(holder->by_address, slice_str(entry->address)));
    if (map_count(holder->by_address) > 0) return;
    map_deinit(holder->by_address);
    mem_free(holder->by_address);
    holder->by_address = NULL;
}

void acl_set_add(struct acl_set *set, const struct acl *acl)
{
    ASSERT(acl_check(acl) == NULL);
    if (acl_set_has(set, acl)) return;
    struct acl_entry *entry = acl_entry_create(acl);
    struct map *patterns = &set->patterns[acl->resource][acl->pattern == ACL_PREFIXED];
    struct acl_holders *holders = map_get(patterns, acl->name);
    if (!holders) {
        holders = mem_alloc(sizeof *holders + acl->name.n);
        map_init(&holders->by_principal, set->entries.seed);
        map_put(patterns, slice_make(memcpy(holders->name, entry->acl.name.p, acl->name.n), acl->name.n), holders);
        if (acl->pattern == ACL_PREFIXED) count_prefix_length(set, acl->name.n, true);
    }
    struct acl_holder *holder = map_get(&holders->by_principal, acl->principal);
    if (!holder) {
        holder = mem_alloc(sizeof *holder + acl->principal.n);
        list_init(&holder->entries);
        list_init(&holder->of_any_host);
        map_put(&holders->by_principal, slice_make(memcpy(holder->principal, entry->acl.principal.p, acl->principal.n), acl->principal.n),
                holder);
    }
    list_push_back(&holder->entries, &entry->of_principal);
    add_by_host(set, holder, entry);
    if (acl->permission == ACL_ALLOW) add_grant(set, entry);
    map_put(&set->entries, acl_key(entry), entry);
    set->bytes += entry->key_size;
    set->fingerprint ^= map_hash(set->entries.seed, acl_key(entry));
}

static void remove_acl_entry(struct acl_set *set, struct acl_entry *entry)
{
    const struct acl *acl = &entry->acl;
    struct map *patterns = &set->patterns[acl->resource][acl->pattern == ACL_PREFIXED];
    struct acl_holders *holders = map_get(patterns, acl->name);
    ASSERT(holders != NULL);
    struct acl_holder *holder = map_get(&holders->by_principal, acl->principal);
    ASSERT(holder != NULL);
    list_remove(&entry->of_principal);
    remove_by_host(holder, entry);
    if (acl->permission == ACL_ALLOW) remove_grant(set, entry);
    if (list_is_empty(&holder->entries)) mem_free(map_remove(&holders->by_principal, acl->principal));
    if (map_count(&holders->by_principal) == 0) {
        map_deinit(&holders->by_principal);
        mem_free(map_remove(patterns, acl->name));
        if (acl->pattern == ACL_PREFIXED) count_prefix_length(set, acl->name.n, false);
    }
    set->bytes -= entry->key_size;
    set->fingerprint ^= map_hash(set->entries.seed, acl_key(entry));
    mem_free(map_remove(&set->entries, acl_key(entry)));
}

void acl_set_remove(struct acl_set *set, const struct acl *acl)
{
    struct acl_entry *entry = find_acl_entry(set, acl);
    if (entry) remove_acl_entry(set, entry);
}

void acl_set_init(struct acl_set *set, uint64_t seed)
{
    *set = (struct acl_set){0};
    map_init(&set->entries, seed);
    map_init(&set->grants, seed);
    for (size_t i = 0; i < 2 * (size_t)ACL_RESOURCE_END; i++) map_init(&set->patterns[i / 2][i % 2], seed);
}

void acl_set_deinit(struct acl_set *set)
{
    MAP_FOR_EACH (&set->entries, struct acl_entry, entry) remove_acl_entry(set, entry);
    map_deinit(&set->entries);
    map_deinit(&set->grants);
    for (size_t i = 0; i < 2 * (size_t)ACL_RESOURCE_END; i++) map_deinit(&set->patterns[i / 2][i % 2]);
    mem_free(set->prefix_lengths);
}

/* ---- filters ---- */

struct acl_search {
    const struct acl *filter;
    void (*visit)(void *context, const struct acl *acl);
    void *context;
    size_t looks;
};

static void search_holder(struct acl_search *search, const struct acl_holder *holder)
{
    if (!holder) return;
    LIST_FOR_EACH (&holder->entries, node) {
        const struct acl *acl = &CONTAINER_OF(node, struct acl_entry, of_principal)->acl;
        if (acl_matches_filter(acl, search->filter)) search->visit(search->context, acl);
        search->looks++;
    }
}

static void search_pattern(struct acl_search *search, const struct acl_holders *holders)
{
    if (!holders) return;
    search->looks++;
    if (map_count(&holders->by_principal) > 1 && !slice_is_null(search->filter->principal))
        search_holder(search, map_get(&holders->by_principal, search->filter->principal));
    else
        MAP_FOR_EACH (&holders->by_principal, const struct acl_holder, holder) search_holder(search, holder);
}

size_t acl_set_find(const struct acl_set *set, const struct acl *filter, void (*visit)(void *context, const struct acl *acl), void *context)
{
    struct acl_search search = {.filter = filter, .visit = visit, .context = context};
    for (size_t i = 2 * (size_t)ACL_TOPIC; i < 2 * (size_t)ACL_RESOURCE_END; i++) {
        const struct map *patterns = &set->patterns[i / 2][i % 2];
        if (!fits_number((int8_t)(i / 2), filter->resource) || map_count(patterns) == 0) continue;
        if (!slice_is_null(filter->name) && filter->pattern != ACL_MATCH)
            search_pattern(&search, map_get(patterns, filter->name));
        else
            MAP_FOR_EACH (patterns, const struct acl_holders, holders) search_pattern(&search, holders);
    }
    return search.looks;
}

/* ---- checks ---- */

#define OPERATION_BIT(operation) (1u << (operation))

/* Who may use a resource may also describe it. A denial reaches no further than its own operation. */
static uint32_t operations_of_acl(const struct acl *acl)
{
    int8_t has = acl->operation;
    if (has == ACL_ALL) return UINT32_MAX;
    if (acl->permission == ACL_DENY) return OPERATION_BIT(has);
    if (has == ACL_READ || has == ACL_WRITE || has == ACL_DELETE || has == ACL_ALTER)
        return OPERATION_BIT(has) | OPERATION_BIT(ACL_DESCRIBE);
    return OPERATION_BIT(has) | (has == ACL_ALTER_CONFIGS ? OPERATION_BIT(ACL_DESCRIBE_CONFIGS) : 0);
}

static bool is_for_address(const struct acl_entry *entry, const char *address)
{
    return slice_equal_str(entry->acl.host, ACL_WILDCARD) || (*entry->address && strcmp(entry->address, address) == 0);
}

static void add_host_rights(const struct list *entries, struct acl_rights *rights)
{
    LIST_FOR_EACH (entries, node) {
        const struct acl *acl = &CONTAINER_OF(node, struct acl_entry, of_host)->acl;
        *(acl->permission == ACL_DENY ? &rights->denied : &rights->granted) |= operations_of_acl(acl);
    }
}

static void add_pattern_rights(const struct map *patterns, struct slice name, const struct acl_question *question,
                               struct acl_rights *rights)
{
    const struct acl_holders *holders = map_get(patterns, name);
    const char *principals[] = {question->principal, ACL_EVERYBODY};
    rights->is_covered |= holders != NULL;
    for (size_t i = 0; holders && i < ARRAY_COUNT(principals); i++) {
        const struct acl_holder *holder = map_get(&holders->by_principal, slice_str(principals[i]));
        if (!holder) continue;
        const struct acl_host *host = holder->by_address ? map_get(holder->by_address, slice_str(question->address)) : NULL;
        add_host_rights(&holder->of_any_host, rights);
        if (host) add_host_rights(&host->entries, rights);
    }
}

/* By the wildcard and the prefixes of the name, which cover every longer name, too. */
static struct acl_rights rights_by_wider_patterns(const struct acl_set *set, struct slice name, const struct acl_question *question)
{
    const struct map *patterns = set->patterns[question->resource];
    struct acl_rights rights = {0};
    add_pattern_rights(&patterns[false], SLICE_LITERAL(ACL_WILDCARD), question, &rights);
    for (uint32_t i = 0; i < set->prefix_length_count && set->prefix_lengths[i].size <= name.n; i++)
        add_pattern_rights(&patterns[true], slice_make(name.p, set->prefix_lengths[i].size), question, &rights);
    return rights;
}

struct acl_rights acl_set_rights(const struct acl_set *set, const struct acl_question *question)
{
    struct slice name = slice_is_null(question->name) ? SLICE_LITERAL("") : question->name;
    struct acl_rights rights = rights_by_wider_patterns(set, name, question);
    add_pattern_rights(&set->patterns[question->resource][false], name, question, &rights);
    if (MUTANT("acl_allow_beats_deny")) rights.denied &= ~rights.granted;
    return rights;
}

enum acl_verdict acl_set_judge(const struct acl_set *set, const struct acl_question *question)
{
    struct acl_rights rights = acl_set_rights(set, question);
    uint32_t asked = OPERATION_BIT(question->operation);
    return rights.denied & asked ? ACL_DENIED : rights.granted & asked ? ACL_GRANTED : rights.is_covered ? ACL_NOT_GRANTED : ACL_UNCOVERED;
}

static bool has_undenied_grant(const struct acl_set *set, const struct acl_question *question, int operation, const char *principal)
{
    uint64_t key = grants_key(set, (int)question->resource, operation, slice_str(principal));
    const struct acl_grants *grants = map_get(&set->grants, MAP_KEY(&key));
    if (!grants) return false;
    LIST_FOR_EACH (&grants->entries, node) {
        const struct acl_entry *entry = CONTAINER_OF(node, struct acl_entry, in_grants);
        const struct acl *acl = &entry->acl;
        if (acl->resource != (int8_t)question->resource || acl->operation != operation || !is_for_address(entry, question->address))
            continue;
        if (!slice_equal_str(acl->principal, principal)) continue;
        bool is_literal = acl->pattern == ACL_LITERAL;
        struct slice least = is_literal && slice_equal_str(acl->name, ACL_WILDCARD) ? SLICE_LITERAL("") : acl->name;
        struct acl_rights rights = rights_by_wider_patterns(set, least, question);
        if (is_literal) add_pattern_rights(&set->patterns[acl->resource][false], acl->name, question, &rights);
        if (!(rights.denied & OPERATION_BIT(question->operation))) return true;
    }
    return false;
}

bool acl_set_grants_any(const struct acl_set *set, const struct acl_question *question)
{
    for (int8_t operation = ACL_ALL; operation < (int8_t)ACL_OPERATION_END; operation++) {
        if (!(operations_of_acl(&(struct acl){.operation = operation, .permission = ACL_ALLOW}) & OPERATION_BIT(question->operation)))
            continue;
        if (has_undenied_grant(set, question, operation, question->principal) ||
            has_undenied_grant(set, question, operation, ACL_EVERYBODY))
            return true;
    }
    return false;
}

bool acl_is_valid_filter(const struct acl *f)
{
    return f->resource >= ACL_ANY && f->resource < ACL_RESOURCE_END && f->pattern >= ACL_ANY && f->pattern <= ACL_PREFIXED &&
           f->operation >= ACL_ANY && f->operation < ACL_OPERATION_END && f->permission >= ACL_ANY && f->permission <= ACL_ALLOW;
}
