/* Access keys, and the documents that they come in. Each function returns false if a key is missing, is too long, or
 * has a character that does not belong in an HTTP header. `keys` is undefined then. */
#ifndef STORE_S3_KEYS_H
#define STORE_S3_KEYS_H

#include "common/base/attributes.h"
#include "common/store/s3/xml.h"

struct s3_keys {
    char id[256];
    char secret[256];
    char token[16384];  /* the session token of temporary keys; may be empty */
    int64_t expires_ms; /* wall clock; INT64_MAX: never, or unknown */
};

/* `token` may be null. */
MUST_USE bool s3_keys_set(struct s3_keys *keys, struct string id, struct string secret, struct string token);
/* Amazon's shared credentials file: aws_access_key_id, aws_secret_access_key and aws_session_token, in the section
 * `profile`. Lines before any section belong to "default". Accepts what any of Amazon's tools does: names in any case,
 * ':' for '=', quotes, and comments after a blank. The caller has removed a byte-order mark. */
MUST_USE bool s3_keys_from_file(struct s3_keys *keys, struct bytes file, const char *profile);
/* The response to AssumeRoleWithWebIdentity. */
MUST_USE bool s3_keys_from_web_identity(struct s3_keys *keys, const struct xml_document *response);
/* A role's JSON document from the instance metadata service, or from a container's agent. */
MUST_USE bool s3_keys_from_role(struct s3_keys *keys, struct string json);

/* `text` without white space at its ends. */
struct string s3_trim(struct string text);
/* Whether `text` has only printable ASCII characters, and no blank. */
bool s3_is_word(struct string text);

#endif
