/* What an image keeps of users' passwords. An item for each mechanism that a user has one for. */
#include "common/metadata/parts.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/metadata/logins.h"
#include "common/sasl/scram.h"

static const void *credential_key(const void *item)
{
    return &((const struct credential_item *)item)->image;
}

/* A key is a credential of which only user and mechanism matter. */
static int credential_compare(const void *item, const void *key)
{
    const struct credential_image *a = &((const struct credential_item *)item)->image;
    const struct credential_image *b = key;
    const int order = string_compare(a->user, b->user);

    return order != 0 ? order : a->mechanism - b->mechanism;
}

static struct bytes pack_bytes(char **at, struct bytes bytes)
{
    return bytes_of_string(pack_string(at, (struct string){(const char *)bytes.data, bytes.size}));
}

static struct credential_item *credential_create(const struct credential_image *from)
{
    const size_t size = from->user.size + from->salt.size + from->stored_key.size + from->server_key.size;
    struct credential_item *item = memory_alloc(sizeof(*item) + size);
    char *at = (char *)(item + 1);

    counted_init(&item->counted);
    item->image.mechanism = from->mechanism;
    item->image.iterations = from->iterations;
    item->image.user = pack_string(&at, from->user);
    item->image.salt = pack_bytes(&at, from->salt);
    item->image.stored_key = pack_bytes(&at, from->stored_key);
    item->image.server_key = pack_bytes(&at, from->server_key);
    return item;
}

const struct ordered_type credential_items = {credential_key, credential_compare, NULL, memory_free};

void image_put_credential(struct image *image, const struct credential_image *credential)
{
    const struct credential_item *before = ordered_find(&image->credentials, credential);
    struct credential_item *item = credential_create(credential);

    item->created_after = before != NULL ? before->created_after : image->offset;
    if (before == NULL) {
        image->revocation_mark = image->offset + 1; /* an OAuth token loses the name of a new user */
    }
    ordered_put(&image->credentials, item);
}

bool image_remove_credential(struct image *image, struct string user, int8_t mechanism)
{
    image->revocation_mark = image->offset + 1;
    return ordered_remove(&image->credentials, &(struct credential_image){.user = user, .mechanism = mechanism});
}

size_t image_credential_count(const struct image *image)
{
    return image->credentials.count;
}

const struct credential_image *image_credential_at(const struct image *image, size_t index)
{
    return &((const struct credential_item *)ordered_at(&image->credentials, index))->image;
}

const struct credential_image *image_credential(const struct image *image, struct string user, int8_t mechanism)
{
    const struct credential_item *item =
        ordered_find(&image->credentials, &(struct credential_image){.user = user, .mechanism = mechanism});

    return item != NULL ? &item->image : NULL;
}

bool image_has_user(const struct image *image, struct string user)
{
    return image != NULL && (image_credential(image, user, SASL_SCRAM_SHA_256) != NULL ||
                             image_credential(image, user, SASL_SCRAM_SHA_512) != NULL);
}

bool image_find_scram_credential(const void *image, enum sasl_mechanism mechanism, struct string user,
                                 struct scram_credential *credential)
{
    const struct credential_image *stored = image != NULL ? image_credential(image, user, (int8_t)mechanism) : NULL;

    if (stored == NULL) {
        return false;
    }
    credential->salt = stored->salt;
    credential->iterations = stored->iterations;
    memcpy(credential->stored_key.data, stored->stored_key.data, stored->stored_key.size);
    memcpy(credential->server_key.data, stored->server_key.data, stored->server_key.size);
    return true;
}

bool image_credential_exists_since(const struct image *image, struct string user, int8_t mechanism, int64_t offset)
{
    const struct credential_item *item =
        ordered_find(&image->credentials, &(struct credential_image){.user = user, .mechanism = mechanism});

    return item != NULL && item->created_after < offset;
}

int64_t image_revocation_mark(const struct image *image)
{
    return image->revocation_mark;
}

int64_t image_snapshot_offset(const struct image *image)
{
    return image->snapshot_offset;
}

const uint8_t *image_salt_secret(const struct image *image)
{
    const struct string secret = image_config(image, SALT_SECRET_TYPE, SALT_SECRET_RESOURCE, SALT_SECRET_KEY);

    return secret.size == SASL_SECRET_SIZE ? (const uint8_t *)secret.data : NULL;
}

struct stored_session stored_session_read(struct string value)
{
    int64_t end_ms = 0;
    size_t at = 0;

    for (; at < value.size && value.data[at] >= '0' && value.data[at] <= '9' && end_ms < INT64_MAX / 10; at++) {
        end_ms = (end_ms * 10) + (value.data[at] - '0');
    }
    const char *space = ++at < value.size ? memchr(value.data + at, ' ', value.size - at) : NULL;

    if (space == NULL) {
        return (struct stored_session){0};
    }
    const size_t user_end = (size_t)(space - value.data);

    return (struct stored_session){end_ms, {value.data + at, user_end - at}, {space + 1, value.size - user_end - 1}};
}
