/* The delegation tokens of an image (KIP-48). A token is stored as the record that created or last renewed it. Its
 * secret is not stored: each server derives it from the token's id. Everything returned is borrowed from the image. */
#ifndef METADATA_TOKENS_H
#define METADATA_TOKENS_H

#include "common/metadata/image.h"
#include "common/metadata/records.h"

/* The type of every principal in a token. */
#define TOKEN_PRINCIPAL_TYPE STRING("User")
/* Deriving a token's secret takes about as long as looking at this many topics or settings. */
#define TOKEN_COST 8

/* "alice" of "User:alice". */
struct string token_principal_name(struct string principal);
/* Whether the principal is the token's owner or one of its renewers. */
bool token_is_managed_by(const struct delegation_token_record *token, struct string principal);

/* Ascending by id. */
size_t image_token_count(const struct image *image);
const struct delegation_token_record *image_token_at(const struct image *image, size_t index);
/* NULL: there is none with this id. An expired token stays until a record removes it. */
const struct delegation_token_record *image_token(const struct image *image, struct string id);

#endif
