#include "controller/metadata/cordon.h"

#include "common/config/config.h"
#include "common/config/drain_order.h"
#include "common/str.h"
#include "controller/metadata/notes.h"

struct slice cordon_list(const struct image *image, int32_t broker_id, struct slice of_file)
{
    const char *stored = image_configs_get(image_broker_configs(image, broker_id), config_table[CONFIG_CORDONED_LOG_DIRS].name);
    return stored ? slice_str(stored) : of_file;
}

static struct slice comparable_path(struct slice path)
{
    path = str_trim(path);
    while (path.n > 1 && path.p[path.n - 1] == '/') path.n--;
    return path;
}

bool cordon_is_same_path(struct slice a, struct slice b) { return slice_equal(comparable_path(a), comparable_path(b)); }

static bool is_path_listed(struct slice list, struct slice path)
{
    for (struct slice item; str_split(&list, ',', &item);)
        if (cordon_is_same_path(item, path)) return true;
    return false;
}

static struct slice find_unlisted_path(struct slice paths, struct slice list)
{
    for (struct slice path; str_split(&paths, ',', &path);)
        if (str_trim(path).n > 0 && !is_path_listed(list, path)) return str_trim(path);
    return SLICE_NULL;
}

static bool cordons_everything(struct slice cordoned) { return cordoned.n > 0 && slice_equal_str(str_trim(cordoned), "*"); }

bool cordon_has(struct slice cordoned, struct slice path) { return cordons_everything(cordoned) || is_path_listed(cordoned, path); }

bool cordon_has_all(struct slice cordoned, struct slice log_dirs)
{
    return cordons_everything(cordoned) || (cordoned.n > 0 && slice_is_null(find_unlisted_path(log_dirs, cordoned)));
}

struct slice cordon_find_unknown(struct slice cordoned, struct slice log_dirs)
{
    return cordons_everything(cordoned) ? SLICE_NULL : find_unlisted_path(cordoned, log_dirs);
}

struct slice cordon_drain_orders(const struct image *image)
{
    return slice_str(image_configs_get(image_broker_configs(image, NO_BROKER), config_table[CONFIG_DRAINED_BROKERS].name));
}

bool cordon_is_drained(const struct image *image, int32_t broker_id) { return drain_order_empties(cordon_drain_orders(image), broker_id); }

bool cordon_is_closed(const struct image *image, int32_t broker_id)
{
    return note_of_broker(image, broker_id, NOTE_CORDONED) || cordon_is_drained(image, broker_id);
}

uint32_t cordon_count_closed(const struct image *image)
{
    uint32_t count = 0, at = 0;
    for (const struct image_broker *broker; (broker = image_next_broker(image, &at));) count += cordon_is_closed(image, broker->id);
    return count;
}

int64_t move_throttle_rate(const struct image *image)
{
    const char *text = note_of_broker(image, NO_BROKER, NOTE_MOVE_RATE);
    int64_t rate = 0;
    return text && str_parse_i64(slice_str(text), &rate) ? rate : 0;
}

bool move_is_throttled(const struct image *image, const struct image_topic *topic, int32_t partition, int32_t broker_id)
{
    struct drain_order order;
    if (drain_order_find(cordon_drain_orders(image), broker_id, &order) && drain_order_is_refill(&order)) return true;
    if (!node_ids_contain(image_adding(image_reassignment_get(image, topic->id, partition)), broker_id)) return false;
    const char *kind = note_of_move(topic, partition);
    return kind && strcmp(kind, NOTE_MOVE_RUSH) != 0;
}
