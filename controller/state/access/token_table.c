/* See token_table.h. */
#include "controller/state/access/token_table.h"

#include "common/base/integers.h"
#include "common/config/token_keys.h"
#include "common/env/env.h"
#include "common/metadata/logins.h"
#include "common/metadata/tokens.h"
#include "common/sasl/membership.h"
#include "common/sasl/token.h"

#include "wire/create_delegation_token.h"
#include "wire/expire_delegation_token.h"
#include "wire/renew_delegation_token.h"

#include <stdlib.h>

/* The end of a period that begins now. The setting is its default and its limit. */
static int64_t end_of_period(const struct decision *decision, int64_t wanted_ms, const char *setting)
{
    const int64_t limit_ms = config_int64(decision->config, setting);

    return time_ms_after(decision->now_ms, wanted_ms > 0 ? int64_min(wanted_ms, limit_ms) : limit_ms);
}

static int64_t renewed_expiry(const struct decision *decision, const struct delegation_token_record *token,
                              int64_t wanted_ms)
{
    return int64_min(token->max_timestamp, end_of_period(decision, wanted_ms, "delegation.token.expiry.time.ms"));
}

static bool has_expired(const struct decision *decision, const struct delegation_token_record *token)
{
    return token->expiration_timestamp < decision->now_ms;
}

static void put_token(const struct decision *decision, const struct delegation_token_record *token, int64_t expiry_ms)
{
    struct delegation_token_record *record = record_list_add(decision->records, METADATA_DELEGATION_TOKEN_RECORD);

    *record = *token;
    record->expiration_timestamp = expiry_ms;
}

static void remove_token(const struct decision *decision, const struct delegation_token_record *token)
{
    struct remove_delegation_token_record *record =
        record_list_add(decision->records, METADATA_REMOVE_DELEGATION_TOKEN_RECORD);

    record->token_id = token->token_id;
}

void token_table_remove_expired(const struct decision *decision)
{
    for (size_t i = 0; i < image_token_count(decision->image); i++) {
        const struct delegation_token_record *token = image_token_at(decision->image, i);

        if (has_expired(decision, token)) {
            remove_token(decision, token);
        }
    }
}

static int compare_names(const void *a, const void *b)
{
    return string_compare(*(const struct string *)a, *(const struct string *)b);
}

static bool is_among(struct string principal, const struct string *names, size_t count)
{
    const struct string name = token_principal_name(principal);

    return bsearch(&name, names, count, sizeof(*names), compare_names) != NULL;
}

void token_table_remove_users(const struct decision *decision, struct string *names, size_t count)
{
    if (count == 0) {
        return;
    }
    qsort(names, count, sizeof(*names), compare_names);
    for (size_t i = 0; i < image_token_count(decision->image); i++) {
        const struct delegation_token_record *token = image_token_at(decision->image, i);

        if (is_among(token->owner, names, count) || is_among(token->requester, names, count)) {
            remove_token(decision, token);
        }
    }
}

/* --- CreateDelegationToken --- */

static bool is_valid_name(struct string name)
{
    return name.size > 0 && name.size <= SCRAM_NAME_MAX && memchr(name.data, '\0', name.size) == NULL;
}

/* Kafka accepts an owner of another type and then authenticates its token as the user of that name. */
static int16_t check_principals(const struct create_delegation_token_request *request)
{
    const bool names_owner = request->owner_principal_name.size > 0;
    bool users = !names_owner || string_equal(request->owner_principal_type, TOKEN_PRINCIPAL_TYPE);
    bool valid = !names_owner || is_valid_name(request->owner_principal_name);
    size_t bytes = 0;

    if (request->renewers_count > TOKEN_RENEWERS_MAX) {
        return ERROR_INVALID_REQUEST;
    }
    for (int32_t i = 0; i < request->renewers_count; i++) {
        users = users && string_equal(request->renewers[i].principal_type, TOKEN_PRINCIPAL_TYPE);
        valid = valid && is_valid_name(request->renewers[i].principal_name);
        bytes += request->renewers[i].principal_name.size;
    }
    if (!users) {
        return ERROR_INVALID_PRINCIPAL_TYPE;
    }
    return valid && bytes <= TOKEN_RENEWER_BYTES_MAX ? ERROR_NONE : ERROR_INVALID_REQUEST;
}

static bool has_room(const struct decision *decision, struct string owner)
{
    size_t all = 0;
    size_t owned = 0;

    for (size_t i = 0; i < image_token_count(decision->image); i++) {
        const struct delegation_token_record *token = image_token_at(decision->image, i);

        if (!has_expired(decision, token)) {
            all++;
            owned += string_equal(token->owner, owner) ? 1 : 0;
        }
    }
    return all < TOKENS_MAX && owned < TOKENS_PER_OWNER_MAX;
}

static uint64_t next_random(void *context)
{
    return prng_next(context);
}

/* An id need not be secret: the HMAC cannot be derived from it without the key. */
static struct string make_id(const struct decision *decision)
{
    char *text = arena_need(decision->arena, UUID_TEXT_SIZE + 1, 1);
    struct prng prng;

    prng_init(&prng, decision->seed);
    do {
        uuid_format(uuid_random(next_random, &prng), text);
    } while (image_token(decision->image, string_of(text)) != NULL);
    return string_of(text);
}

static struct string principal_of(const struct decision *decision, struct string name)
{
    return arena_format(decision->arena, PRINCIPAL_PREFIX "%.*s", STRING_ARGS(name));
}

