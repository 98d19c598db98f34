/* Parses the JAAS entries in which Kafka's configuration holds user names and passwords:
 *
 *     org.apache.kafka.common.security.plain.PlainLoginModule required
 *         username="admin" password="secret" user_admin="secret" user_alice="other";
 *
 * `username` and `password` are the credentials with which this process authenticates to others. Each `user_NAME` of a
 * PlainLoginModule is a user that it accepts with PLAIN. */
#ifndef SASL_JAAS_H
#define SASL_JAAS_H

#include "common/base/arena.h"
#include "common/base/status.h"
#include "common/sasl/mechanism.h"

#define JAAS_USERS_MAX 10000

struct jaas_user {
    struct string name;
    struct string password;
};

struct jaas {
    bool scram;  /* ScramLoginModule */
    bool bearer; /* OAuthBearerLoginModule, which names no users; if neither, PlainLoginModule */
    bool delegated; /* tokenauth=true */
    bool ignores_users; /* a ScramLoginModule has user_NAME options */
    struct string truststore; /* OAuthBearerLoginModule's ssl.truststore.location; null if not given */
    struct string username; /* null if not given */
    struct string password;
    struct jaas_user *users;
    size_t user_count;
};

/* A client's text, which has one login module. The result lives in `arena` and borrows `text`. On STATUS_INVALID,
 * `*why` is a static message that quotes no value from the text. */
MUST_USE enum status jaas_read(struct string text, struct arena *arena, struct jaas *jaas, const char **why);

struct jaas_problem {
    const char *why; /* as for jaas_read */
    int line;        /* in the text, from 1 */
};

/* A server's text, which may have a login module for each mechanism. The name and password are those of the first
 * module of `mechanism` that has a name, or else of the first of any. `scram`, `bearer` and `delegated` are not set. */
MUST_USE enum status jaas_read_for(struct string text, enum sasl_mechanism mechanism, struct arena *arena,
                                   struct jaas *jaas, struct jaas_problem *problem);
/* Returns the user of that name, or NULL. */
const struct jaas_user *jaas_find(const struct jaas *jaas, struct string name);

#endif
