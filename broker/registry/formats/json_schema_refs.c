/* "$ref": URLs (RFC 3986) and pointers (RFC 6901). */
#include "broker/registry/formats/json_schema_internal.h"

#include "common/array.h"
#include "common/str.h"

struct js_reference {
    struct tree *keyword;
    struct slice base;
    struct slice own_base; /* with an id beside it. The older drafts ignore that, but some schemas rely on it. */
};

/* Where a scan is. */
struct js_position {
    struct slice base;
    struct tree *resource; /* NULL at the top of a document */
    enum js_holding holding;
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

static void js_name_part(struct map *names, struct slice url, struct tree *json)
{
    if (!map_get(names, url)) map_put(names, url, json);
}

static void js_add_dynamic_anchor(struct js_documents *documents, struct slice name, const struct tree *json)
{
    struct js_anchor *anchor = WORK_NEW(documents->work, struct js_anchor);
    *anchor = (struct js_anchor){name, json};
    items_add(documents->work, &documents->dynamic_anchors, anchor);
}

static void js_scan_anchors(struct js_documents *documents, struct map *names, struct slice base, struct tree *json)
{
    struct work *work = documents->work;
    const struct tree *recursive = json->target == json ? tree_get(work, json, "$recursiveAnchor") : NULL;
    for (int is_dynamic = 0; is_dynamic < 2; is_dynamic++) {
        struct slice name = tree_get_string(work, json, is_dynamic ? "$dynamicAnchor" : "$anchor");
        if (name.p) js_name_part(names, js_resolve_url(work, base, work_printf(work, "#%.*s", SLICE_ARG(name))), json);
        if (name.n > 0 && is_dynamic) js_add_dynamic_anchor(documents, name, json);
    }
    if (tree_is(recursive, TREE_BOOLEAN) && slice_equal_str(recursive->text, "true"))
        js_add_dynamic_anchor(documents, SLICE_LITERAL(""), json);
}

/* Moves the position into the object. */
static void js_scan_object(struct js_documents *documents, struct js_position *at, struct tree *json)
{
    static const char *const keywords[] = {"$ref", "$dynamicRef", "$recursiveRef"};
    struct work *work = documents->work;
    struct map *names = at->holding == JS_HOLDS_SCHEMA ? documents->by_url : documents->names_in_data;
    struct slice id = tree_get_string(work, json, documents->id_keyword), outer_base = at->base;
    bool hides_id = documents->draft < JS_DRAFT_2019 && at->resource;
    if (id.p) {
        at->base = js_resolve_url(work, at->base, id);
        js_name_part(names, at->base, json);
    }
    if (!at->resource || (id.n > 0 && id.p[0] != '#')) at->resource = json;
    json->target = at->resource;
    js_scan_anchors(documents, names, at->base, json);
    for (size_t i = 0; i < (documents->draft < JS_DRAFT_2019 ? 1 : ARRAY_COUNT(keywords)); i++) {
        struct tree *keyword = tree_get(work, json, keywords[i]);
        if (!tree_is(keyword, TREE_STRING)) continue;
        struct js_reference *reference = WORK_NEW(work, struct js_reference);
        *reference = (struct js_reference){keyword, hides_id ? outer_base : at->base, hides_id && id.p ? at->base : SLICE_NULL};
        items_add(work, &documents->references, reference);
    }
}

static void js_scan(struct js_documents *documents, struct js_position at, struct tree *json)
{
    enum js_holding holding = at.holding;
    if (json->kind == TREE_OBJECT) js_scan_object(documents, &at, json);
    ITEMS_FOR_EACH (documents->work, json->items, struct tree, item) {
        if (item->kind < TREE_ARRAY) continue;
        if (holding == JS_HOLDS_NAMED_SCHEMAS) at.holding = JS_HOLDS_SCHEMA;
        if (holding == JS_HOLDS_SCHEMA && json->kind == TREE_OBJECT) at.holding = js_holding_of(item->name);
        js_scan(documents, at, item);
    }
}

void js_add_document(struct js_documents *documents, struct slice url, struct tree *json)
{
    js_name_part(documents->by_url, url, json);
    js_scan(documents, (struct js_position){url, NULL, JS_HOLDS_SCHEMA}, json);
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

static struct tree *js_find_named(const struct js_documents *documents, struct slice url)
{
    struct tree *named = map_get(documents->by_url, url);
    return named ? named : map_get(documents->names_in_data, url);
}

static struct tree *js_find_url(struct js_documents *documents, struct slice url)
{
    struct slice address = js_before(url, '#'), fragment = js_from(url, address.n);
    struct tree *document = js_find_named(documents, address);
    if (!document && (document = js_standard_document(documents->work, address, documents->draft)))
        js_add_document(documents, address, document);
    struct tree *named = js_find_named(documents, url);
    if (named || !str_begins_with(fragment, "#/")) return named;
    struct tree *found = js_point(documents->work, document, js_from(fragment, 2));
    /* The registry lets "$defs" stand for the older "definitions". */
    if (found || !str_begins_with(fragment, "#/$defs/")) return found;
    return js_point(documents->work, tree_get(documents->work, document, "definitions"), js_from(fragment, strlen("#/$defs/")));
}

/* A metaschema makes the list grow meanwhile. */
void js_link_documents(struct js_documents *documents)
{
    struct work *work = documents->work;
    ITEMS_FOR_EACH (work, documents->references, const struct js_reference, reference) {
        struct tree *keyword = reference->keyword;
        keyword->target = js_find_url(documents, js_resolve_url(work, reference->base, keyword->text));
        if (!keyword->target && reference->own_base.p)
            keyword->target = js_find_url(documents, js_resolve_url(work, reference->own_base, keyword->text));
    }
}
