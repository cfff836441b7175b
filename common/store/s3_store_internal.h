/* Shared by store_s3.c and s3_put.c. */
#ifndef SKIFF_COMMON_STORE_S3_STORE_INTERNAL_H
#define SKIFF_COMMON_STORE_S3_STORE_INTERNAL_H

#include "common/store/aws_internal.h"

/* How conditions are sent. Ceph and DigitalOcean want an ETag without the quotes with which they have given it. */
enum s3_conditions { S3_NO_CONDITIONS, S3_BARE_ETAG, S3_QUOTED_ETAG };

struct s3_store {
    struct store_backend backend;
    struct arena arena; /* of the texts */
    struct s3_place place;
    const char *encryption, *kms_key_id, *storage_class; /* or NULL */
    struct aws_keyring *keyring;
    _Atomic bool ignores_crc; /* it has refused that checksum, confirmed an object without it, or taken a wrong one */
    _Atomic enum s3_conditions conditions;
    _Atomic enum s3_conditions probed; /* the form in which it was sent a false condition; at first none */
    _Atomic uint32_t upload_count;
    _Atomic bool ignores_conditions; /* it has taken that */
};

/* ---- store_s3.c ---- */

/* Prepares a GET of the task's key. */
void begin_s3_request(struct s3_request *request, struct s3_store *store, struct store_task *task, void **session);
void end_s3_request(struct s3_request *request);
enum err fail_odd_answer(const struct s3_request *request, const char *what);

/* ---- s3_put.c ---- */

enum err take_upload_options(struct s3_store *store, const struct store_options *options, char reason[static STORE_REASON_MAX]);
enum err put_s3_object(struct s3_store *store, struct store_task *task, void **session);

#endif
