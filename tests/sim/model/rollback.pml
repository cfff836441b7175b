/* Three voters of Raft, of which node 0 returns once from an old copy (R-ROLLBACK, controller/raft/raft_rollback.c).
 *
 * Each step is atomic. An entry is the id of the leader that wrote it: the number of its election. Terms can come again, ids cannot.
 * WITHOUT names a rule that is taken out. The limits come from check.py. */
#define RULE(name) (WITHOUT != name)
#define MAX(a, b)  ((a) > (b) -> (a) : (b))
#define LAST_TERM(log) (log.count == 0 -> 0 : term_of[log.ids[(log.count == 0 -> 0 : log.count - 1)]])
#define IS_SAME(a, b)  (RULE(term_ids) -> (a) == (b) : term_of[a] == term_of[b])

mtype = { nothing, history_check, own_log_check, term_ids, log_dir_history, known_terms, two_leaders_check };

typedef Log {
    byte ids[ENTRIES];
    byte count
}

typedef Node {
    Log log;
    Log known;   /* the entries that it knows to be committed, from its metadata or from a log directory */
    Log applied; /* the entries that its records depend on; only the checks read this */
    byte term, commit;
    byte leads; /* its id while it takes itself for the leader */
    bool is_halted
}

Node nodes[3], copy;
byte term_of[ELECTIONS + 1], elections;
bool has_copy, was_restored;
Log committed;
bool leader_lacks_committed;
hidden byte i, j, differs;

inline copy_log(to, from) {
    for (i : 0 .. ENTRIES - 1) { to.ids[i] = from.ids[i] }
    to.count = from.count
}

inline copy_metadata(to, from) {
    copy_log(to.log, from.log);
    to.term = from.term;
    to.commit = 0;
    to.leads = 0
}

inline note_if_leader_lacks(n) {
    for (j : 0 .. ENTRIES - 1) {
        if
        :: nodes[n].leads && j < committed.count && nodes[n].term >= term_of[committed.ids[j]] && nodes[n].log.ids[j] != committed.ids[j] ->
            leader_lacks_committed = true
        :: else
        fi
    }
}

/* A leader's last term is open, so all entries beyond its log count as its own. */
inline find_fork(n, l) {
    differs = false;
    for (i : 0 .. ENTRIES - 1) {
        differs = differs || (i < nodes[n].known.count &&
                        !IS_SAME(nodes[n].known.ids[i], (i < nodes[l].log.count -> nodes[l].log.ids[i] : nodes[l].leads)))
    }
}

inline halt(n) {
    assert(leader_lacks_committed);
    nodes[n].is_halted = true;
    nodes[n].leads = 0
}

inline commit_to(n, end) {
    for (i : 0 .. ENTRIES - 1) {
        if
        :: i < end ->
            assert(i >= nodes[n].applied.count || nodes[n].applied.ids[i] == nodes[n].log.ids[i]);
            nodes[n].applied.ids[i] = nodes[n].log.ids[i];
            nodes[n].known.ids[i] = nodes[n].log.ids[i]
        :: else
        fi
    }
    nodes[n].commit = MAX(nodes[n].commit, end);
    nodes[n].known.count = MAX(nodes[n].known.count, end);
    nodes[n].applied.count = MAX(nodes[n].applied.count, end)
}

inline append(n) {
    nodes[n].log.ids[nodes[n].log.count] = nodes[n].leads;
    nodes[n].log.count++
}

#define MAY_WIN(n, voter)                                                                                              \
    (elections < ELECTIONS && !nodes[n].leads && nodes[n].log.count < ENTRIES && !nodes[n].is_halted && !nodes[voter].is_halted && \
     (LAST_TERM(nodes[n].log) > LAST_TERM(nodes[voter].log) ||                                                         \
      (LAST_TERM(nodes[n].log) == LAST_TERM(nodes[voter].log) && nodes[n].log.count >= nodes[voter].log.count)))

