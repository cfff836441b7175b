/* See errand.h. Home holds one reference until the errand is over, each leg one until it is back, and each message of flags one. */
#include "common/errand.h"

#include "common/assert.h"
#include "common/mem.h"

static void errand_ref(struct errand *errand) { atomic_fetch_add_explicit(&errand->references, 1, memory_order_relaxed); }

static void errand_unref(struct errand *errand)
{
    if (atomic_fetch_sub_explicit(&errand->references, 1, memory_order_acq_rel) > 1) return;
    if (errand->type->deinit) errand->type->deinit(errand);
    mem_free(errand);
}

static void send_to_loop(struct errand *errand, const struct errand_leg *leg, struct env *to, struct env_message *message)
{
    if (leg->env == errand->home)
        message->deliver(message, env_now_us(to));
    else
        env_post(to, message);
}

/* ---- there and back ---- */

static struct errand_leg *leg_of_trip(struct env_message *message) { return CONTAINER_OF(message, struct errand_leg, trip); }
static void drop_trip(struct env_message *message) { errand_unref(leg_of_trip(message)->errand); }

static void count_returned(struct errand *errand, int64_t now_us)
{
    if (--errand->pending > 0 || errand->is_over) return;
    errand->is_over = true;
    errand->type->on_done(errand, now_us);
    errand_unref(errand);
}

static void on_leg_back(struct env_message *message, int64_t now_us)
{
    struct errand_leg *leg = leg_of_trip(message);
    struct errand *errand = leg->errand;
    leg->is_back = true;
    if (!errand->is_over && errand->type->on_back) errand->type->on_back(leg, now_us);
    count_returned(errand, now_us);
    errand_unref(errand);
}

/* The extra reference lets begin() use the leg after errand_return(). */
static void on_leg_arrived(struct env_message *message, int64_t now_us)
{
    struct errand_leg *leg = leg_of_trip(message);
    struct errand *errand = leg->errand;
    leg->has_begun = true;
    errand_ref(errand);
    errand->type->begin(leg, now_us);
    errand_unref(errand);
}

void errand_return(struct errand_leg *leg)
{
    ASSERT(!leg->has_returned);
    leg->has_returned = true;
    leg->trip.deliver = on_leg_back;
    send_to_loop(leg->errand, leg, leg->errand->home, &leg->trip);
}

/* The leg at home comes last, so that the others work meanwhile. */
void errand_start(struct errand *errand)
{
    struct errand_leg *at_home = NULL;
    errand_ref(errand);
    for (struct errand_leg *leg = errand->first; leg; leg = leg->next)
        if (leg->env == errand->home)
            at_home = leg;
        else
            env_post(leg->env, &leg->trip);
    if (at_home) on_leg_arrived(&at_home->trip, env_now_us(errand->home));
    count_returned(errand, env_now_us(errand->home));
    errand_unref(errand);
}

/* ---- signals and notes ---- */

static struct errand_leg *leg_of_signals(struct env_message *message) { return CONTAINER_OF(message, struct errand_leg, signals.message); }
static struct errand_leg *leg_of_notes(struct env_message *message) { return CONTAINER_OF(message, struct errand_leg, notes.message); }
static void drop_notes(struct env_message *message) { errand_unref(leg_of_notes(message)->errand); }

/* The leg's loop has ended, so a leg that waited there for this signal will never return. */
static void drop_signals(struct env_message *message)
{
    struct errand_leg *leg = leg_of_signals(message);
    struct errand *errand = leg->errand;
    if (leg->has_begun && !leg->has_returned) atomic_fetch_sub_explicit(&errand->references, 1, memory_order_relaxed);
    errand_unref(errand);
}

static void deliver_signals(struct env_message *message, int64_t)
{
    struct errand_leg *leg = leg_of_signals(message);
    uint32_t signals = atomic_exchange(&leg->signals.bits, 0);
    if (!leg->has_returned) leg->errand->type->on_signal(leg, signals);
    errand_unref(leg->errand);
}

static void deliver_notes(struct env_message *message, int64_t)
{
    struct errand_leg *leg = leg_of_notes(message);
    uint32_t notes = atomic_exchange(&leg->notes.bits, 0);
    if (!leg->errand->is_over) leg->errand->type->on_note(leg, notes);
    errand_unref(leg->errand);
}

static void raise_errand_flags(struct errand_leg *leg, struct errand_flags *flags, struct env *to, uint32_t bits)
{
    if (bits == 0 || atomic_fetch_or(&flags->bits, bits) != 0) return;
    errand_ref(leg->errand);
    send_to_loop(leg->errand, leg, to, &flags->message);
}

void errand_note(struct errand_leg *leg, uint32_t notes) { raise_errand_flags(leg, &leg->notes, leg->errand->home, notes); }

void errand_signal(struct errand *errand, uint32_t signals)
{
    errand_ref(errand); /* the leg at home may end the errand */
    for (struct errand_leg *leg = errand->first; leg; leg = leg->next)
        if (!leg->is_back) raise_errand_flags(leg, &leg->signals, leg->env, signals);
    errand_unref(errand);
}

void errand_abandon(struct errand *errand, uint32_t signals)
{
    ASSERT(!errand->is_over);
    errand->is_over = true;
    errand_signal(errand, signals);
    errand_unref(errand);
}

/* ---- life ---- */

void errand_init(struct errand *errand, const struct errand_type *type, struct env *home)
{
    *errand = (struct errand){.type = type, .home = home, .references = 1, .pending = 1}; /* one is pending for errand_start() */
}

void errand_add(struct errand *errand, struct errand_leg *leg, struct env *env)
{
    *leg = (struct errand_leg){.errand = errand,
                               .env = env,
                               .trip = {.deliver = on_leg_arrived, .dropped = drop_trip},
                               .signals.message = {.deliver = deliver_signals, .dropped = drop_signals},
                               .notes.message = {.deliver = deliver_notes, .dropped = drop_notes}};
    *(errand->last ? &errand->last->next : &errand->first) = leg;
    errand->last = leg;
    errand->pending++;
    errand_ref(errand);
}
