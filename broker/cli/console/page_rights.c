/* GET /rights: what the visitor may not do, so that the page's buttons can say so. What the brokers do not tell is not listed, since a
 * button must never refuse what the cluster would allow. */
#include "broker/cli/console/page_internal.h"

#define BIT(operation) (1U << ACL_##operation)
#define OF_ALL         (BIT(DESCRIBE) | BIT(DESCRIBE_CONFIGS) | BIT(ALTER_CONFIGS))
/* Each of these implies Describe, so a user who may not describe a resource has none of them. */
#define WITH_DESCRIBE (BIT(DESCRIBE) | BIT(READ) | BIT(WRITE) | BIT(DELETE) | BIT(ALTER))

static const struct resource_kind {
    const char *parameter;
    enum acl_resource resource;
    uint32_t operations; /* those that Kafka reports */
} RESOURCE_KINDS[] = {
    {"cluster", ACL_CLUSTER, OF_ALL | BIT(CREATE) | BIT(ALTER) | BIT(CLUSTER_ACTION) | BIT(IDEMPOTENT_WRITE)},
    {"topic", ACL_TOPIC, OF_ALL | BIT(READ) | BIT(WRITE) | BIT(CREATE) | BIT(DELETE) | BIT(ALTER)},
    {"group", ACL_GROUP, OF_ALL | BIT(READ) | BIT(DELETE)},
};

static void put_denied_operations(struct json *json, const struct resource_kind *kind, struct slice name, int32_t allowed)
{
    uint32_t denied = kind->operations & (allowed == 0 ? WITH_DESCRIBE : ~(uint32_t)allowed);
    if (allowed == ADMIN_OPERATIONS_UNKNOWN || denied == 0) return;
    json_begin_object(json, NULL);
    json_put_text(json, "resource", slice_str(kind->parameter));
    json_put_text(json, "name", name);
    json_begin_array(json, "operations");
    for (enum acl_operation operation = ACL_READ; operation < ACL_OPERATION_END; operation++)
        if (denied >> operation & 1U) json_put_text(json, NULL, slice_str(acl_operation_name(operation)));
    json_end(json);
    json_end(json);
}

static void put_denied_of_kind(struct page_job *job, const struct resource_kind *kind)
{
    struct slice names[PAGE_PARAMETERS_MAX] = {SLICE_NULL};
    int32_t allowed[PAGE_PARAMETERS_MAX];
    int32_t count = kind->resource == ACL_CLUSTER;
    for (size_t i = 0; i < job->order.parameter_count; i++)
        if (slice_equal_str(job->parameters[i].name, kind->parameter)) names[count++] = job->parameters[i].value;
    admin_authorized_operations(job->client, kind->resource, names, count, allowed);
    for (int32_t i = 0; i < count; i++) put_denied_operations(&job->json, kind, names[i], allowed[i]);
}

void page_rights(struct page_job *job)
{
    if (!page_connect(job, PAGE_QUESTION_MS)) return;
    json_begin_object(&job->json, NULL);
    json_begin_array(&job->json, "denied");
    for (size_t i = 0; i < sizeof RESOURCE_KINDS / sizeof *RESOURCE_KINDS; i++) put_denied_of_kind(job, &RESOURCE_KINDS[i]);
    json_end(&job->json);
    json_end(&job->json);
}
