#include "broker/link/core/acl_region.h"

#include "common/array.h"

#include <stdlib.h>

static bool has_name_prefix(struct slice name, struct slice prefix)
{
    return name.n >= prefix.n && (prefix.n == 0 || memcmp(name.p, prefix.p, prefix.n) == 0);
}

bool region_covers(struct acl_region outer, struct acl_region inner)
{
    return outer.is_prefix ? has_name_prefix(inner.name, outer.name) : !inner.is_prefix && slice_equal(outer.name, inner.name);
}

/* A prefix comes right before all that it covers. */
static int compare_regions(const void *left, const void *right)
{
    const struct acl_region *a = left, *b = right;
    int order = slice_compare(a->name, b->name);
    return order != 0 ? order : (int)b->is_prefix - (int)a->is_prefix;
}

void sort_regions(struct acl_regions *regions)
{
    if (regions->count > 0) qsort(regions->items, regions->count, sizeof *regions->items, compare_regions);
}

size_t find_region_place(const struct acl_regions *regions, struct acl_region outer)
{
    size_t low = 0, high = regions->count;
    while (low < high) {
        size_t middle = low + ((high - low) / 2);
        if (compare_regions(&regions->items[middle], &outer) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool covers_any_region(const struct acl_regions *regions, struct acl_region outer)
{
    size_t at = find_region_place(regions, outer);
    return at < regions->count && region_covers(outer, regions->items[at]);
}

void add_region(struct arena *arena, struct acl_regions *regions, struct acl_region region)
{
    ARRAY_GROW_IN(arena, regions->items, regions->count, regions->capacity, 8);
    regions->items[regions->count++] = region;
}

struct acl_region region_of_acl(const struct acl *acl)
{
    bool is_wildcard = acl->pattern == ACL_LITERAL && slice_equal_str(acl->name, "*");
    return (struct acl_region){is_wildcard ? SLICE_LITERAL("") : acl->name, is_wildcard || acl->pattern == ACL_PREFIXED, acl};
}
