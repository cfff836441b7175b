#include "broker/registry/core/catalog.h"

#include "broker/registry/core/subject_name.h"
#include "common/mem.h"

#define ENTRY_BYTES 1200 /* what a version or a setting takes beside its texts, as measured */
#define VALUE_BYTES 160  /* what jansson takes for one more value */
#define OWN_LINKS   3    /* by id, body and GUID */

/* The versions that have something in common. Its key is a letter for the kind of thing, then the thing. */
struct version_chain {
    struct list links;
    struct buf *key;
};

struct fingerprint catalog_fingerprint(const struct catalog *catalog, struct slice text)
{
    return (struct fingerprint){{map_hash(catalog->seed + 1, text), map_hash(catalog->seed + 2, text)}};
}

/* ---- chains ---- */

static struct buf *make_chain_key(char kind, struct slice fixed, struct slice text)
{
    struct writer key;
    writer_init(&key, 1 + fixed.n + text.n);
    writer_u8(&key, (uint8_t)kind);
    writer_bytes(&key, fixed);
    writer_bytes(&key, text);
    return writer_take(&key);
}

static struct buf *chain_key_of_id(const char *subject, int32_t id) { return make_chain_key('i', MAP_KEY(&id), subject_context(subject)); }
static struct buf *chain_key_of_guid(const char *guid) { return make_chain_key('g', SLICE_LITERAL(""), slice_str(guid)); }
static struct buf *chain_key_of_target(const char *subject, int32_t number)
{
    return make_chain_key('r', MAP_KEY(&number), slice_str(subject));
}

static struct buf *chain_key_of_body(const struct catalog *catalog, const char *subject, const json_t *body)
{
    LOCAL_WRITER(text, 0);
    doc_write(body, &text);
    struct fingerprint print = catalog_fingerprint(catalog, writer_slice(&text));
    return make_chain_key('b', MAP_KEY(&print), subject_context(subject));
}

/* Takes over the key, like the next function. */
static const struct version_link *first_of_chain(const struct catalog *catalog, struct buf *key)
{
    const struct version_chain *chain = map_get(&catalog->chains, buf_slice(key));
    buf_unref(key);
    return chain ? CONTAINER_OF(chain->links.head.next, struct version_link, node) : NULL;
}

static void link_version(struct catalog *catalog, struct subject_version *version, struct buf *key)
{
    struct version_chain *chain = map_get(&catalog->chains, buf_slice(key));
    if (!chain) {
        chain = mem_alloc(sizeof *chain);
        chain->key = buf_ref(key);
        list_init(&chain->links);
        map_put(&catalog->chains, buf_slice(key), chain);
    }
    buf_unref(key);
    struct version_link *link = &version->links[version->link_count++];
    *link = (struct version_link){.chain = chain, .version = version};
    list_push_back(&chain->links, &link->node);
}

static void unlink_version(struct catalog *catalog, struct version_link *link)
{
    struct version_chain *chain = link->chain;
    list_remove(&link->node);
    if (!list_is_empty(&chain->links)) return;
    (void)map_remove(&catalog->chains, buf_slice(chain->key));
    buf_unref(chain->key);
    mem_free(chain);
}

const struct version_link *version_link_next(const struct version_link *link)
{
    struct list_node *next = list_next(&link->chain->links, &link->node);
    return next ? CONTAINER_OF(next, struct version_link, node) : NULL;
}

const struct version_link *catalog_with_id(const struct catalog *catalog, const char *subject, int32_t id)
{
    return first_of_chain(catalog, chain_key_of_id(subject, id));
}

const struct version_link *catalog_with_body(const struct catalog *catalog, const char *subject, const json_t *body)
{
    return first_of_chain(catalog, chain_key_of_body(catalog, subject, body));
}

const struct version_link *catalog_with_guid(const struct catalog *catalog, const char *guid)
{
    return first_of_chain(catalog, chain_key_of_guid(guid));
}

