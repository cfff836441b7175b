/* Requests of the table catalog that wait for a place. Query engines ask from many threads, and pyiceberg does not repeat a request that
 * was refused. A waiting request has no thread, and its connection does not count against those that probes need. See site_internal.h. */
#include "broker/http/site_internal.h"

#define QUEUE_FACTOR      3 /* times the number of places; one party may have two thirds */
#define QUEUE_WAIT_MS_MAX 30000

static bool has_room_in_site_queue(struct site *site, const char *party)
{
    size_t count = 0, count_of_party = 0, count_max = QUEUE_FACTOR * site->limits.places_max;
    LIST_FOR_EACH (&site->queue, node) {
        count++;
        count_of_party += strcmp(CONTAINER_OF(node, struct visit, queue_node)->place.party, party) == 0;
    }
    return !site->is_stopping && count < count_max && count_of_party < count_max * 2 / 3;
}

bool site_queue_hold(struct visit *visit)
{
    struct site *site = visit->site;
    if (visit->has_queued || site_limits_has_place(&site->limits, &visit->place)) return false;
    pthread_mutex_lock(&site->mutex);
    visit->has_queued = has_room_in_site_queue(site, visit->place.party);
    if (visit->has_queued) {
        list_push_back(&site->queue, &visit->queue_node);
        http_connection_set_counted(visit->connection, false);
        microhttpd()->MHD_suspend_connection(visit->connection);
    }
    pthread_mutex_unlock(&site->mutex);
    return visit->has_queued;
}

/* The place is taken here, so that no newer request gets it first. */
void site_queue_advance(struct site *site)
{
    int64_t now_ms = admin_now_ms();
    pthread_mutex_lock(&site->mutex);
    LIST_FOR_EACH (&site->queue, node) {
        struct visit *visit = CONTAINER_OF(node, struct visit, queue_node);
        if (now_ms - visit->began_ms < QUEUE_WAIT_MS_MAX && !site_limits_has_place(&site->limits, &visit->place)) continue;
        if (!site_limits_take_place(&site->limits, &visit->place, now_ms * 1000)) settle_visit(visit, HTTP_UNAVAILABLE, BUSY);
        list_remove(node);
        http_connection_set_counted(visit->connection, true);
        microhttpd()->MHD_resume_connection(visit->connection);
    }
    pthread_mutex_unlock(&site->mutex);
}

void site_queue_stop(struct site *site)
{
    for (struct list_node *node; (node = list_pop_front(&site->queue));)
        microhttpd()->MHD_resume_connection(CONTAINER_OF(node, struct visit, queue_node)->connection);
}
