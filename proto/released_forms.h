/* Release 0.2.0 has none of the keys of tool_apis.def. Its tools and nodes send the same messages under the keys of Kafka's APIs, and
 * mark them with a software version or a tagged field. This file knows these marks. No state: any thread. */
#ifndef SKIFF_PROTO_RELEASED_FORMS_H
#define SKIFF_PROTO_RELEASED_FORMS_H

#include <stdint.h>

/* The key of tool_apis.def that a decoded request stands for, or `api_key` if it is no released form. */
int16_t released_form_key(int16_t api_key, const void *request);
/* The software version that marks an ApiVersions request as the released form of this key. */
const char *released_form_software_version(int16_t tool_key);

#endif
