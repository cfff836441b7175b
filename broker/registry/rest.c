/* See rest.h and rest_internal.h. */
#include "broker/registry/rest_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/metadata/replay.h"
#include "controller/metadata/snapshot.h"

#include <stdio.h>

/* ---- settings ---- */

bool rest_is_wanted(const struct config *config)
{
    return config->values[CONFIG_SCHEMA_REGISTRY_LISTENER].text.n > 0 && config_has_role(config, "broker");
}

static bool read_rest_listener(const struct config *config, const struct listeners *listeners, bool is_implicit,
                               struct listener_config *listener, char reason[static CONFIG_LINE_MAX])
{
    struct slice text = config->values[CONFIG_SCHEMA_REGISTRY_LISTENER].text, host;
    const char *wrong = NULL;
    *listener = (struct listener_config){.name = REST_LISTENER_NAME, .protocol = config_registry_protocol(config, listeners)};
    if (!str_parse_host_port(text, &host, &listener->port) || host.n > HOST_MAX || memchr(text.p, '/', text.n))
        wrong = "give HOST:PORT without a scheme, e.g. :8081, or nothing for no registry";
    else if (listener->protocol == PROTOCOL_COUNT)
        wrong = "schema.registry.security.protocol takes PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
    else if (!is_implicit && !microhttpd())
        wrong = "it needs " HTTP_LIBRARY_FILE ": install libmicrohttpd12";
    else if (!is_implicit && !jansson())
        wrong = JANSSON_MISSING;
    else if (!slice_equal_str(host, "0.0.0.0"))
        (void)snprintf(listener->host, sizeof listener->host, "%.*s", SLICE_ARG(host));
    if (wrong) (void)snprintf(reason, CONFIG_LINE_MAX, "schema.registry.listener=%.260s: %s", (const char *)text.p, wrong);
    return !wrong;
}

/* The security of a node that has this one listener, and connects to brokers only. */
static struct node_security *create_rest_security(struct env *env, struct node_security_options options,
                                                  const struct listener_config *listener, char reason[static CONFIG_LINE_MAX])
{
    struct listeners *own = mem_alloc(sizeof *own);
    own->items[own->count++] = *listener;
    own->of_brokers = options.listeners->of_brokers;
    options.listeners = own;
    struct node_security *security = node_security_create(env, &options, reason);
    mem_free(own);
    return security;
}

bool rest_check(const struct config *config, const struct listeners *listeners, struct env *env, struct listener_config *listener,
                char reason[static CONFIG_LINE_MAX])
{
    if (!read_rest_listener(config, listeners, false, listener, reason)) return false;
    struct node_security *security =
        create_rest_security(env, (struct node_security_options){.config = config, .listeners = listeners}, listener, reason);
    bool is_good = security != NULL;
    node_security_destroy(security);
    return is_good;
}

/* ---- metadata ---- */

static void drop_rest_update(struct env_message *message) { metadata_update_destroy(metadata_update_of(message)); }

/* Any client can change the policy, and the next registration may come only after the schemas are gone. */
static void tell_deleting_policy(struct rest *rest)
{
    const char *wrong = rest->authorizer->is_loaded ? schemas_topic_check_policy(&rest->topic) : NULL;
    if (wrong && !rest->has_told_policy) log_line(env_logger(rest->env), LOG_ERROR, "registry", "%s", wrong);
    rest->has_told_policy = wrong != NULL;
}

/* What this image cannot apply, the broker's cannot either, and the broker ends the process. Until then no request is served. */
static void on_rest_update(struct env_message *message, int64_t)
{
    struct metadata_update *update = metadata_update_of(message);
    struct rest *rest = update->receiver;
    struct slice bytes = update->bytes ? buf_slice(update->bytes) : slice_make("", 0);
    char why[REPLAY_ERROR_MAX];
    if (!rest->is_image_broken)
        rest->is_image_broken = (update->type == METADATA_UPDATE_SNAPSHOT ? snapshot_load : image_replay)(
                                    &rest->image, bytes, update->index, &rest->delta, why) != ERR_OK;
    metadata_update_destroy(update);
    if (rest->is_image_broken) return;
    if (rest->delta.broker_configs.count) node_security_on_configs(rest->security);
    image_delta_clear(&rest->delta, &rest->image);
    schemas_topic_on_image(&rest->topic);
    tell_deleting_policy(rest);
}

