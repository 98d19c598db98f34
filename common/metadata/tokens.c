/* Stores delegation tokens. */
#include "common/metadata/tokens.h"

#include "common/base/memory.h"
#include "common/metadata/parts.h"

struct token_item {
    struct counted counted;
    struct delegation_token_record record;
    struct string renewers[]; /* followed by the bytes of all strings */
};

static const void *token_key(const void *item)
{
    return &((const struct token_item *)item)->record.token_id;
}

static int token_compare(const void *item, const void *key)
{
    return string_compare(((const struct token_item *)item)->record.token_id, *(const struct string *)key);
}

const struct ordered_type token_items = {token_key, token_compare, NULL, memory_free};

struct string token_principal_name(struct string principal)
{
    const size_t prefix = principal.size > TOKEN_PRINCIPAL_TYPE.size ? TOKEN_PRINCIPAL_TYPE.size + 1 : principal.size;

    return (struct string){principal.data + prefix, principal.size - prefix};
}

bool token_is_managed_by(const struct delegation_token_record *token, struct string principal)
{
    bool managed = string_equal(token->owner, principal);

    for (int32_t i = 0; i < token->renewers_count && !managed; i++) {
        managed = string_equal(token->renewers[i], principal);
    }
    return managed;
}

void image_put_token(struct image *image, const struct delegation_token_record *token)
{
    const struct delegation_token_record *before = image_token(image, token->token_id);
    size_t size = token->token_id.size + token->owner.size + token->requester.size;
    struct token_item *item;
    char *at;

    for (int32_t i = 0; i < token->renewers_count; i++) {
        size += sizeof(item->renewers[i]) + token->renewers[i].size;
    }
    item = memory_alloc(sizeof(*item) + size);
    at = (char *)(item->renewers + token->renewers_count);
    counted_init(&item->counted);
    item->record = *token;
    item->record.token_id = pack_string(&at, token->token_id);
    item->record.owner = pack_string(&at, token->owner);
    item->record.requester = pack_string(&at, token->requester);
    item->record.renewers = item->renewers;
    for (int32_t i = 0; i < token->renewers_count; i++) {
        item->renewers[i] = pack_string(&at, token->renewers[i]);
    }
    if (before != NULL && token->expiration_timestamp < before->expiration_timestamp) {
        image->revocation_mark = image->offset + 1;
    }
    ordered_put(&image->tokens, item);
}

bool image_remove_token(struct image *image, struct string id)
{
    image->revocation_mark = image->offset + 1;
    return ordered_remove(&image->tokens, &id);
}

size_t image_token_count(const struct image *image)
{
    return image->tokens.count;
}

const struct delegation_token_record *image_token_at(const struct image *image, size_t index)
{
    return &((const struct token_item *)ordered_at(&image->tokens, index))->record;
}

const struct delegation_token_record *image_token(const struct image *image, struct string id)
{
    const struct token_item *item = ordered_find(&image->tokens, &id);

    return item != NULL ? &item->record : NULL;
}
