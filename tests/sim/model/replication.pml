/* One partition with three replicas, min.insync.replicas=2 and log.flush.policy=fsync. README.md says what is left out.
 *
 * Each step is atomic, and any step may be delayed for ever. Sets of replicas are bit masks. Records are numbered from 1.
 * WITHOUT names a rule that is taken out. The limits (RECORDS, CRASHES and so on) come from check.py. */
#define ALL     7
#define NOBODY  3
#define UNKNOWN 255
#define BIT(n)        (1 << (n))
#define HAS(set, n)   (((set) & BIT(n)) != 0)
#define ENOUGH(set)   (((set) & ((set) - 1)) != 0)
#define MIN(a, b)     ((a) < (b) -> (a) : (b))
#define RULE(name)    (WITHOUT != name)

mtype = { nothing, follower_flush, leader_flush, maximal_isr, minimum_isr, epoch_start_check, broker_epoch_check, partition_epoch_check,
          truncation_by_epoch, claim_check, elr_clearing, upload_limit, store_check };

typedef Replica {
    /* On the disk. Records below `start` were left to the store. */
    byte log[RECORDS];
    byte start, durable;
    bool is_outdated; /* the disk is new, or a copy from before the last registration */

    /* In memory. */
    bool is_down;
    byte log_end, watermark;
    byte known_leader, known_epoch;
    bool is_behind; /* it has not applied the newest partition epoch */

    /* Only at a leader. */
    byte known_isr = ALL;
    byte proposed, epoch_start;
    byte progress[3] = UNKNOWN;
    byte restarted /* followers that have registered since the fetch that gave their progress */
};
Replica r[3];

/* The controller's metadata, which Raft makes a single copy. */
byte leader, leader_epoch, isr = ALL, elr, fenced;

/* The AlterPartition request on its way. One of an older leader epoch would be refused, so it is not kept. */
byte request_isr;
bool has_old_broker_epoch;

/* The object store. 0 below store_end: the upload was confirmed, but the object is damaged. */
byte store[RECORDS];
byte store_end;

/* What the checks need to know. */
byte epoch_of[RECORDS + 1];
byte committed[RECORDS];
byte records, crashes, lost_disks, suspicions, bad_uploads;

hidden byte i, j, set, least, candidates, common, leader_end, preferred, dropped;

#define ME            _pid /* the replica that a step is about */
#define my            r[ME]
#define SOURCE        my.known_leader
#define LEADS(n)      (r[n].known_leader == n)
#define IS_FLUSHED(n) (r[n].durable == r[n].log_end)
#define HOLDS(n, at)  (at < r[n].start -> store[at] == committed[at] : (at < r[n].durable && r[n].log[at] == committed[at]))

/* Q-LOST: each replica that can be elected holds every committed record. The store has only committed records. */
inline check() {
    for (i : 0 .. RECORDS - 1) {
        assert(store[i] == 0 || store[i] == committed[i]);
        assert(committed[i] == 0 || HOLDS(0, i) || HOLDS(1, i) || HOLDS(2, i));
        for (j : 0 .. 2) {
            assert(committed[i] == 0 || !HAS(isr | elr, j) || r[j].is_outdated || HOLDS(j, i))
        }
    }
    skip
}

/* ---- the controller: controller/control/partition_edit.h ---- */

inline raise_partition_epoch() {
    for (i : 0 .. 2) { r[i].is_behind = true }
    if
    :: RULE(partition_epoch_check) -> request_isr = 0; has_old_broker_epoch = false
    :: else
    fi
}

/* E3. The election tries `preferred`, then those after it. */
inline elect() {
    candidates = (isr != 0 -> isr : elr & ~fenced);
    set = leader;
    leader = NOBODY;
    for (i : 0 .. 2) {
        leader = (leader == NOBODY && HAS(candidates, (preferred + i) % 3) -> (preferred + i) % 3 : leader)
    }
    if
    :: leader != NOBODY && isr == 0 -> isr = BIT(leader); elr = elr & ~isr
    :: else
    fi;
    if
    :: leader != set -> leader_epoch++; request_isr = 0; has_old_broker_epoch = false; raise_partition_epoch()
    :: else
    fi
}

/* E1, and E2 for the replicas in `dropped`. */
inline change_isr(new_isr) {
    set = new_isr;
    candidates = (ENOUGH(set) -> (RULE(elr_clearing) -> 0 : elr) : isr | elr) & ~set & ~dropped;
    if
    :: set != isr || candidates != elr -> isr = set; elr = candidates; raise_partition_epoch()
    :: else
    fi
}