void rest_take_update(struct rest *rest, const struct metadata_update *update)
{
    if (update->type != METADATA_UPDATE_SNAPSHOT && update->type != METADATA_UPDATE_RECORDS) return;
    struct metadata_update *copy = metadata_update_create(update->type, update->bytes ? buf_ref(update->bytes) : NULL, update->index);
    copy->message.deliver = on_rest_update;
    copy->message.dropped = drop_rest_update;
    copy->receiver = rest;
    env_post(rest->env, &copy->message);
}

static void on_rest_activation(struct env_message *message, int64_t)
{
    struct rest *rest = CONTAINER_OF(message, struct rest, activation);
    rest->authorizer->is_loaded = true;
    /* Handshakes that are under way may have begun with the truststore of the config file. */
    if (node_security_has_new_truststore(rest->security, REST_LISTENER_NAME)) https_relay_close_connections(rest->relay);
    tell_deleting_policy(rest);
}

void rest_activate(struct rest *rest)
{
    rest->activation.deliver = on_rest_activation;
    env_post(rest->env, &rest->activation);
}

/* ---- metrics ---- */

void rest_publish(struct rest *rest)
{
    const struct catalog *catalog = &rest->topic.catalog;
    struct rest_numbers *numbers = &rest->numbers;
    numbers->subjects = map_count(&catalog->subjects);
    numbers->versions = catalog->version_count;
    numbers->bytes = catalog->bytes;
    rest->percent_used = (int32_t)min_size(catalog->bytes * 100 / schemas_bytes_max(rest->options.config), INT32_MAX);
    numbers->offset = catalog->next_offset;
    numbers->skipped_records = catalog->skipped_count;
    numbers->denials = rest->authorizer->denied_count;
    if (rest->gate && rest->gate->tls) numbers->certificate_expiry_s = env_tls_expiry_s(rest->env, rest->gate->tls);
    pthread_mutex_lock(&rest->mutex);
    rest->published = *numbers;
    pthread_mutex_unlock(&rest->mutex);
}

const _Atomic int32_t *rest_percent_used(const struct rest *rest) { return &rest->percent_used; }
uint64_t rest_full_count(const struct rest *rest) { return rest->full_count; }

void rest_measure(struct rest *rest, struct metrics *metrics)
{
    pthread_mutex_lock(&rest->mutex);
    struct rest_numbers numbers = rest->published;
    pthread_mutex_unlock(&rest->mutex);
    metrics_put_one(metrics, METRIC_REGISTRY_REQUESTS, "2xx", (double)rest->answer_counts[2]);
    metrics_put_one(metrics, METRIC_REGISTRY_REQUESTS, "4xx", (double)rest->answer_counts[4]);
    metrics_put_one(metrics, METRIC_REGISTRY_REQUESTS, "5xx", (double)rest->answer_counts[5]);
    metrics_put(metrics, METRIC_REGISTRY_STALE_ANSWERS, (double)numbers.stale_answers);
    metrics_put(metrics, METRIC_REGISTRY_CONFLICTS, (double)numbers.conflicts);
    metrics_put(metrics, METRIC_REGISTRY_SUBJECTS, (double)numbers.subjects);
    metrics_put(metrics, METRIC_REGISTRY_VERSIONS, (double)numbers.versions);
    metrics_put(metrics, METRIC_REGISTRY_BYTES, (double)numbers.bytes);
    metrics_put(metrics, METRIC_REGISTRY_OFFSET, (double)numbers.offset);
    metrics_put(metrics, METRIC_REGISTRY_SKIPPED_RECORDS, (double)numbers.skipped_records);
    if (rest->authorizer->is_on) metrics_put_one(metrics, METRIC_AUTHORIZATIONS_DENIED, REST_LISTENER_NAME, (double)numbers.denials);
    if (!rest->gate) return;
    metrics_put_one(metrics, METRIC_AUTHENTICATIONS, REST_LISTENER_NAME, (double)numbers.logins);
    metrics_put_one(metrics, METRIC_AUTHENTICATIONS_FAILED, REST_LISTENER_NAME, (double)numbers.refused_logins);
    metrics_put_one(metrics, METRIC_CONNECTIONS_UNSECURED, REST_LISTENER_NAME, (double)numbers.lenient_logins);
    if (numbers.certificate_expiry_s)
        metrics_put_one(metrics, METRIC_CERTIFICATE_EXPIRY, REST_LISTENER_NAME, (double)numbers.certificate_expiry_s);
}

