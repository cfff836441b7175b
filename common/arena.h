/* Bump allocator with a cap: the memory of one request, freed as a whole.  One owner thread.
 * The cap is what keeps a hostile request from allocating more than its bytes pay for (limits.h). */
#ifndef SKIFF_COMMON_ARENA_H
#define SKIFF_COMMON_ARENA_H

#include "common/limits.h"
#include "common/slice.h"

struct arena_chunk;
struct arena_mark {
    struct arena_chunk *chunk;
    uint8_t *at;
    size_t used;
};
struct arena {
    struct arena_chunk *chunks;
    uint8_t *at, *end; /* the free part of the newest chunk */
    size_t used;       /* bytes handed out */
    size_t cap;
};

void arena_init(struct arena *arena, size_t cap);
void arena_deinit(struct arena *arena);
/* Declares an arena that is released when its block ends. */
#define LOCAL_ARENA(name, cap_bytes) [[gnu::cleanup(arena_deinit)]] struct arena name = {.cap = (cap_bytes)}
/* arena_rewind() frees everything that was allocated after the mark. Marks nest. */
struct arena_mark arena_mark(const struct arena *arena);
void arena_rewind(struct arena *arena, struct arena_mark mark);
/* Zeroed, aligned to 16; NULL when the cap would be passed.  Size 0 gives a valid pointer. */
void *arena_try_alloc(struct arena *arena, size_t size);
/* The same, but it passes the cap. A loop whose allocations a client can multiply ends when arena_room() is 0. */
void *arena_alloc(struct arena *arena, size_t size);
static inline size_t arena_room(const struct arena *arena) { return arena->used < arena->cap ? arena->cap - arena->used : 0; }
void *arena_calloc(struct arena *arena, size_t count, size_t size);
struct slice arena_copy(struct arena *arena, struct slice bytes);
/* A copy with a NUL at its end. A null slice gives "". */
char *arena_text(struct arena *arena, struct slice text);
/* A formatted string in the arena (NUL-terminated; the NUL is not counted). */
struct slice arena_printf(struct arena *arena, const char *format, ...) __attribute__((format(printf, 2, 3)));
#define ARENA_TEXT(arena, ...) ((const char *)arena_printf((arena), __VA_ARGS__).p)
/* The same for an explanation that a client gets. It may quote a long request, so it is cut at EXPLANATION_MAX. */
struct slice arena_explain(struct arena *arena, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* SLICE_ARG for an explanation. It leaves out what would be cut, because printf is slowest on the bytes that it drops. */
#define QUOTE_ARG(s) (int)((s).n < EXPLANATION_MAX ? (s).n : EXPLANATION_MAX), (s).p ? (const char *)(s).p : ""

#endif