inline fence() {
    fenced = fenced | BIT(ME);
    change_isr(isr & ~BIT(ME));
    if
    :: leader == ME -> elect()
    :: else
    fi
}

inline unfence() {
    fenced = fenced & ~BIT(ME);
    if
    :: leader == NOBODY -> preferred = 0; elect()
    :: else
    fi
}

/* D-CLAIM: a restarted broker leaves the ISR, and keeps its place in the ELR only if its disk proves that. */
inline restart() {
    dropped = (my.is_outdated && RULE(claim_check) -> BIT(ME) : 0);
    fence();
    my.is_outdated = false;
    my.is_down = false;
    has_old_broker_epoch = has_old_broker_epoch || HAS(request_isr, ME);
    for (i : 0 .. 2) {
        r[i].restarted = r[i].restarted | (r[i].progress[ME] == UNKNOWN -> 0 : BIT(ME))
    }
    skip
}

inline alter_partition() {
    if
    :: (request_isr & fenced) != 0 || has_old_broker_epoch && RULE(broker_epoch_check) -> raise_partition_epoch()
    :: else -> dropped = 0; change_isr(request_isr)
    fi;
    request_isr = 0;
    has_old_broker_epoch = false
}

/* ---- a replica: broker/replication/core/partition.c ---- */

/* P2. What the high watermark passes may be acknowledged and read. */
inline advance_watermark(n) {
    set = r[n].known_isr | (RULE(maximal_isr) -> r[n].proposed : 0);
    least = (RULE(leader_flush) -> r[n].durable : r[n].log_end);
    for (i : 0 .. 2) {
        least = (i == n || !HAS(set, i) -> least : (r[n].progress[i] == UNKNOWN -> 0 : MIN(least, r[n].progress[i])))
    }
    do
    :: LEADS(n) && (ENOUGH(r[n].known_isr) || !RULE(minimum_isr)) && r[n].watermark < least ->
        i = r[n].watermark;
        assert(committed[i] == 0 || committed[i] == r[n].log[i]);
        committed[i] = r[n].log[i];
        r[n].watermark++
    :: else -> break
    od;
    skip
}

inline cut(offset) {
    my.log_end = offset;
    for (i : my.log_end .. RECORDS - 1) { my.log[i] = 0 }
    my.start = MIN(my.start, my.log_end);
    my.durable = MIN(my.durable, my.log_end);
    my.watermark = MIN(my.watermark, my.log_end)
}

inline take_role(its_leader, its_epoch) {
    my.known_leader = its_leader;
    my.known_epoch = its_epoch;
    my.epoch_start = (LEADS(ME) -> my.log_end : 0);
    for (i : 0 .. 2) { my.progress[i] = UNKNOWN }
    my.known_isr = ALL;
    my.proposed = 0;
    my.restarted = 0
}

inline apply_metadata() {
    if
    :: my.known_epoch != leader_epoch || my.known_leader != leader ->
        take_role(leader, leader_epoch);
        if
        :: !RULE(truncation_by_epoch) && !LEADS(ME) -> cut(my.watermark)
        :: else
        fi
    :: else
    fi;
    my.is_behind = false;
    my.proposed = 0;
    my.known_isr = (LEADS(ME) -> isr : ALL);
    advance_watermark(ME)
}

inline append(record) {
    my.log[my.log_end] = record;
    my.log_end++
}

inline propose(members) {
    my.proposed = members;
    if
    :: my.known_epoch == leader_epoch && (!my.is_behind || !RULE(partition_epoch_check)) ->
        request_isr = my.proposed;
        has_old_broker_epoch = (request_isr & my.restarted) != 0
    :: else
    fi
}

#define MAY_JOIN(id) (my.progress[id] != UNKNOWN && my.progress[id] >= my.watermark && \
                        (my.progress[id] >= my.epoch_start || !RULE(epoch_start_check)))
#define MAY_FETCH (SOURCE != NOBODY && SOURCE != ME && LEADS(SOURCE) && my.known_epoch == r[SOURCE].known_epoch && \
                         (IS_FLUSHED(ME) || !RULE(follower_flush)))

