/* Links in the metadata (broker/link/DESIGN.md). Each link is a note of the cluster, and each linked topic has a note of its own. Both
 * are messages of proto/link.proto in base64. */
#ifndef SKIFF_CONTROLLER_METADATA_LINKS_H
#define SKIFF_CONTROLLER_METADATA_LINKS_H

#include "common/arena.h"
#include "controller/metadata/notes.h"
#include "gen/link.pb-c.h"

#define NOTE_LINK       NOTE_PREFIX "link."       /* of the cluster, followed by the link's name */
#define NOTE_LINK_ACLS  NOTE_PREFIX "link-acls."  /* the same, for the ACLs that it has copied */
#define NOTE_LINK_AHEAD NOTE_PREFIX "link-ahead." /* the same, for its LinkAhead */
#define NOTE_LINK_EXACT NOTE_PREFIX "link-exact." /* the same, for its last exact LinkMoment */
#define NOTE_LINK_LATER NOTE_PREFIX "link-later." /* the same, for a later one that is not exact */
/* After the name of a link in the last three: that note as of the last failover. No link's name has this character. */
#define NOTE_AT_FAILOVER "/failover"
#define NOTE_LINKED      NOTE_PREFIX "linked"    /* of a topic */
#define NOTE_WAS_CUT     NOTE_PREFIX "was.cut"   /* of a topic in which a link has cut a log; it outlives the link */
#define NOTE_READ_ONLY   NOTE_PREFIX "read.only" /* of a topic whose copy in another cluster is promoted: the name of that link */

#define LINKS_MAX             32
#define LINK_NAME_MAX         64
#define LINK_BYTES_MAX        65536
#define LINK_MOMENT_BYTES_MAX 1048576
#define LINK_EPOCH_JUMP       1000000
#define LINK_PRODUCER_ID_JUMP INT64_C(1000000000000)

/* The numbers of these three are stored or sent. */
enum link_state {
    LINK_COPYING,
    LINK_STUCK,
    LINK_CUTTING, /* each replica sets its records from an offset on aside */
    LINK_ENDING,  /* the leader aborts open transactions, and has the log forget its producers */
    LINK_OWN,
    LINK_PAUSED, /* never stored: copying, in a paused topic */
};
enum link_fault {
    LINK_NO_FAULT,
    LINK_DIVERGED,
    LINK_OVERTAKEN,
    LINK_MISSED_TOMBSTONES, /* only stored before the cluster had skiff.version 9 */
    LINK_OLD_FORMAT,
    /* The source's metadata shows the next three. So they are not stored, and end by themselves. */
    LINK_TOPIC_GONE,
    LINK_TOPIC_REPLACED,
    LINK_OTHER_CLUSTER,
};
enum link_action {
    LINK_CREATE = 1, /* these two also take over the existing topics that the change lists */
    LINK_ALTER,
    LINK_DELETE,
    LINK_PAUSE,
    LINK_RESUME,
    LINK_END,
    LINK_RESYNC,
    LINK_MAKE_READ_ONLY, /* these two go to the source */
    LINK_MAKE_WRITABLE,
    LINK_SYNC_TOPICS, /* the rest come from brokers */
    LINK_REPORT,
    LINK_SYNC_ACLS,
    LINK_NARROW_ACLS,  /* the same, from the copies that are here instead of the source's ACLs */
    LINK_NOTE_OFFSETS, /* from the broker that copies group offsets: the topics that they are ahead of, and a moment */
};

#define LINK_NAME_RULE "the name of a link has 1 to 64 letters, digits, dots, underscores or hyphens"
bool link_is_valid_name(const char *name);
/* Iterates over the links; *at begins at 0. */
Skiff__Link *link_next(const struct image *image, uint32_t *at, struct arena *arena);
/* Both return NULL if there is none. */
Skiff__Link *link_find(const struct image *image, const char *name, struct arena *arena);
Skiff__LinkedTopic *linked_topic_read(const struct image_topic *topic, struct arena *arena);
/* The value of a note. */
const char *link_note_text(const ProtobufCMessage *message, struct arena *arena);