/* ---- life ---- */

static struct rest *create_rest(const struct rest_options *options)
{
    struct rest *rest = mem_alloc(sizeof *rest);
    const char *host = options->listeners->items[options->listeners->inter_broker].host;
    rest->options = *options;
    rest->io = io_create(options->logger);
    rest->env = io_env(rest->io);
    pthread_mutex_init(&rest->mutex, NULL);
    list_init(&rest->inbox);
    list_init(&rest->taken);
    list_init(&rest->password_checks);
    image_init(&rest->image, env_random64(rest->env));
    image_delta_init(&rest->delta, &rest->image);
    rest->topic = (struct schemas_topic){.env = rest->env, .config = options->config, .image = &rest->image};
    schemas_topic_set_own_address(&rest->topic, host, options->broker_port);
    rest_queue_init(rest);
    schemas_topic_init(&rest->topic);
    return rest;
}

static enum err open_rest_listener(struct rest *rest, char reason[static CONFIG_LINE_MAX])
{
    const struct rest_options *options = &rest->options;
    struct node_security_options security = {options->config, options->listeners, &rest->image, false, options->audit};
    if (!read_rest_listener(options->config, options->listeners, options->is_implicit, &rest->listener, reason) ||
        !(rest->security = create_rest_security(rest->env, security, &rest->listener, reason)))
        return ERR_INVALID;
    rest->authorizer = node_security_authorizer(rest->security);
    struct slice anonymous = SLICE_LITERAL("User:ANONYMOUS");
    if (config_registry_is_open_by_accident(options->config, options->listeners) && map_get(&rest->authorizer->super_users, anonymous))
        map_remove(&rest->authorizer->super_users, anonymous);
    rest->gate = node_security_gate(rest->security, REST_LISTENER_NAME);
    rest->topic.dialer = node_security_to_brokers(rest->security);
    return rest_http_open(rest, reason);
}

enum err rest_open(const struct rest_options *options, struct rest **out, char reason[static CONFIG_LINE_MAX])
{
    struct rest *rest = create_rest(options);
    enum err err = open_rest_listener(rest, reason);
    if (err) rest_close(rest);
    *out = err ? NULL : rest;
    return err;
}

const struct listener_config *rest_listener(const struct rest *rest) { return &rest->listener; }

void rest_start(struct rest *rest)
{
    const char *listener = config_text(rest->options.config, CONFIG_SCHEMA_REGISTRY_LISTENER);
    log_line(rest->options.logger, LOG_INFO, "registry", "%s on %.*s:%u: the schema registry%s",
             protocol_has_tls(rest->listener.protocol) ? "HTTPS" : "HTTP", (int)(strrchr(listener, ':') - listener), listener,
             rest->listener.port, protocol_has_sasl(rest->listener.protocol) ? ", with logins" : "");
    rest->has_thread = true;
    io_start_thread(rest->io, "registry");
}

void rest_close(struct rest *rest)
{
    if (!rest) return;
    if (rest->has_thread) {
        io_stop(rest->io);
        io_join_thread(rest->io);
    }
    io_drop_operations(rest->io);
    rest_drop_password_checks(rest);
    rest_http_close(rest);
    env_timer_clear(rest->env, &rest->turn);
    env_timer_clear(rest->env, &rest->tick);
    schemas_topic_deinit(&rest->topic);
    node_security_destroy(rest->security);
    io_destroy(rest->io);
    image_delta_deinit(&rest->delta);
    image_deinit(&rest->image);
    rest_faults_deinit(rest);
    pthread_mutex_destroy(&rest->mutex);
    mem_free(rest);
}
