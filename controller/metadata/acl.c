#include "controller/metadata/acl.h"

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
    struct list entries;
    char principal[];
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
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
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
        map_put(&holders->by_principal, slice_make(memcpy(holder->principal, entry->acl.principal.p, acl->principal.n), acl->principal.n),
                holder);
    }
    list_push_back(&holder->entries, &entry->of_principal);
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
    for (size_t i = 0; i < 2 * (size_t)ACL_RESOURCE_END; i++) map_init(&set->patterns[i / 2][i % 2], seed);
}

void acl_set_deinit(struct acl_set *set)
{
    MAP_FOR_EACH (&set->entries, struct acl_entry, entry) remove_acl_entry(set, entry);
    map_deinit(&set->entries);
    for (size_t i = 0; i < 2 * (size_t)ACL_RESOURCE_END; i++) map_deinit(&set->patterns[i / 2][i % 2]);
    mem_free(set->prefix_lengths);
}

/* ---- checks ---- */

/* Who may use a resource may also describe it. A denial reaches no further than its own operation. */
static bool is_about_operation(const struct acl *acl, enum acl_operation asked)
{
    int8_t has = acl->operation;
    if (has == ACL_ALL || has == (int8_t)asked) return true;
    if (acl->permission == ACL_DENY) return false;
    if (asked == ACL_DESCRIBE) return has == ACL_READ || has == ACL_WRITE || has == ACL_DELETE || has == ACL_ALTER;
    return asked == ACL_DESCRIBE_CONFIGS && has == ACL_ALTER_CONFIGS;
}

static bool applies_to_question(const struct acl_entry *entry, const struct acl_question *question)
{
    bool is_host = slice_equal_str(entry->acl.host, ACL_WILDCARD) || (*entry->address && strcmp(entry->address, question->address) == 0);
    return is_host && is_about_operation(&entry->acl, question->operation);
}

static enum acl_verdict stronger_verdict(enum acl_verdict a, enum acl_verdict b)
{
    if (MUTANT("acl_allow_beats_deny") && (a == ACL_GRANTED || b == ACL_GRANTED)) return ACL_GRANTED;
    return a > b ? a : b;
}

static enum acl_verdict judge_pattern(const struct map *patterns, struct slice name, const struct acl_question *question)
{
    const struct acl_holders *holders = map_get(patterns, name);
    const char *principals[] = {question->principal, ACL_EVERYBODY};
    enum acl_verdict verdict = holders ? ACL_NOT_GRANTED : ACL_UNCOVERED;
    for (size_t i = 0; holders && i < sizeof principals / sizeof *principals; i++) {
        const struct acl_holder *holder = map_get(&holders->by_principal, slice_str(principals[i]));
        if (!holder) continue;
        LIST_FOR_EACH (&holder->entries, node) {
            const struct acl_entry *entry = CONTAINER_OF(node, struct acl_entry, of_principal);
            if (applies_to_question(entry, question))
                verdict = stronger_verdict(verdict, entry->acl.permission == ACL_DENY ? ACL_DENIED : ACL_GRANTED);
        }
    }
    return verdict;
}

/* By the wildcard and the prefixes of the name, which cover every longer name, too. */
static enum acl_verdict judge_wider_patterns(const struct acl_set *set, struct slice name, const struct acl_question *question)
{
    const struct map *patterns = set->patterns[question->resource];
    enum acl_verdict verdict = judge_pattern(&patterns[false], SLICE_LITERAL(ACL_WILDCARD), question);
    for (uint32_t i = 0; i < set->prefix_length_count && set->prefix_lengths[i].size <= name.n; i++)
        verdict = stronger_verdict(verdict, judge_pattern(&patterns[true], slice_make(name.p, set->prefix_lengths[i].size), question));
    return verdict;
}

enum acl_verdict acl_set_judge(const struct acl_set *set, const struct acl_question *question)
{
    struct slice name = slice_is_null(question->name) ? SLICE_LITERAL("") : question->name;
    return stronger_verdict(judge_pattern(&set->patterns[question->resource][false], name, question),
                            judge_wider_patterns(set, name, question));
}

bool acl_set_grants_any(const struct acl_set *set, const struct acl_question *question)
{
    MAP_FOR_EACH (&set->entries, const struct acl_entry, entry) {
        const struct acl *acl = &entry->acl;
        if (acl->resource != (int8_t)question->resource || acl->permission != ACL_ALLOW || !applies_to_question(entry, question)) continue;
        if (!slice_equal_str(acl->principal, question->principal) && !slice_equal_str(acl->principal, ACL_EVERYBODY)) continue;
        bool is_literal = acl->pattern == ACL_LITERAL;
        struct slice least = is_literal && slice_equal_str(acl->name, ACL_WILDCARD) ? SLICE_LITERAL("") : acl->name;
        if (is_literal && judge_pattern(&set->patterns[acl->resource][false], acl->name, question) == ACL_DENIED) continue;
        if (judge_wider_patterns(set, least, question) != ACL_DENIED) return true;
    }
    return false;
}
