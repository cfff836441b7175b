/* The record that POST /topics/NAME/records describes. Its parts come from the request, or byte for byte from the record that `source`
 * names. So a record of any size can be sent again, and an edit changes only the parts that were edited. */
#ifndef SKIFF_BROKER_CLI_CONSOLE_POSTED_RECORD_H
#define SKIFF_BROKER_CLI_CONSOLE_POSTED_RECORD_H

#include "broker/cli/console/page_internal.h"

struct posted_record {
    struct plain_record record;   /* without a topic and a place */
    enum compression compression; /* that of the source, which may not fit into a topic without it */
    bool keeps_time;
    const char *omissions[PART_SIDES]; /* what a part of the source loses by being encoded anew, or NULL */
    struct record_picks source;        /* owns what was taken from there */
};

/* After page_connect(). Returns false if the job has failed. The caller frees `source` in any case. */
bool posted_record_read(struct page_job *job, struct posted_record *posted);

#endif
