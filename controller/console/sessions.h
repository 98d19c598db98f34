/* The sessions of browsers, and their cookie (decision 95). A session is stored in the metadata, so that every
 * controller accepts it. If that fails, as it does without a quorum, only this process knows it. Thread-safe. */
#ifndef CONSOLE_SESSIONS_H
#define CONSOLE_SESSIONS_H

#include "common/sasl/scram.h"
#include "controller/console/api/request.h"

struct console_sessions;

/* Its strings live as long as the request. */
struct console_session {
    struct string user; /* null: there is no session */
    struct string groups;
    bool by_token;
};

struct console_sessions_options {
    const char *cluster_id;
    bool encrypted;
    /* A digest of the credentials that a login of this user depends on. Its sessions end when that changes. */
    struct scram_key (*basis)(const void *context, const struct image *image, const struct console_session *session);
    const void *context;
};

/* Borrows what the options point to. */
struct console_sessions *console_sessions_create(const struct console_sessions_options *options);
void console_sessions_destroy(struct console_sessions *sessions);
/* The fair_user_id of the cookie's user, or 0 if this process has not seen the session yet. Does not block. */
uint64_t console_sessions_caller(struct console_sessions *sessions, const struct http_request *http);

/* These come before request_act_as. They wait for the metadata or the active controller, for seconds at worst. */
struct console_session console_session_find(struct console_sessions *sessions, struct request *request);
void console_session_begin(struct console_sessions *sessions, struct request *request,
                           const struct console_session *session, int64_t life_ms);
void console_session_end(struct console_sessions *sessions, struct request *request);

#endif
