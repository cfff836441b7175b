#include "controller/control/settings_control.h"

#include "common/checked.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/control/note_control.h"
#include "controller/control/replication_control.h"
#include "controller/metadata/cluster_settings.h"
#include "controller/metadata/safe_defaults.h"

/* Returns CLUSTER_SETTING_UNSET if the cluster is to have no value. */
static int64_t agree_on_value(const struct image *image, const struct cluster_setting *setting, struct settings_reports reports)
{
    int64_t stored = cluster_setting_parse(setting, slice_str(note_of_broker(image, NO_BROKER, setting->note)));
    int64_t first = cluster_setting_parse(setting, cluster_report_value(reports.texts[0], setting->key)), safest = first;
    bool is_unanimous = first != CLUSTER_SETTING_UNSET;
    for (size_t i = 1; i < reports.count; i++) {
        int64_t value = cluster_setting_parse(setting, cluster_report_value(reports.texts[i], setting->key));
        is_unanimous &= value == first || MUTANT("one_broker_decides_retention");
        safest = cluster_setting_safer(setting, safest, value);
    }
    if (is_unanimous && reports.is_settled) return first;
    if (stored != CLUSTER_SETTING_UNSET) return image->partition_count == 0 ? cluster_setting_safer(setting, stored, safest) : stored;
    int64_t usual = cluster_setting_default(setting), safer = cluster_setting_safer(setting, usual, safest);
    return safer == usual ? CLUSTER_SETTING_UNSET : safer;
}

static struct slice add_change(struct control *control, struct slice changes, enum config_key key, const char *value)
{
    return arena_printf(control->arena, "%.*s%s%s=%s", SLICE_ARG(changes), changes.n ? ", " : "", config_table[key].name, value);
}

static struct slice agree_on_min_isr(struct control *control, struct settings_reports reports, struct slice changes)
{
    const struct setting *setting = &config_table[CONFIG_MIN_INSYNC_REPLICAS];
    struct slice first = cluster_report_value(reports.texts[0], CONFIG_MIN_INSYNC_REPLICAS);
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    if (!reports.is_settled || image_configs_get(image_broker_configs(control->image, NO_BROKER), setting->name)) return changes;
    if (slice_is_null(first) || !setting_parse(setting, first, &number, reason)) return changes;
    for (size_t i = 1; i < reports.count; i++)
        if (!slice_equal(cluster_report_value(reports.texts[i], CONFIG_MIN_INSYNC_REPLICAS), first)) return changes;
    const char *text = ARENA_TEXT(control->arena, "%lld", (long long)number);
    records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, "", setting->name, text);
    replication_min_isr_changes(control, NULL, (int32_t)number);
    return add_change(control, changes, CONFIG_MIN_INSYNC_REPLICAS, text);
}

/* Until the first values are stored, each broker obeys its own file. So these wait for C1, too: a limit that all have must not lapse. */
struct slice settings_agree(struct control *control, struct settings_reports reports)
{
    const struct image *image = control->image;
    struct slice changes = SLICE_NULL;
    if (!safe_defaults_apply(image) || reports.count == 0 || !(reports.is_settled || cluster_settings_are_stored(image))) return changes;
    for (const struct cluster_setting *setting = CLUSTER_SETTINGS; setting < CLUSTER_SETTINGS + CLUSTER_SETTING_COUNT; setting++) {
        int64_t value = agree_on_value(image, setting, reports);
        if (value == cluster_setting_parse(setting, slice_str(note_of_broker(image, NO_BROKER, setting->note)))) continue;
        const char *text = cluster_setting_format(setting, value, control->arena);
        note_put_broker(control, NO_BROKER, setting->note, text);
        changes = add_change(control, changes, setting->key, text);
    }
    note_put_broker(control, NO_BROKER, NOTE_SETTINGS, NOTE_SET);
    for (size_t i = 0; i < reports.count; i++) {
        if (slice_is_null(cluster_report_value(reports.texts[i], CONFIG_SCHEMA_REGISTRY_LISTENER))) continue;
        note_put_broker(control, NO_BROKER, NOTE_HAS_REGISTRY, NOTE_SET);
        break;
    }
    changes = agree_on_min_isr(control, reports, changes);
    records_cut(control->records);
    return changes;
}
