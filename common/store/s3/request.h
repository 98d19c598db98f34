/* The URLs of S3's requests. s3_sign takes a URL as it is given, so these are already in the canonical form of
 * Signature Version 4: parameters are sorted, and all but unreserved characters in their values are percent-encoded. */
#ifndef STORE_S3_REQUEST_H
#define STORE_S3_REQUEST_H

#include "common/base/arena.h"
#include "common/base/buffer.h"

struct s3_bucket {
    const char *endpoint; /* SCHEME://HOST[:PORT] */
    const char *name;
    const char *prefix; /* "", or a valid name (store_name_is_valid) with a final slash */
    bool path_style;    /* the bucket is in the path instead of the host name */
};

/* Amazon's endpoint of `service` ("s3", "sts") in `region`. */
const char *s3_default_endpoint(struct arena *arena, const char *service, const char *region);

/* Results live in `arena`. */
const char *s3_object_url(struct arena *arena, const struct s3_bucket *bucket, const char *name);
/* ListObjectsV2. `after` and `token` may be NULL; the token of a later page replaces `after`. */
const char *s3_list_url(struct arena *arena, const struct s3_bucket *bucket, const char *folder, const char *after,
                        const char *token);
/* DeleteObjects, and its body, which asks for a response that lists only failures. */
const char *s3_removal_url(struct arena *arena, const struct s3_bucket *bucket);
void s3_removal_body(struct buffer *out, const struct s3_bucket *bucket, const char *const *names, size_t count);
/* Where a container gets its credentials, from AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or, if that is NULL, _FULL_URI.
 * NULL if it is malformed, or would send the token without TLS to another host than this one or an agent of Amazon. */
const char *s3_container_url(struct arena *arena, const char *relative, const char *full);
/* Appends the form of an AssumeRoleWithWebIdentity request. */
void s3_web_identity_form(struct buffer *out, const char *role, const char *session, struct string token);

#endif
