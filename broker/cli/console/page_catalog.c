/* The read-only REST catalog of the tables in the node's warehouse. It shows a table only to those who may read its topic. */
#include "broker/cli/console/page_internal.h"
#include "broker/cli/tables/warehouse.h"
#include "common/os/terminal.h"
#include "common/str.h"
#include "controller/metadata/acl.h"

#define NAMESPACES "GET /v1/{prefix}/namespaces"

/* Takes the reference. */
static void send_catalog_json(json_t *json)
{
    LOCAL_WRITER(text, 0);
    doc_write(json, &text);
    terminal_print_json(writer_slice(&text), true);
    doc_unref(json);
}

static bool fail_catalog(struct page_job *job, unsigned status, const char *type, const char *message)
{
    job->error_type = type;
    return page_fail(job, status, "%s", message);
}

/* Returns NULL after a failure. A topic that no longer exists still has its ACLs. */
static const bool *find_readable_topics(struct page_job *job, const char *const *topics, size_t count)
{
    struct slice *names = arena_calloc(&job->texts, count, sizeof *names);
    int32_t *allowed = arena_calloc(&job->texts, count, sizeof *allowed);
    bool *is_readable = arena_calloc(&job->texts, count, sizeof *is_readable);
    if (!page_connect(job, PAGE_QUESTION_MS)) return NULL;
    for (size_t i = 0; i < count; i++) names[i] = slice_str(topics[i]);
    if (count > 0) admin_authorized_operations(job->client, ACL_TOPIC, names, (int32_t)count, allowed);
    for (size_t i = 0; i < count; i++) {
        if (allowed[i] == ADMIN_OPERATIONS_UNKNOWN &&
            !page_fail(job, HTTP_UNAVAILABLE, "the brokers do not say who may read %s", topics[i]))
            return NULL;
        is_readable[i] = allowed[i] & 1 << ACL_READ;
    }
    return is_readable;
}

static void list_catalog_tables(struct page_job *job, struct warehouse *warehouse, const char *space)
{
    const char **names = NULL;
    size_t count = 0, valid = 0;
    enum err err = folder_catalog_list(&warehouse->folder, &job->texts, &names, &count);
    if (err && err != ERR_NOT_FOUND && !page_fail(job, HTTP_UNAVAILABLE, "%s", warehouse->world.reason)) return;
    for (size_t i = 0; i < count; i++) {
        if (is_valid_topic_name(slice_str(names[i]))) names[valid++] = names[i];
    }
    const bool *is_readable = find_readable_topics(job, names, valid);
    if (!is_readable) return;
    json_t *identifiers = doc_array();
    for (size_t i = 0; i < valid; i++) {
        if (is_readable[i]) doc_append(identifiers, table_json_make("{s:[s],s:s}", "namespace", space, "name", names[i]));
    }
    send_catalog_json(table_json_make("{s:o}", "identifiers", identifiers));
}

static void load_catalog_table(struct page_job *job, struct warehouse *warehouse, const char *topic)
{
    static const char MISSING[] = "there is no such table, or this user may not read its topic";
    struct loaded_table table = {0};
    const bool *is_readable = is_valid_topic_name(slice_str(topic)) ? find_readable_topics(job, &topic, 1) : &(bool){false};
    if (!is_readable) return;
    enum err err = *is_readable ? warehouse->folder.catalog.load(&warehouse->folder.catalog, topic, &table) : ERR_NOT_FOUND;
    if (err == ERR_NOT_FOUND || err == ERR_INVALID) (void)fail_catalog(job, HTTP_NOT_FOUND, "NoSuchTableException", MISSING);
    if (err && job->status == HTTP_OK) (void)page_fail(job, HTTP_UNAVAILABLE, "%s", warehouse->world.reason);
    if (err) return;
    struct slice file =
        arena_printf(&job->texts, "%s/" METADATA_KEY_FORMAT, doc_text(table.metadata, "location"), (long long)table.version);
    send_catalog_json(table_json_make("{s:o,s:o,s:{}}", "metadata-location", doc_string(file), "metadata", table.metadata, "config"));
}

/* Some clients double a slash. */
static size_t split_catalog_path(struct page_job *job, const char *parts[static 6])
{
    size_t count = 0;
    for (struct slice path = page_parameter(job, "name"), part; count < 6 && str_split(&path, '/', &part);) {
        if (part.n > 0) parts[count++] = memchr(part.p, 0, part.n) ? "" : arena_text(&job->texts, part);
    }
    return count;
}

static void route_catalog_request(struct page_job *job, struct warehouse *warehouse)
{
    const char *parts[6], *space = warehouse_setting(warehouse->settings, CONFIG_ICEBERG_NAMESPACE);
    size_t count = split_catalog_path(job, parts);
    bool is_v1 = count >= 2 && strcmp(parts[0], "v1") == 0, is_of_spaces = is_v1 && strcmp(parts[1], "namespaces") == 0;
    struct slice parent = page_parameter(job, "parent");
    if (is_v1 && count == 2 && strcmp(parts[1], "config") == 0) {
        send_catalog_json(table_json_make("{s:{},s:{},s:[s,s,s,s]}", "defaults", "overrides", "endpoints", NAMESPACES,
                                          NAMESPACES "/{namespace}", NAMESPACES "/{namespace}/tables",
                                          NAMESPACES "/{namespace}/tables/{table}"));
    } else if (is_of_spaces && count == 2) {
        send_catalog_json(table_json_make(parent.n ? "{s:[]}" : "{s:[[s]]}", "namespaces", space));
    } else if (is_of_spaces && strcmp(parts[2], space) != 0) {
        /* Iceberg's library first asks for kafka.orders.snapshots as a table, and tries kafka.orders only after NoSuchTableException. */
        const char *type = count == 5 ? "NoSuchTableException" : "NoSuchNamespaceException";
        (void)fail_catalog(job, HTTP_NOT_FOUND, type, ARENA_TEXT(&job->texts, "the only namespace is %s", space));
    } else if (is_of_spaces && count == 3) {
        send_catalog_json(table_json_make("{s:[s],s:{}}", "namespace", space, "properties"));
    } else if (is_of_spaces && count == 4 && strcmp(parts[3], "tables") == 0) {
        list_catalog_tables(job, warehouse, space);
    } else if (is_of_spaces && count == 5 && strcmp(parts[3], "tables") == 0) {
        load_catalog_table(job, warehouse, parts[4]);
    } else {
        (void)fail_catalog(job, HTTP_NOT_FOUND, "NotFoundException",
                           "this catalog has v1/config, v1/namespaces, their tables, and v1/oauth/tokens");
    }
}

void page_catalog(struct page_job *job)
{
    const struct warehouse_settings *settings = &job->warehouse;
    const char *external = warehouse_setting(settings, CONFIG_ICEBERG_CATALOG_URI);
    struct warehouse warehouse = {0};
    if (*external)
        (void)page_fail(job, HTTP_NOT_FOUND, "the tables of this cluster are in the catalog %s", external);
    else if (!*warehouse_setting(settings, CONFIG_ICEBERG_WAREHOUSE))
        (void)page_fail(job, HTTP_NOT_FOUND, "this node has no tables: set iceberg.warehouse in its config");
    else if (!warehouse_open(&warehouse, settings, false))
        (void)page_fail(job, HTTP_UNAVAILABLE, "%s", warehouse.world.reason);
    else
        route_catalog_request(job, &warehouse);
    warehouse_close(&warehouse);
}