/* KIP-101, KIP-279: sets `common` to where the logs may diverge. Only epochs and offsets are compared, never records. */
inline find_divergence() {
    set = (my.log_end > 0 -> epoch_of[my.log[my.log_end - 1]] : 0);
    leader_end = 0;
    do
    :: leader_end < r[SOURCE].log_end && epoch_of[r[SOURCE].log[leader_end]] <= set -> leader_end++
    :: else -> break
    od;
    common = 0;
    do
    :: common < MIN(leader_end, my.log_end) && epoch_of[my.log[common]] <= epoch_of[r[SOURCE].log[leader_end - 1]] -> common++
    :: else -> break
    od;
    skip
}

/* P6, P7. The response may be lost. A record that the leader has left to the store is skipped, but its epoch is learned. */
inline fetch(is_answered) {
    find_divergence();
    if
    :: common < my.log_end -> cut(common)
    :: else ->
        r[SOURCE].progress[ME] = my.log_end;
        r[SOURCE].restarted = r[SOURCE].restarted & ~BIT(ME);
        advance_watermark(SOURCE);
        if
        :: is_answered && my.log_end < r[SOURCE].log_end ->
            append(r[SOURCE].log[my.log_end]);
            if
            :: my.log_end <= r[SOURCE].start -> my.start = my.log_end; my.durable = my.log_end
            :: else
            fi
        :: else
        fi;
        least = MIN(r[SOURCE].watermark, my.log_end);
        my.watermark = (is_answered && least > my.watermark -> least : my.watermark)
    fi
}

/* A power cut. A killed process is a flush and then this. The checkpoint of the high watermark is as old as it can be. */
inline crash() {
    crashes++;
    cut(my.durable);
    take_role(NOBODY, 0);
    my.watermark = my.start;
    my.is_down = true;
    my.is_behind = true
}

/* ---- the store: broker/storage/tier/DESIGN.md ---- */

#define MAY_UPLOAD (TIERED && LEADS(ME) && my.known_epoch == leader_epoch && \
                       store_end < (RULE(upload_limit) -> my.watermark : my.log_end))
#define MAY_DROP (!my.is_down && my.start < MIN(store_end, MIN(my.watermark, my.durable)) && \
                     (store[my.start] == my.log[my.start] || !RULE(store_check)))

/* ---- all steps ---- */

#define STEP(guard, effect) :: d_step { guard -> effect; check() }
#define SECOND ((ME + 1) % 3)
#define THIRD  ((ME + 2) % 3)
#define MAY_PROPOSE     (LEADS(ME) && my.proposed == 0)
#define MAY_SUSPECT     (suspicions < SUSPICIONS)
#define JOIN(other)     STEP(MAY_PROPOSE && !HAS(my.known_isr, other) && MAY_JOIN(other), propose(my.known_isr | BIT(other)))
#define SHRINK(other)   STEP(MAY_PROPOSE && HAS(my.known_isr, other) && MAY_SUSPECT, suspicions++; propose(my.known_isr & ~BIT(other)))
#define FENCE(other)    STEP(!HAS(fenced, ME) && (my.is_down || MAY_SUSPECT), \
                             suspicions = suspicions + !my.is_down; dropped = 0; preferred = other; fence())

active [3] proctype replica() {
end:
    do
    STEP(LEADS(ME) && records < RECORDS, records++; epoch_of[records] = my.known_epoch; append(records))
    STEP(!IS_FLUSHED(ME), my.durable++; advance_watermark(ME))
    STEP(MAY_FETCH, fetch(true))
    STEP(MAY_FETCH, fetch(false))
    STEP(!my.is_down && my.is_behind, apply_metadata())
    JOIN(SECOND)
    JOIN(THIRD)
    SHRINK(SECOND)
    SHRINK(THIRD)
    STEP(ME == leader && request_isr != 0, alter_partition())

    FENCE(SECOND)
    FENCE(THIRD)
    STEP(!my.is_down && HAS(fenced, ME), unfence())
    STEP(!my.is_down && crashes < CRASHES, crash())
    STEP(my.is_down && lost_disks < LOST_DISKS, lost_disks++; my.is_outdated = true)
    STEP(my.is_outdated && my.log_end > 0, cut(my.log_end - 1))
    STEP(my.is_down, preferred = SECOND; restart())
    STEP(my.is_down, preferred = THIRD; restart())

    STEP(MAY_UPLOAD, store[store_end] = my.log[store_end]; store_end++)
    STEP(MAY_UPLOAD && bad_uploads == 0, bad_uploads++; store_end++)
    STEP(MAY_DROP, my.start++)
    od
}
