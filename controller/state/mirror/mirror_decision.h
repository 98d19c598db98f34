/* One change while it is decided. Private to this folder. */
#ifndef STATE_MIRROR_DECISION_H
#define STATE_MIRROR_DECISION_H

#include "common/mirror/stored.h"
#include "controller/state/mirror/mirror_table.h"

struct mirror_decision {
    /* Its image includes the request's earlier changes, and is replaced after this one: records and results must not
     * borrow from it. */
    struct decision decision;
    const struct image *request_image; /* lives as long as the request */
    struct string cluster_id;
    const struct mirror_change *change;
    struct mirror_change_result *result;
    struct mirror_link link; /* without its lists; generation 0: it does not exist */
    struct mirror_topic topic;
};

/* Sets the result, and returns false. The caller of the operation drops the change's records. */
bool mirror_fail(struct mirror_decision *step, enum kafka_error error, const char *format, ...) PRINTF_LIKE(3, 4);

/* Compares the change's source_cluster_id, if it has one, with this cluster's and the link's, and adopts it.
 * With `may_replace`, a link without mirrors forgets its source's history id. */
bool mirror_adopt_source(struct mirror_decision *step, bool may_replace);
/* Stores the link with its next generation, and with the sender as its owner. */
void mirror_store_owned_link(struct mirror_decision *step);
/* Marks the grants that name the topic literally as the link's, so that it revokes what the source has revoked. */
void mirror_adopt_grants(const struct mirror_decision *step);
/* Stores the topic in this state, with its next generation. */
void mirror_enter_state(const struct decision *decision, struct mirror_topic *topic, enum mirror_state state);

/* The operations, in mirror_links.c, mirror_states.c and mirror_topics.c. False: the result has an error. */
bool mirror_decide_set(struct mirror_decision *step); /* also MIRROR_ADD */
bool mirror_decide_remove(struct mirror_decision *step);
bool mirror_decide_seal(struct mirror_decision *step);
bool mirror_decide_accept(struct mirror_decision *step);
bool mirror_decide_identify(struct mirror_decision *step);

bool mirror_decide_pause(struct mirror_decision *step);
bool mirror_decide_resume(struct mirror_decision *step);
bool mirror_decide_follow(struct mirror_decision *step);
bool mirror_decide_promote(struct mirror_decision *step);
bool mirror_decide_failover(struct mirror_decision *step);
bool mirror_decide_reverse(struct mirror_decision *step);
bool mirror_decide_complete(struct mirror_decision *step);
bool mirror_decide_cancel(struct mirror_decision *step);
bool mirror_decide_raise(struct mirror_decision *step);
bool mirror_decide_stop(struct mirror_decision *step);
bool mirror_decide_note(struct mirror_decision *step);

bool mirror_decide_create(struct mirror_decision *step);
bool mirror_decide_grow(struct mirror_decision *step);
bool mirror_decide_configure(struct mirror_decision *step);
bool mirror_decide_configure_group(struct mirror_decision *step);

#endif
