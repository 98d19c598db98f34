/* What SASL authentication and its sessions need from an image, beside credentials and tokens themselves. */
#ifndef METADATA_LOGINS_H
#define METADATA_LOGINS_H

#include "common/metadata/image.h"
#include "common/sasl/scram.h"

/* The cluster's secret for the salts that servers make up (common/sasl/server.h) is stored as a config of a broker
 * logger. Every metadata.version can replay that, and no request reads or writes the image's configs of this
 * type: log levels are not stored. */
#define SALT_SECRET_TYPE CONFIG_BROKER_LOGGER
#define SALT_SECRET_RESOURCE STRING("")
#define SALT_SECRET_KEY STRING("scram.salt.secret")

/* Sessions of the console are stored likewise, so that every controller accepts them (decision 95). The key is a hash
 * of the cookie. The value begins with "END USER ": the time in ms since 1970, and the user's name in base64. */
#define CONSOLE_SESSIONS_TYPE CONFIG_BROKER_LOGGER
#define CONSOLE_SESSIONS_RESOURCE STRING("console.sessions")
/* Beyond these, a login ends the user's session that would end first, or that of all. */
#define CONSOLE_SESSIONS_PER_USER 16
#define CONSOLE_SESSIONS_MAX 1024

struct stored_session {
    int64_t end_ms;
    struct string user; /* in base64 */
    struct string rest;
};

/* The parts of a value, which they borrow. One that is null or malformed has ended at 0. */
struct stored_session stored_session_read(struct string value);

/* The `find` of struct sasl_users, whose context is an image or NULL. The salt is borrowed from the image. */
bool image_find_scram_credential(const void *image, enum sasl_mechanism mechanism, struct string user,
                                 struct scram_credential *credential);

/* Whether the user has a SCRAM credential. `image` may be NULL. */
bool image_has_user(const struct image *image, struct string user);

/* SASL_SECRET_SIZE bytes, borrowed from the image; NULL if the cluster has none yet. */
const uint8_t *image_salt_secret(const struct image *image);

/* Differs between two images of one log if a credential was added or removed, a token removed, or a token's life
 * shortened between them. It also changes when a snapshot is loaded. */
int64_t image_revocation_mark(const struct image *image);
/* The offset of the snapshot that the image descends from; 0: none. It does not know the changes before that. */
int64_t image_snapshot_offset(const struct image *image);
/* Whether the user has a credential for this mechanism that was not created after `offset`. A new password does not
 * count as a creation, and neither does anything that the image knows from a snapshot only. */
bool image_credential_exists_since(const struct image *image, struct string user, int8_t mechanism, int64_t offset);

#endif
