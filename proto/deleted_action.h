/* SkiffAction of DeleteTopics: what `skiff topic` wants for deleted topics that are kept. All but the first name one by SkiffTopicId. */
#ifndef SKIFF_PROTO_DELETED_ACTION_H
#define SKIFF_PROTO_DELETED_ACTION_H

enum deleted_action {
    DELETED_LIST = 1,
    DELETED_UNDELETE = 2,
    DELETED_UNDELETE_UNCLEAN = 3, /* also if a partition has no complete replica */
    DELETED_PURGE = 4,
    DELETED_PREVIEW = 5, /* of a topic that exists: POLICY_VIOLATION says why it would not be kept */
};

#endif
