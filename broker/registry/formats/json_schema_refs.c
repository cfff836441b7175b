/* "$ref": URLs (RFC 3986) and pointers (RFC 6901). */
#include "broker/registry/formats/json_schema_internal.h"

#include "common/str.h"

struct js_base {
    const struct tree *object; /* the key */
    struct slice url;
};

static struct slice js_before(struct slice text, char sign)
{
    struct slice part = SLICE_LITERAL("");
    (void)str_split(&text, sign, &part);
    return part;
}

static struct slice js_from(struct slice text, size_t at) { return slice_make(text.p + at, text.n - at); }

/* The size of "scheme:" and of "//host" behind it; 0 for a relative URL. */
static size_t js_origin_size(struct slice url)
{
    size_t n = js_before(url, ':').n;
    if (n == url.n || js_before(url, '/').n < n || js_before(url, '#').n < n) return 0;
    return str_begins_with(js_from(url, n), "://") ? n + 3 + js_before(js_from(url, n + 3), '/').n : n + 1;
}

/* Removes "." and "..". */
static void js_put_path(struct text *out, struct slice path)
{
    struct items kept = {0};
    for (struct slice part; !out->work->failed && str_split(&path, '/', &part);) {
        const struct slice *last = kept.count ? kept.at[kept.count - 1] : NULL;
        if (slice_equal_str(part, "..") && last && last->n > 0 && !slice_equal_str(*last, "..")) {
            kept.count--;
        } else if (!slice_equal_str(part, ".")) {
            items_add(out->work, &kept, work_boxed(out->work, part));
        }
    }
    ITEMS_FOR_EACH (out->work, kept, const struct slice, part) {
        if (part_at > 0) text_put(out, "/");
        text_add(out, *part);
    }
}

struct slice js_resolve_url(struct work *work, struct slice base, struct slice url)
{
    struct slice address = js_before(url, '#'), fragment = js_from(url, address.n);
    struct text out = {.work = work}, path = {.work = work};
    work_spend(work, (base.n + url.n) / 8);
    base = js_before(base, '#');
    if (address.n == 0 || js_origin_size(address)) {
        text_add(&out, address.n ? address : base);
    } else {
        size_t origin = js_origin_size(base), folder = base.n;
        while (folder > origin && base.p[folder - 1] != '/') folder--;
        if (address.p[0] != '/')
            text_add(&path, origin > 0 && folder == origin ? SLICE_LITERAL("/") : slice_make(base.p + origin, folder - origin));
        text_add(&path, address);
        text_add(&out, slice_make(base.p, origin));
        js_put_path(&out, text_slice(&path));
    }
    if (fragment.n > 1) text_add(&out, fragment);
    return text_slice(&out);
}

static void js_name_part(struct js_documents *documents, struct slice url, struct tree *json)
{
    if (!map_get(documents->by_url, url)) map_put(documents->by_url, url, json);
}

static void js_scan(struct js_documents *documents, struct slice base, struct tree *json)
{
    struct work *work = documents->work;
    struct slice id = tree_get_string(work, json, documents->id_keyword), anchor = tree_get_string(work, json, "$anchor");
    if (id.p) {
        base = js_resolve_url(work, base, id);
        js_name_part(documents, base, json);
    }
    if (anchor.p) js_name_part(documents, js_resolve_url(work, base, work_printf(work, "#%.*s", SLICE_ARG(anchor))), json);
    if (tree_get_string(work, json, "$ref").p) {
        struct js_base *entry = WORK_NEW(work, struct js_base);
        *entry = (struct js_base){json, base};
        map_put(documents->bases, MAP_KEY(&entry->object), entry);
    }
    ITEMS_FOR_EACH (work, json->items, struct tree, item) js_scan(documents, base, item);
}

void js_add_document(struct js_documents *documents, struct slice url, struct tree *json)
{
    js_name_part(documents, url, json);
    js_scan(documents, url, json);
}

static struct slice js_unescape_step(struct work *work, struct slice step)
{
    struct text out = {.work = work};
    for (size_t i = 0; i < step.n; i++) {
        uint8_t c = step.p[i];
        if (c == '%' && i + 2 < step.n && text_hex_digit(step.p[i + 1]) >= 0 && text_hex_digit(step.p[i + 2]) >= 0) {
            c = (uint8_t)(text_hex_digit(step.p[i + 1]) * 16 + text_hex_digit(step.p[i + 2]));
            i += 2;
        } else if (c == '~' && i + 1 < step.n && (step.p[i + 1] | 1) == '1') {
            c = step.p[++i] == '1' ? '/' : '~';
        }
        text_byte(&out, c);
    }
    return text_slice(&out);
}

/* `pointer` is what follows "#/". */
static struct tree *js_point(struct work *work, struct tree *json, struct slice pointer)
{
    for (struct slice step; json && !work->failed && str_split(&pointer, '/', &step);) {
        int64_t index;
        if (json->kind != TREE_ARRAY) {
            json = items_find(work, json->by_name, js_unescape_step(work, step));
        } else {
            json = str_parse_i64(step, &index) && index >= 0 && index < json->items.count ? json->items.at[index] : NULL;
        }
    }
    return json;
}

static struct tree *js_find_url(const struct js_documents *documents, struct slice url)
{
    struct tree *named = map_get(documents->by_url, url);
    struct slice address = js_before(url, '#'), fragment = js_from(url, address.n);
    if (named || !str_begins_with(fragment, "#/")) return named;
    struct tree *document = map_get(documents->by_url, address), *found = js_point(documents->work, document, js_from(fragment, 2));
    /* The registry lets "$defs" stand for the older "definitions". */
    if (found || !str_begins_with(fragment, "#/$defs/")) return found;
    return js_point(documents->work, tree_get(documents->work, document, "definitions"), js_from(fragment, strlen("#/$defs/")));
}

struct tree *js_follow(const struct js_documents *documents, const struct tree *object)
{
    const struct js_base *base = map_get(documents->bases, MAP_KEY(&object));
    if (!base) return NULL;
    return js_find_url(documents, js_resolve_url(documents->work, base->url, tree_get_string(documents->work, object, "$ref")));
}
