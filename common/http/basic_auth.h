/* HTTP Basic authentication against the cluster's SCRAM users and the members' user, and the check that the user may
 * describe the cluster. Free of I/O; for one thread.
 *
 * A password is hashed once for each address that presents it. The result is remembered together with the stored
 * credential, so a changed password or a deleted user takes effect at once. After a failure, the address must wait
 * before any password of it is examined again, including remembered ones, which would otherwise allow fast guessing.
 * A wrong password is remembered too, so clients that repeat a former one take no time from other logins. */
#ifndef HTTP_BASIC_AUTH_H
#define HTTP_BASIC_AUTH_H

#include "common/acl/acl.h"
#include "common/acl/ip_address.h"
#include "common/env/env.h"
#include "common/sasl/membership.h"
#include "common/sasl/server.h"

#define BASIC_AUTH_PENALTY_NS NS_PER_SECOND
/* Within that time, no further password is hashed once so many have been hashed in vain, in all or for its user name.
 * This bounds the thread's time for failures. */
#define BASIC_AUTH_HASHES_MAX 48
#define BASIC_AUTH_USER_HASHES_MAX 16
/* The most recent failures that are remembered. More than BASIC_AUTH_HASHES_MAX. */
#define BASIC_AUTH_PENALTIES 256
/* Passwords are remembered in sets, by their digest. */
#define BASIC_AUTH_SETS 256
#define BASIC_AUTH_SET_SIZE 8

struct audit_log;
struct image;

enum basic_auth_result {
    BASIC_AUTH_ALLOWED,
    BASIC_AUTH_FAILED,    /* an unknown user or a wrong password */
    BASIC_AUTH_FORBIDDEN, /* the ACLs do not allow Describe on the cluster */
    BASIC_AUTH_TOO_SOON,  /* the password was not examined */
};

/* Zero it and set the first group; all of that is borrowed. */
struct basic_auth {
    struct sasl_member member; /* only name and password; a null name: there is no such user */
    const struct jaas *plain;  /* further users, of a listener's configuration; NULL: none */
    struct string metrics_password; /* of HTTP_METRICS_USER, whom no ACL then restricts; empty: none */
    struct string members;     /* cluster.members */
    struct acl_settings acls;
    struct audit_log *audit;          /* may be NULL */
    uint8_t secret[SASL_SECRET_SIZE]; /* random */
    /* While no more than so many users of an address must wait, its other users need not. */
    unsigned failures_tolerated;

    /* Private. */
    struct basic_auth_penalty {
        char address[IP_ADDRESS_TEXT_MAX];
        uint64_t user; /* a hash of the name */
        uint64_t until_ns;
        struct scram_key digest; /* of the wrong password */
        bool hashed;             /* false: it was a repetition */
    } penalties[BASIC_AUTH_PENALTIES];
    struct scram_key remembered[BASIC_AUTH_SETS][BASIC_AUTH_SET_SIZE]; /* the newest first */
};

struct basic_auth_request {
    const char *user;
    const char *password;
    const char *address;       /* as in ip_address.h */
    const struct image *image; /* the users and ACLs; NULL: they are not known yet */
    uint64_t now_ns;           /* monotonic */
};

/* Takes milliseconds if it hashes the password. */
enum basic_auth_result basic_auth_check(struct basic_auth *auth, const struct basic_auth_request *request);
/* The same without the check of the ACLs. A login that begins a session is audited even if it is remembered. */
enum basic_auth_result basic_auth_authenticate(struct basic_auth *auth, const struct basic_auth_request *request,
                                               bool begins_session);
/* The ACL settings for `principal`. They are not enabled if it is a member or a super user. */
struct acl_settings basic_auth_acls_for(const struct basic_auth *auth, const struct image *image,
                                        struct string principal, bool by_password);

#endif