static void issue(const struct decision *decision, const struct create_delegation_token_request *request,
                  struct delegation_token_record *token, struct create_delegation_token_response *response)
{
    token->token_id = make_id(decision);
    token->issue_timestamp = decision->now_ms;
    token->max_timestamp = end_of_period(decision, request->max_lifetime_ms, "delegation.token.max.lifetime.ms");
    token->renewers_count = request->renewers_count;
    token->renewers = arena_need(decision->arena, (size_t)request->renewers_count, sizeof(*token->renewers));
    for (int32_t i = 0; i < request->renewers_count; i++) {
        token->renewers[i] = principal_of(decision, request->renewers[i].principal_name);
    }
    response->principal_type = TOKEN_PRINCIPAL_TYPE;
    response->principal_name = token_principal_name(token->owner);
    response->token_requester_principal_type = TOKEN_PRINCIPAL_TYPE;
    response->token_requester_principal_name = token_principal_name(token->requester);
    response->issue_timestamp_ms = token->issue_timestamp;
    response->expiry_timestamp_ms = renewed_expiry(decision, token, -1);
    response->max_timestamp_ms = token->max_timestamp;
    response->token_id = token->token_id;
    response->hmac = token_hmac(config_token_key(decision->config), token->token_id, decision->arena);
    put_token(decision, token, response->expiry_timestamp_ms);
}

void token_table_create(const struct decision *decision, struct string requester, bool by_credential,
                        const struct create_delegation_token_request *request,
                        struct create_delegation_token_response *response)
{
    struct delegation_token_record token = {.owner = requester, .requester = requester};

    create_delegation_token_response_init(response);
    if (by_credential && !image_has_user(decision->image, token_principal_name(requester))) {
        response->error_code = ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    } else {
        response->error_code = check_principals(request);
    }
    if (response->error_code != ERROR_NONE) {
        return;
    }
    if (request->owner_principal_name.size > 0) {
        token.owner = principal_of(decision, request->owner_principal_name);
    }
    if (!has_room(decision, token.owner)) {
        response->error_code = ERROR_POLICY_VIOLATION;
        return;
    }
    if (image_token_count(decision->image) >= TOKENS_MAX) {
        token_table_remove_expired(decision);
    }
    issue(decision, request, &token, response);
}

/* --- RenewDelegationToken and ExpireDelegationToken --- */

/* Searches the tokens that `sender` may manage, or the others. */
static const struct delegation_token_record *search(const struct decision *decision, struct bytes hmac,
                                                    struct string sender, bool managed)
{
    const struct string key = config_token_key(decision->config);

    for (size_t i = 0; i < image_token_count(decision->image); i++) {
        const struct delegation_token_record *token = image_token_at(decision->image, i);

        if (token_is_managed_by(token, sender) == managed &&
            scram_equal(token_hmac(key, token->token_id, decision->arena).data, hmac.data, TOKEN_HMAC_SIZE)) {
            return token;
        }
    }
    return NULL;
}

/* NULL, with `*error` set, if there is no such token. HMACs are not stored, so each candidate's must be computed. The
 * sender's own tokens come first, which keeps successful requests cheap. */
static const struct delegation_token_record *find(const struct decision *decision, struct bytes hmac,
                                                  struct string sender, int16_t *error)
{
    const struct delegation_token_record *token = NULL;

    if (hmac.size == TOKEN_HMAC_SIZE) {
        token = search(decision, hmac, sender, true);
        token = token != NULL ? token : search(decision, hmac, sender, false);
    }
    *error = token != NULL ? ERROR_NONE : ERROR_DELEGATION_TOKEN_NOT_FOUND;
    return token;
}

void token_table_renew(const struct decision *decision, struct string sender,
                       const struct renew_delegation_token_request *request,
                       struct renew_delegation_token_response *response)
{
    const struct delegation_token_record *token;

    renew_delegation_token_response_init(response);
    token = find(decision, request->hmac, sender, &response->error_code);
    if (token == NULL) {
        return;
    }
    if (has_expired(decision, token)) {
        response->error_code = ERROR_DELEGATION_TOKEN_EXPIRED;
    } else if (!token_is_managed_by(token, sender)) {
        response->error_code = ERROR_DELEGATION_TOKEN_OWNER_MISMATCH;
    } else {
        response->expiry_timestamp_ms = renewed_expiry(decision, token, request->renew_period_ms);
        put_token(decision, token, response->expiry_timestamp_ms);
    }
}

void token_table_expire(const struct decision *decision, struct string sender,
                        const struct expire_delegation_token_request *request,
                        struct expire_delegation_token_response *response)
{
    const struct delegation_token_record *token;

    expire_delegation_token_response_init(response);
    token = find(decision, request->hmac, sender, &response->error_code);
    if (token == NULL) {
        return;
    }
    const bool managed = token_is_managed_by(token, sender);

    /* Kafka lets only the owner and the renewers do this, which leaves no way to lock out an OAuth user. */
    if (!managed && decision_denial(decision, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME).data != NULL) {
        response->error_code = ERROR_DELEGATION_TOKEN_OWNER_MISMATCH;
    } else if (request->expiry_time_period_ms < 0) {
        response->expiry_timestamp_ms = decision->now_ms;
        remove_token(decision, token);
    } else if (has_expired(decision, token)) {
        response->error_code = ERROR_DELEGATION_TOKEN_EXPIRED;
    } else {
        response->expiry_timestamp_ms = int64_min(managed ? token->max_timestamp : token->expiration_timestamp,
                                                time_ms_after(decision->now_ms, request->expiry_time_period_ms));
        put_token(decision, token, response->expiry_timestamp_ms);
    }
}
