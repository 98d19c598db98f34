/* The content of one line of the audit log (docs/audit.md). Pure. */
#ifndef AUDIT_AUDIT_RECORD_H
#define AUDIT_AUDIT_RECORD_H

#include "common/json/json.h"

/* Longer texts are cut and end in "...". */
#define AUDIT_TEXT_MAX 1024

enum audit_event {
    AUDIT_AUTHENTICATION,
    AUDIT_AUTHENTICATION_FAILURE,
    AUDIT_DENIAL,
    AUDIT_CHANGE_FAILURE, /* an administrative request that has certainly changed nothing */
    AUDIT_CHANGE,
    AUDIT_RECORDS_READ,
    AUDIT_RECORDS_WRITTEN,
    AUDIT_EVENTS
};

/* Who caused an event. The strings are borrowed, and null where they are not known. */
struct audit_actor {
    struct string principal;
    struct string address;
    struct string client_id;
};

/* An open JSON object, to which the caller adds members through `json`. Must not be moved. */
struct audit_record {
    struct buffer text;
    struct json_writer json;
    uint64_t user; /* the fair_user_id of the actor's principal */
};

/* Opens the object with the members of `actor`, which may be NULL. audit_log_submit takes over `text`; otherwise the
 * caller frees it. */
void audit_record_begin(struct audit_record *record, const struct audit_actor *actor);
/* Adds a member with text that a client has chosen. */
void audit_record_string(struct audit_record *record, const char *name, struct string text);
/* Appends the line for the closed object `text`, with the members that every line begins with. `server` and `event`
 * must not need escaping. */
void audit_record_line(struct bytes text, int64_t time_ms, const char *server, const char *event, struct buffer *out);
const char *audit_event_name(enum audit_event event);

#endif
