/* Sessions of brokers with the active controller: which brokers are alive, and which metadata they have applied.
 *
 * Dial: an attempt to connect to the endpoint that a broker has registered.
 *
 * Evidence that a broker is gone: the current connection of its session has ended, and a dial is refused. One of the two is not enough.
 * Without evidence a session ends when nothing was heard for the session timeout.
 *
 * Evidence may be wrong: a firewall can refuse a dial, and a proxy can close a connection. If a broker was fenced on evidence, and then
 * sends a heartbeat in the same epoch, only the timeout counts against it for the next 60 s.
 *
 * A new active controller knows nothing: every session starts without a connection. So it dials the unfenced brokers at once, and they have
 * a full timeout to send a heartbeat. A dial that connects proves nothing, because the kernel of a dying process may close its connections
 * before its listener. So the dial is repeated, less and less often, while the connection is missing.
 *
 * Pure: the caller dials, fences and tells the time. One owner thread: the controller's. */
#ifndef SKIFF_CONTROLLER_CONTROL_HEARTBEAT_H
#define SKIFF_CONTROLLER_CONTROL_HEARTBEAT_H

#include "controller/control/refusal_log.h"
#include "controller/metadata/demotion.h"
#include "controller/metadata/image.h"

#define NO_CONNECTION 0
#define NO_DIAL       0

struct session {
    int32_t broker_id;
    bool is_gone;        /* there is evidence */
    uint64_t dial;       /* serial of the dial under way; NO_DIAL */
    int64_t epoch;       /* broker epoch */
    uint64_t connection; /* the current one; NO_CONNECTION */
    int64_t contact_us;  /* last heard */
    int64_t closed_us;   /* since when the connection is missing */
    int64_t dial_at_us;  /* the next dial while the connection is missing */
    int64_t dial_backoff_us;
    int64_t timeout_only_until_us;
    int64_t applied_index;
    int64_t applied_us;     /* when it last applied something, or had nothing to apply */
    int64_t immovable_index; /* in the image of this index it led nothing that another broker could take over */
    int64_t shutdown_index; /* a broker that has applied this index knows that the leaderships of this one have moved */
};

struct heartbeats {
    struct map sessions; /* broker id -> struct session */
    uint64_t last_dial;  /* serial; it never starts again, so that a late result matches no newer dial */
    int64_t timeout_us;  /* broker.session.timeout.ms */
};

void heartbeats_init(struct heartbeats *heartbeats, int64_t timeout_us);
void heartbeats_deinit(struct heartbeats *heartbeats);
void heartbeats_take_office(struct heartbeats *heartbeats, const struct image *image, int64_t now_us);
void heartbeats_resign(struct heartbeats *heartbeats);

/* A registration that came on `connection` was committed. */
void heartbeats_on_registered(struct heartbeats *heartbeats, const struct image_broker *broker, uint64_t connection, int64_t now_us);
/* A heartbeat of the current epoch came in. */
void heartbeats_on_contact(struct heartbeats *heartbeats, int32_t broker_id, uint64_t connection, int64_t applied_index, int64_t now_us);
/* That heartbeat showed all committed metadata. */
void heartbeats_on_caught_up(struct heartbeats *heartbeats, int32_t broker_id, int64_t now_us);
bool heartbeats_has_applied(const struct heartbeats *heartbeats, int32_t broker_id, int64_t index);
/* Whether the broker sends heartbeats, but has applied none of the new metadata for HEARTBEAT_STUCK_US. */
bool heartbeats_is_stuck(const struct heartbeats *heartbeats, int32_t broker_id);
/* Remember that the image at `index` has no leadership to take from the broker, so that its partitions are not scanned at each heartbeat.
 */
void heartbeats_on_immovable(struct heartbeats *heartbeats, int32_t broker_id, int64_t index);
bool heartbeats_is_immovable(const struct heartbeats *heartbeats, int32_t broker_id, int64_t index);
void heartbeats_on_shutting_down(struct heartbeats *heartbeats, int32_t broker_id, int64_t index);
/* A connection has ended. Returns the broker whose current connection it was, which is worth a dial now; otherwise NO_BROKER. */
int32_t heartbeats_on_closed(struct heartbeats *heartbeats, uint64_t connection, int64_t now_us);
/* The next broker to dial now, or NO_BROKER. The dial is under way until heartbeats_on_dialed() is told its serial. */
int32_t heartbeats_next_dial(struct heartbeats *heartbeats, const struct image *image, uint64_t *dial, int64_t now_us);
/* The result of a dial. Ignored if the session has ended meanwhile: another process may have been listening on that endpoint. */
void heartbeats_on_dialed(struct heartbeats *heartbeats, int32_t broker_id, uint64_t dial, bool is_refused, int64_t now_us);

/* The controller itself stood still for so long (a paused process, a sleeping machine) and could not hear any broker. */
void heartbeats_forgive(struct heartbeats *heartbeats, int64_t stalled_us);
/* The next unfenced broker that is to be fenced now, from *at on; NO_BROKER at the end. */
int32_t heartbeats_next_lost(const struct heartbeats *heartbeats, const struct image *image, uint32_t *at, int64_t now_us);
/* Whether there is evidence that the broker is gone. */
bool heartbeats_has_evidence(const struct heartbeats *heartbeats, int32_t broker_id);
/* Logs for each unfenced broker without a connection why it is not fenced yet. */
void heartbeats_explain(const struct heartbeats *heartbeats, const struct image *image, const struct refusal_log *log);
/* Whether another process may take over the broker's registration. */
bool heartbeats_is_gone(const struct heartbeats *heartbeats, const struct image_broker *broker, int64_t now_us);
/* Whether the broker's session has a connection. */
bool heartbeats_is_connected(const struct heartbeats *heartbeats, const struct image_broker *broker);
/* Whether a dial may soon complete the evidence. A new process of this broker should then wait a moment with its registration. */
bool heartbeats_is_undecided(const struct heartbeats *heartbeats, const struct image_broker *broker, int64_t now_us);
/* The lowest index that the active brokers (but not `except`) have applied; INT64_MAX when there is none. */
int64_t heartbeats_lowest_applied(const struct heartbeats *heartbeats, const struct image *image, int32_t except);
int64_t heartbeats_shutdown_index(const struct heartbeats *heartbeats, int32_t broker_id);
/* The time at which the caller must look again at the latest. */
int64_t heartbeats_deadline_us(const struct heartbeats *heartbeats, const struct image *image);

#endif
