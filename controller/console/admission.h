/* What the listener offers to whom, before any ACL: the defences against other sites' pages, whether a login is
 * required, and how much an anonymous caller gets. */
#ifndef CONSOLE_ADMISSION_H
#define CONSOLE_ADMISSION_H

#include "controller/console/api/request.h"

/* Each includes those before it. */
enum access_level { ACCESS_NONE, ACCESS_METRICS, ACCESS_READ, ACCESS_WRITE };

struct caller {
    enum access_level access;
    const char *note;   /* why access is below ACCESS_WRITE for a caller that is admitted; else NULL */
    struct string user; /* null: anonymous */
    struct string groups; /* as in common/acl/groups.h */
    bool login_required;
    bool has_session; /* which logging out ends; otherwise every request brings its credentials */
    bool token_login; /* the listener accepts OAuth tokens */
};

/* Immutable after admission_init. */
struct admission {
    struct string *hosts;
    size_t host_count;
    enum access_level configured; /* console.anonymous.access; ACCESS_NONE for auto */
    bool loopback;                /* the listener is reachable from this machine only */
    bool authenticates;           /* this controller's own listeners do */
    bool sasl;                    /* one of them with SASL */
};

/* Borrows both. */
void admission_init(struct admission *admission, const struct config *config, struct arena *arena);
/* Fails a request for a foreign host name (DNS rebinding) or from a foreign origin (CSRF). */
bool admission_admits(const struct admission *admission, struct request *request);
/* True if a listener of this controller or of any node authenticates clients. */
bool admission_requires_login(const struct admission *admission, const struct image *image);
enum access_level admission_anonymous_access(const struct admission *admission, const struct http_request *request,
                                             const char **note);
/* For a user that has logged in. Without a SASL listener a password gives no access to the cluster and may have been
 * meant for metrics only, so unless ACLs say what the user may do, it gets no more than an anonymous caller would. */
enum access_level admission_user_access(const struct admission *admission, const struct request *request,
                                        const char **note);
/* The content security policy and its relatives, for every response. */
void admission_add_headers(struct http_response *answer);

#endif
