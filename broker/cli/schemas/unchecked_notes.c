#include "broker/cli/schemas/unchecked_notes.h"

#include "broker/cli/schemas/schema_fetch.h"

#define LOOKUP_TIMEOUT_MS 3000

void note_unchecked_version(struct tool *tool, struct registry_client *registry, const char *subject, const char *version)
{
    struct schema_fetch fetch;
    struct loaded_schema loaded = {0};
    schema_fetch_init(&fetch, registry);
    bool is_loaded = schema_fetch_version(&fetch, subject, version, &loaded);
    struct slice parts = is_loaded ? value_unchecked(value_codec_schema(loaded.schema.values), tool->arena) : SLICE_NULL;
    if (parts.p)
        cli_note(&tool->command, "version %d of %s " VALUE_UNCHECKED_WORDS ": %.*s", loaded.schema.version, subject, SLICE_ARG(parts));
    loaded_schema_deinit(&loaded);
    schema_fetch_deinit(&fetch);
}

void note_unchecked_topic(struct tool *tool, const char *topic, const struct config_edit *edit)
{
    for (size_t i = 0; i < edit->keys.count; i++) {
        const char *key = edit->keys.at[i];
        const char *side = strcmp(key, "schema.check") == 0 ? "value" : strcmp(key, "schema.check.keys") == 0 ? "key" : NULL;
        if (!side || !slice_equal_str(slice_str(edit->values.at[i]), "content")) continue;
        struct registry_client *registry =
            registry_client_create(&(struct registry_options){tool->client, .timeout_ms = LOOKUP_TIMEOUT_MS});
        if (registry_may_have_schemas(registry))
            note_unchecked_version(tool, registry, TEXT_OF(tool->arena, "%s-%s", topic, side), "latest");
        registry_client_destroy(registry);
    }
}
