#include "common/config/drain_order.h"

#include "common/checked.h"
#include "common/str.h"

static bool parse_ordered_id(struct slice text, int32_t *id)
{
    int64_t number = 0;
    return str_parse_i64(text, &number) && number >= 0 && checked_narrow_i32(number, id);
}

bool drain_order_parse(struct slice item, struct drain_order *order)
{
    struct slice rest = str_trim(item), ids, first;
    *order = (struct drain_order){.successor = -1, .rate = DRAIN_RATE_DEFAULT};
    if (!str_split(&rest, '@', &ids) || !str_split(&ids, ':', &first) || !parse_ordered_id(first, &order->broker_id)) return false;
    if (!slice_is_null(ids) && !parse_ordered_id(ids, &order->successor)) return false;
    return slice_is_null(rest) || (str_parse_i64(rest, &order->rate) && order->rate > 0);
}

struct slice drain_order_text(struct arena *arena, const struct drain_order *order)
{
    if (order->successor < 0) return arena_printf(arena, "%d@%lld", order->broker_id, (long long)order->rate);
    return arena_printf(arena, "%d:%d@%lld", order->broker_id, order->successor, (long long)order->rate);
}

bool drain_order_find(struct slice list, int32_t broker_id, struct drain_order *order)
{
    bool is_found = false;
    struct drain_order each;
    for (struct slice item; str_split(&list, ',', &item);) {
        if (!drain_order_parse(item, &each) || each.broker_id != broker_id) continue;
        *order = each;
        is_found = true;
    }
    return is_found;
}

bool drain_order_next(struct slice *list, struct drain_order *order)
{
    struct drain_order later;
    for (struct slice item; str_split(list, ',', &item);)
        if (drain_order_parse(item, order) && !drain_order_find(*list, order->broker_id, &later)) return true;
    return false;
}

bool drain_order_empties(struct slice list, int32_t broker_id)
{
    struct drain_order order = {0};
    return drain_order_find(list, broker_id, &order) && !drain_order_is_refill(&order);
}

struct slice drain_order_select(struct arena *arena, struct slice list, int32_t broker_id, bool is_about)
{
    uint8_t *selected = arena_alloc(arena, list.n + 1);
    size_t size = 0;
    struct drain_order order;
    for (struct slice item; str_split(&list, ',', &item);) {
        if (!drain_order_parse(item, &order) || (order.broker_id == broker_id) != is_about) continue;
        if (size) selected[size++] = ',';
        memcpy(selected + size, item.p, item.n);
        size += item.n;
    }
    return slice_make(selected, size);
}