const struct version_link *catalog_referring_to(const struct catalog *catalog, const struct subject_version *version)
{
    return first_of_chain(catalog, chain_key_of_target(version->subject->name, version->number));
}

/* ---- versions ---- */

struct subject *catalog_subject(const struct catalog *catalog, const char *name) { return map_get(&catalog->subjects, slice_str(name)); }

/* The place of the first version whose number is not lower. */
static size_t place_of_version(const struct subject *subject, int32_t number)
{
    size_t low = 0, high = subject->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (subject->versions[middle]->number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct subject_version *subject_find_version(const struct subject *subject, int32_t number)
{
    if (!subject) return NULL;
    for (size_t i = subject->count; number == VERSION_LATEST && i-- > 0;)
        if (!subject->versions[i]->is_deleted) return subject->versions[i];
    size_t at = place_of_version(subject, number);
    return at < subject->count && subject->versions[at]->number == number ? subject->versions[at] : NULL;
}

static size_t weigh_json(json_t *value)
{
    const struct jansson *lib = jansson();
    size_t bytes = VALUE_BYTES + slice_str(lib->json_string_value(value)).n;
    for (size_t i = 0; i < doc_size(value); i++) bytes += weigh_json(doc_at(value, i));
    for (void *at = lib->json_object_iter(value); at; at = lib->json_object_iter_next(value, at))
        bytes += strlen(lib->json_object_iter_key(at)) + weigh_json(doc_get(value, lib->json_object_iter_key(at)));
    return bytes;
}

static void link_references(struct catalog *catalog, struct subject_version *version)
{
    const json_t *references = doc_get(version->body, "references");
    LOCAL_ARENA(arena, SIZE_MAX);
    for (size_t i = 0; i < doc_size(references); i++) {
        const char *target = doc_text(doc_at(references, i), "subject");
        int32_t number = 0;
        if (!target || !doc_number(doc_at(references, i), "version", &number)) continue;
        target = subject_qualify(target, version->subject->name, &arena);
        link_version(catalog, version, chain_key_of_target(target, number));
        version->bytes += VALUE_BYTES + strlen(target);
    }
}

static void add_to_subject(struct catalog *catalog, const char *name, struct subject_version *version)
{
    struct subject *subject = catalog_subject(catalog, name);
    if (!subject) {
        subject = mem_alloc(sizeof *subject);
        subject->name = mem_strdup(name);
        map_put(&catalog->subjects, slice_str(subject->name), subject);
    }
    size_t at = place_of_version(subject, version->number), size = sizeof(struct subject_version *);
    subject->versions = mem_realloc(subject->versions, subject->count + 1, size);
    memmove(subject->versions + at + 1, subject->versions + at, (subject->count++ - at) * size);
    subject->versions[at] = version;
    version->subject = subject;
}

void catalog_put_version(struct catalog *catalog, const char *subject, int32_t number, int32_t id, json_t *body, struct slice key)
{
    struct subject_version *version = subject_find_version(catalog_subject(catalog, subject), number);
    ASSERT(number > 0);
    if (version) catalog_remove_version(catalog, version);
    version = mem_alloc(sizeof *version + (OWN_LINKS + doc_size(doc_get(body, "references"))) * sizeof *version->links);
    version->number = number;
    version->id = id;
    version->body = json_incref(body);
    version->key = mem_strndup((const char *)key.p, key.n);
    version->bytes = ENTRY_BYTES + 3 * key.n + weigh_json(body);
    shape_guid(body, version->guid);
    add_to_subject(catalog, subject, version);
    link_version(catalog, version, chain_key_of_id(subject, id));
    link_version(catalog, version, chain_key_of_body(catalog, subject, body));
    if (*version->guid) link_version(catalog, version, chain_key_of_guid(version->guid));
    link_references(catalog, version);
    catalog->bytes += version->bytes;
    catalog->version_count++;
}

void catalog_remove_version(struct catalog *catalog, struct subject_version *version)
{
    struct subject *subject = version->subject;
    size_t at = place_of_version(subject, version->number);
    memmove(subject->versions + at, subject->versions + at + 1, (--subject->count - at) * sizeof(struct subject_version *));
    for (size_t i = 0; i < version->link_count; i++) unlink_version(catalog, &version->links[i]);
    catalog->bytes -= version->bytes;
    catalog->version_count--;
    doc_unref(version->body);
    mem_free(version->key);
    mem_free(version);
    if (subject->count > 0) return;
    (void)map_remove(&catalog->subjects, slice_str(subject->name));
    mem_free(subject->versions);
    mem_free(subject->name);
    mem_free(subject);
}

/* ---- settings and contexts ---- */

json_t *catalog_setting(const struct catalog *catalog, enum setting_kind kind, const char *name)
{
    const struct subject_setting *setting = map_get(&catalog->settings[kind], slice_str(name));
    return setting ? setting->value : NULL;
}

void catalog_put_setting(struct catalog *catalog, enum setting_kind kind, const char *name, json_t *value, struct slice key)
{
    struct subject_setting *setting = map_remove(&catalog->settings[kind], slice_str(name));
    if (setting) {
        catalog->bytes -= setting->bytes;
        doc_unref(setting->value);
        mem_free(setting->name);
        mem_free(setting->key);
        mem_free(setting);
    }
    if (!value) return;
    setting = mem_alloc(sizeof *setting);
    *setting = (struct subject_setting){mem_strdup(name), mem_strndup((const char *)key.p, key.n), json_incref(value),
                                        ENTRY_BYTES + 2 * key.n + weigh_json(value)};
    catalog->bytes += setting->bytes;
    map_put(&catalog->settings[kind], slice_str(setting->name), setting);
}

const struct subject_context *catalog_context(const struct catalog *catalog, const char *subject)
{
    return map_get(&catalog->contexts, subject_context(subject));
}

struct subject_context *catalog_open_context(struct catalog *catalog, const char *subject)
{
    struct slice name = subject_context(subject);
    struct subject_context *context = map_get(&catalog->contexts, name);
    if (context) return context;
    context = mem_alloc(sizeof *context);
    context->name = mem_strndup(subject, name.n);
    catalog->bytes += VALUE_BYTES + name.n;
    map_put(&catalog->contexts, slice_str(context->name), context);
    return context;
}

/* ---- life ---- */

void catalog_init(struct catalog *catalog, uint64_t seed)
{
    *catalog = (struct catalog){.seed = seed};
    map_init(&catalog->subjects, seed);
    map_init(&catalog->contexts, seed);
    map_init(&catalog->chains, seed);
    for (size_t kind = 0; kind < SETTING_KINDS; kind++) map_init(&catalog->settings[kind], seed);
    catalog_open_context(catalog, "")->is_listed = true;
}

void catalog_deinit(struct catalog *catalog)
{
    MAP_FOR_EACH (&catalog->subjects, struct subject, subject)
        for (size_t left = subject->count; left > 0; left--) catalog_remove_version(catalog, subject->versions[left - 1]);
    for (enum setting_kind kind = 0; kind < SETTING_KINDS; kind++) {
        MAP_FOR_EACH (&catalog->settings[kind], struct subject_setting, setting)
            catalog_put_setting(catalog, kind, setting->name, NULL, SLICE_NULL);
        map_deinit(&catalog->settings[kind]);
    }
    MAP_FOR_EACH (&catalog->contexts, struct subject_context, context) {
        mem_free(context->name);
        mem_free(context);
    }
    ASSERT(catalog->version_count == 0 && map_count(&catalog->chains) == 0);
    map_deinit(&catalog->subjects);
    map_deinit(&catalog->contexts);
    map_deinit(&catalog->chains);
}