inline elect(n, voter) {
    elections++;
    term_of[elections] = MAX(nodes[n].term, nodes[voter].term) + 1;
    nodes[n].term = term_of[elections];
    nodes[voter].term = term_of[elections];
    nodes[voter].leads = 0;
    nodes[n].leads = elections;
    append(n);
    note_if_leader_lacks(n);
    find_fork(n, n);
    if
    :: differs && RULE(own_log_check) -> halt(n)
    :: else
    fi
}

/* Entries up to the commit index are taken for equal. Raft alone would also take those with equal terms for equal. */
inline take_entries(n, l) {
    differs = false;
    for (i : 0 .. ENTRIES - 1) {
        differs = differs || (i >= nodes[n].commit && nodes[n].log.ids[i] != nodes[l].log.ids[i] &&
                              (RULE(two_leaders_check) || term_of[nodes[n].log.ids[i]] != term_of[nodes[l].log.ids[i]]));
        nodes[n].log.ids[i] = (differs -> nodes[l].log.ids[i] : nodes[n].log.ids[i])
    }
    nodes[n].log.count = MAX(nodes[l].log.count, nodes[n].commit);
    for (i : 0 .. ENTRIES - 1) { assert(i >= nodes[l].commit || nodes[n].log.ids[i] == nodes[l].log.ids[i]) }
    commit_to(n, nodes[l].commit)
}

/* With the help of the old copy, a deposed leader can commit, too. */
inline commit_with(n, l) {
    for (i : 0 .. ENTRIES - 1) {
        committed.ids[i] = (i < committed.count -> committed.ids[i] : nodes[l].log.ids[i]);
        leader_lacks_committed = leader_lacks_committed || (i < nodes[l].log.count && committed.ids[i] != nodes[l].log.ids[i])
    }
    committed.count = MAX(committed.count, nodes[l].log.count);
    note_if_leader_lacks(l);
    note_if_leader_lacks(3 - n - l);
    commit_to(l, nodes[l].log.count)
}

inline replicate(n, l) {
    nodes[n].term = nodes[l].term;
    nodes[n].leads = 0;
    find_fork(n, l);
    if
    :: differs && RULE(history_check) -> halt(n)
    :: else ->
        take_entries(n, l);
        if
        :: commit_with(n, l)
        :: skip
        fi
    fi
}

inline restore(is_whole) {
    was_restored = true;
    copy_metadata(nodes[0], copy);
    if
    :: is_whole || !RULE(log_dir_history) -> copy_log(nodes[0].known, copy.known)
    :: else
    fi;
    if
    :: is_whole -> copy_log(nodes[0].applied, copy.applied)
    :: else
    fi;
    nodes[0].term = (RULE(known_terms) -> MAX(nodes[0].term, LAST_TERM(nodes[0].known)) : nodes[0].term)
}

#define STEPS_OF_PAIR(n, other)                                                                                       \
    :: atomic { MAY_WIN(n, other) -> elect(n, other) }                                                                \
    :: atomic { nodes[n].leads && !nodes[other].is_halted && nodes[other].term <= nodes[n].term -> replicate(other, n) } \
    :: atomic { nodes[n].is_halted && !nodes[other].is_halted -> halt(other) }

#define STEPS(n, a, b)                                                           \
    STEPS_OF_PAIR(n, a)                                                          \
    STEPS_OF_PAIR(n, b)                                                          \
    :: atomic { nodes[n].leads && nodes[n].log.count < ENTRIES -> append(n) }

active proctype quorum() {
end_of_steps:
    do
    STEPS(0, 1, 2)
    STEPS(1, 0, 2)
    STEPS(2, 0, 1)
    :: atomic {
        !has_copy ->
        has_copy = true;
        copy_metadata(copy, nodes[0]);
        copy_log(copy.known, nodes[0].known);
        copy_log(copy.applied, nodes[0].applied)
    }
    :: atomic { has_copy && !was_restored && !nodes[0].is_halted -> restore(true) }
    :: atomic { has_copy && !was_restored && !nodes[0].is_halted -> restore(false) }
    od
}