#define LINK_GAPS_MAX 5 /* that are stored for a partition */
struct link_gaps {
    size_t count;
    struct link_gap {
        int64_t start, end;
    } at[LINK_GAPS_MAX + 1]; /* the oldest first; a verdict may foresee one more */
};
/* `stored` may be NULL. */
struct link_gaps link_gaps_of(const Skiff__LinkedPartition *stored);

/* Empty if there is none. It includes the copies that have had an unclean election since the note was stored. */
Skiff__LinkAhead *link_ahead_read(const struct image *image, const char *link, struct arena *arena);
/* Adds the names that it lacks, and borrows them. `ahead` must not come from pb_unpack(). */
void link_ahead_add(Skiff__LinkAhead *ahead, char *const *names, size_t count, struct arena *arena);
/* Both return NULL if there is none. `note` is NOTE_LINK_EXACT or NOTE_LINK_LATER. */
Skiff__LinkMoment *link_moment_read(const struct image *image, const char *note, const char *link, struct arena *arena);
Skiff__LinkMoment *link_newest_moment(const struct image *image, const char *link, struct arena *arena);

/* Empty if there is none. */
Skiff__LinkAcls *link_acls_read(const struct image *image, const char *link, struct arena *arena);
uint64_t link_acl_hash(const struct acl *acl);
/* The set borrows them. Each value is the first place of that hash. */
void link_acls_put_hashes(struct map *set, uint64_t *hashes, size_t count);
/* Both borrow the texts. */
Skiff__LinkAcl *link_acl_message(const struct acl *acl, struct arena *arena);
struct acl link_acl_of(const Skiff__LinkAcl *message);

/* `linked` may be NULL. */
enum link_state linked_state(const Skiff__LinkedTopic *linked, int32_t partition);
bool linked_is_all_own(const Skiff__LinkedTopic *linked);
/* The source id of a copy whose link has changed to another cluster. Kafka reserves it, so no topic of a source has it. */
extern const struct uuid LINK_FORMER_SOURCE_ID;
/* False if the source's topic has another id than the one that was copied, or is in another cluster. */
bool linked_has_source(const Skiff__LinkedTopic *linked, struct uuid source_id);
const char *link_state_name(enum link_state state);

/* Whether one of the patterns, in which * stands for any text, is the name. */
bool link_patterns_match(char *const *patterns, size_t count, struct slice name);
/* Whether it was promoted or failed over as a whole. */
static inline bool link_has_ended(const Skiff__Link *link)
{
    return link_patterns_match(link->ended_topics, link->n_ended_topics, SLICE_LITERAL(""));
}
/* Whether it is one of those that no link copies. */
bool link_is_internal_topic(struct slice name);
/* Whether the link's topics have it, and its exclusions do not. */
bool link_selects_topic(const Skiff__Link *link, struct slice name);
/* The pattern with which this topic was promoted or failed over, or NULL. */
const char *link_ended_pattern(const Skiff__Link *link, struct slice name);
/* Whether the link would begin to copy this topic. */
bool link_wants_topic(const Skiff__Link *link, struct slice name);
/* Whether this topic of the cluster's own may become a copy without a command, provided that it has never had a record. */
bool link_may_adopt(const Skiff__Link *link, const struct image_topic *topic);
/* Whether the link copies the offsets of this group. */
bool link_wants_group(const Skiff__Link *link, struct slice name);
bool link_wants_any_group(const Skiff__Link *link);
/* NULL: the list lacks it. */
const char *link_setting_find(Skiff__LinkSetting *const *settings, size_t count, const char *name);
/* In any order. Neither list has a name twice. */
bool link_settings_equal(Skiff__LinkSetting *const *a, size_t a_count, Skiff__LinkSetting *const *b, size_t b_count);

#endif
