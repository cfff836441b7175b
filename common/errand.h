/* Work that one loop has done on other loops of its process, and waits for.
 *
 * The loop that begins an errand is its *home*. The errand has a *leg* for each loop that works for it. A leg that runs at home is called
 * directly; all others travel with env_post(), so the legs that one loop sends to another begin in their order.
 *
 *   home   errand_start() ..... errand_signal() ..... on_note() ..... on_back() for each leg, then on_done()
 *                |                    |                   ^                ^
 *   leg       begin()            on_signal()         errand_note()    errand_return()
 *
 * The user embeds struct errand first in one block of mem_alloc(), and the legs in that block. What belongs to a leg may be touched only by
 * its loop from begin() until errand_return(), and only by home before and after. */
#ifndef SKIFF_COMMON_ERRAND_H
#define SKIFF_COMMON_ERRAND_H

#include "common/env.h"

struct errand;
struct errand_leg;

struct errand_type {
    /* On the leg's loop. No signal comes after errand_return(). */
    void (*begin)(struct errand_leg *leg, int64_t now_us);
    void (*on_signal)(struct errand_leg *leg, uint32_t signals); /* optional */
    /* At home, unless the errand was abandoned. After on_done() home must not use the errand any more. */
    void (*on_note)(struct errand_leg *leg, uint32_t notes); /* optional */
    void (*on_back)(struct errand_leg *leg, int64_t now_us); /* optional */
    void (*on_done)(struct errand *errand, int64_t now_us);
    /* Optional, on any thread: frees what the block refers to. */
    void (*deinit)(struct errand *errand);
};

/* A message that is on its way at most once. Bits that are set meanwhile travel with it. */
struct errand_flags {
    struct env_message message;
    _Atomic uint32_t bits;
};

struct errand_leg {
    struct errand *errand;
    struct errand_leg *next;
    struct env *env;
    struct env_message trip; /* there and back */
    struct errand_flags signals, notes;
    bool has_begun, has_returned; /* the leg's loop's */
    bool is_back;      /* home's */
};

struct errand {
    const struct errand_type *type;
    struct env *home;
    struct errand_leg *first, *last;
    _Atomic uint32_t references;
    uint32_t pending;
    bool is_over; /* done or abandoned */
};

void errand_init(struct errand *errand, const struct errand_type *type, struct env *home);
void errand_add(struct errand *errand, struct errand_leg *leg, struct env *env);
/* If all legs run at home and return at once, on_done() comes inside this call. */
void errand_start(struct errand *errand);
/* Sends the bits to all legs that are not back. */
void errand_signal(struct errand *errand, uint32_t signals);
/* The same, and home loses interest: it gets no callback any more, and must not use the errand. The legs must still return. */
void errand_abandon(struct errand *errand, uint32_t signals);

/* On the leg's loop. */
void errand_note(struct errand_leg *leg, uint32_t notes);
void errand_return(struct errand_leg *leg);

#endif
