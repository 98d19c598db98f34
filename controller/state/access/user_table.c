/* See user_table.h. */
#include "controller/state/access/user_table.h"

#include "common/config/cluster/reported_settings.h"
#include "common/config/sasl_config.h"
#include "common/env/security.h"
#include "common/metadata/logins.h"
#include "common/sasl/scram_pair.h"
#include "controller/state/access/token_table.h"
#include "controller/state/feature_table.h"
#include "controller/state/repeats.h"

#include "wire/alter_user_scram_credentials.h"
#include "wire/describe_user_scram_credentials.h"

/* The most entries per request, because the search for duplicate users takes quadratic time. */
#define CHANGES_MAX 1000

/* One deletion or upsertion that the request names or implies. */
struct change {
    struct string name;
    int8_t mechanism;
    const struct alter_user_scram_credentials_request_upsertions *wanted; /* NULL: a deletion */
    struct alter_user_scram_credentials_response_results *result;      /* shared by the user's changes */
};

struct alteration {
    const struct decision *decision;
    struct alter_user_scram_credentials_response *response;
    struct change *changes;
    size_t count;
};

static bool mechanism_known(int8_t mechanism)
{
    return mechanism == SASL_SCRAM_SHA_256 || mechanism == SASL_SCRAM_SHA_512;
}

static void refuse(struct alter_user_scram_credentials_response_results *result, enum kafka_error error,
                   struct string text)
{
    if (result->error_code == ERROR_NONE) {
        result->error_code = (int16_t)error;
        result->error_message = text;
    }
}

static void check_upsertion(const struct change *change)
{
    const struct alter_user_scram_credentials_request_upsertions *wanted = change->wanted;
    struct alter_user_scram_credentials_response_results *result = change->result;

    if (wanted->iterations < SCRAM_ITERATIONS_MIN) {
        refuse(result, ERROR_UNACCEPTABLE_CREDENTIAL, STRING("Too few iterations"));
    } else if (wanted->iterations > SCRAM_ITERATIONS_MAX) {
        refuse(result, ERROR_UNACCEPTABLE_CREDENTIAL, STRING("Too many iterations"));
    } else if (wanted->salt.size == 0 || wanted->salt.size > SCRAM_SALT_MAX) {
        refuse(result, ERROR_UNACCEPTABLE_CREDENTIAL, STRING("The salt must have 1 to 256 bytes"));
    } else if (wanted->salted_password.size != scram_key_size((enum sasl_mechanism)wanted->mechanism)) {
        refuse(result, ERROR_UNACCEPTABLE_CREDENTIAL,
               STRING("The salted password must have the length of the mechanism's hash"));
    }
}

static void check(const struct alteration *alteration, const struct change *change)
{
    const struct image *image = alteration->decision->image;
    struct alter_user_scram_credentials_response_results *result = change->result;

    if (change->name.size == 0) {
        refuse(result, ERROR_UNACCEPTABLE_CREDENTIAL, STRING("Username must not be empty"));
    } else if (change->name.size > SCRAM_NAME_MAX || memchr(change->name.data, '\0', change->name.size) != NULL) {
        refuse(result, ERROR_UNACCEPTABLE_CREDENTIAL, STRING("Username is too long or contains a NUL byte"));
    } else if (!mechanism_known(change->mechanism)) {
        refuse(result, ERROR_UNSUPPORTED_SASL_MECHANISM, STRING("Unknown SCRAM mechanism"));
    } else if (change->wanted != NULL) {
        check_upsertion(change);
    } else if (image_credential(image, change->name, change->mechanism) == NULL) {
        refuse(result, ERROR_RESOURCE_NOT_FOUND, STRING("Attempt to delete a user credential that does not exist"));
    }
}

/* Returns the user's result, which the first change for that user creates. Rejects a repeated change of one
 * credential. */
static struct alter_user_scram_credentials_response_results *find_result(const struct alteration *alteration,
                                                                         const struct change *change)
{
    struct alter_user_scram_credentials_response *response = alteration->response;
    struct alter_user_scram_credentials_response_results *result = NULL;

    for (size_t i = 0; i < alteration->count; i++) {
        const struct change *before = &alteration->changes[i];

        if (string_equal(before->name, change->name)) {
            if (before->mechanism == change->mechanism) {
                refuse(before->result, ERROR_DUPLICATE_RESOURCE,
                       STRING("A user credential cannot be altered twice in the same request"));
            }
            result = before->result;
        }
    }
    if (result != NULL) {
        return result;
    }
    result = &response->results[response->results_count++];
    alter_user_scram_credentials_response_results_init(result);
    result->user = change->name;
    result->error_message = STRING_NULL;
    return result;
}

static void add_change(struct alteration *alteration, struct string name, int8_t mechanism,
                       const struct alter_user_scram_credentials_request_upsertions *wanted)
{
    struct change change = {.name = name, .mechanism = mechanism, .wanted = wanted};

    change.result = find_result(alteration, &change);
    check(alteration, &change);
    alteration->changes[alteration->count++] = change;
}

static void add_record(const struct decision *decision, const struct change *change)
{
    struct remove_user_scram_credential_record *removal;
    struct user_scram_credential_record *record;
    struct scram_credential *credential;
    struct scram_key salted;

    if (change->wanted == NULL) {
        removal = record_list_add(decision->records, METADATA_REMOVE_USER_SCRAM_CREDENTIAL_RECORD);
        removal->name = change->name;
        removal->mechanism = change->mechanism;
        return;
    }
    credential = arena_need(decision->arena, 1, sizeof(*credential));
    memcpy(salted.data, change->wanted->salted_password.data, change->wanted->salted_password.size);
    scram_make_keys((enum sasl_mechanism)change->mechanism, &salted, credential);
    scram_cleanse(&salted, sizeof(salted));
    record = record_list_add(decision->records, METADATA_USER_SCRAM_CREDENTIAL_RECORD);
    record->name = change->name;
    record->mechanism = change->mechanism;
    record->salt = change->wanted->salt;
    record->iterations = change->wanted->iterations;
    record->stored_key = bytes_of(credential->stored_key.data, change->wanted->salted_password.size);
    record->server_key = bytes_of(credential->server_key.data, change->wanted->salted_password.size);
}

/* The change for this mechanism of the same user as `change`; NULL if there is none. */
static const struct change *find_change(const struct alteration *alteration, const struct change *change,
                                        int8_t mechanism)
{
    for (size_t i = 0; i < alteration->count; i++) {
        const struct change *other = &alteration->changes[i];

        if (other->result == change->result && other->mechanism == mechanism) {
            return other;
        }
    }
    return NULL;
}

/* The changed credential may have any form, because under 0.8.0 Kafka's tools replaced one half of a pair. */
static bool ends_pair(const struct image *image, const struct change *change, int8_t other)
{
    const struct credential_image *half = image_credential(image, change->name, other);

    return half != NULL && scram_pair_matches(half->salt, half->iterations) &&
           image_credential(image, change->name, change->mechanism) != NULL;
}

/* Credentials that were made from one password end together: a request that replaces or deletes only one of them
 * deletes the other, which would keep the old password valid. */
static void add_deletions_of_pairs(struct alteration *alteration)
{
    const size_t requested = alteration->count;

    for (size_t i = 0; i < requested; i++) {
        const struct change *change = &alteration->changes[i];
        const int8_t other = change->mechanism == SASL_SCRAM_SHA_256 ? SASL_SCRAM_SHA_512 : SASL_SCRAM_SHA_256;

        if (change->result->error_code == ERROR_NONE && ends_pair(alteration->decision->image, change, other) &&
            find_change(alteration, change, other) == NULL) {
            add_change(alteration, change->name, other, NULL);
        }
    }
}

/* Whether the user of an accepted change has a credential for this mechanism afterwards. */
static bool keeps_credential(const struct alteration *alteration, const struct change *change, int8_t mechanism)
{
    const struct change *own = find_change(alteration, change, mechanism);

    return own != NULL ? own->wanted != NULL
                       : image_credential(alteration->decision->image, change->name, mechanism) != NULL;
}

static bool deletes_user(const struct alteration *alteration, const struct change *change)
{
    return change->result->error_code == ERROR_NONE && !keeps_credential(alteration, change, SASL_SCRAM_SHA_256) &&
           !keeps_credential(alteration, change, SASL_SCRAM_SHA_512);
}

static bool has_line(struct string lines, struct string line)
{
    return lines.size > 0 && memmem(lines.data, lines.size, line.data, line.size) != NULL;
}

/* The server whose JAAS text has an entry for the user; null: none has. */
static struct string server_with_entry(const struct decision *decision, struct string own_users, struct string name)
{
    const struct string line = arena_format(decision->arena, "\n%.*s\n", STRING_ARGS(name));

    for (size_t i = 0; i < image_broker_count(decision->image); i++) {
        const int32_t node = image_broker_at(decision->image, i)->id;

        if (has_line(reported_value(decision->image, node, REPORTED_PLAIN_USERS), line)) {
            return arena_format(decision->arena, "node %d", (int)node);
        }
    }
    return has_line(own_users, line) ? STRING("the active controller") : STRING_NULL;
}

/* The password in a JAAS text counts again once its user has no stored credential (common/sasl/server.c). */
static void refuse_ineffective_deletions(const struct alteration *alteration)
{
    const struct decision *decision = alteration->decision;
    const struct string own_users = sasl_config_plain_users(decision->config, decision->arena);

    for (size_t i = 0; i < alteration->count; i++) {
        const struct change *change = &alteration->changes[i];
        const struct string server =
            deletes_user(alteration, change) ? server_with_entry(decision, own_users, change->name) : STRING_NULL;

        if (server.data != NULL) {
            refuse(change->result, ERROR_POLICY_VIOLATION,
                   arena_format(decision->arena,
                                "The user could still log in, because the JAAS text of %.*s has user_%.*s. Remove that "
                                "entry and restart the server, or give the user a new password.",
                                STRING_ARGS(server), STRING_ARGS(change->name)));
        }
    }
}

static void remove_tokens_of_deleted_users(const struct alteration *alteration)
{
    struct string *names = arena_need(alteration->decision->arena, alteration->count, sizeof(*names));
    size_t count = 0;

    for (size_t i = 0; i < alteration->count; i++) {
        const struct change *change = &alteration->changes[i];

        if (deletes_user(alteration, change)) {
            names[count++] = change->name;
        }
    }
    token_table_remove_users(alteration->decision, names, count);
}

/* Rejects an oversized request with a single result that stands for all users. */
static void refuse_all(const struct decision *decision, struct alter_user_scram_credentials_response *response)
{
    response->results_count = 1;
    response->results = arena_need(decision->arena, 1, sizeof(*response->results));
    alter_user_scram_credentials_response_results_init(response->results);
    refuse(response->results, ERROR_INVALID_REQUEST, STRING("A request can alter at most 1000 credentials."));
}

void user_table_alter(const struct decision *decision, const struct alter_user_scram_credentials_request *request,
                      struct alter_user_scram_credentials_response *response)
{
    const size_t count = (size_t)request->deletions_count + (size_t)request->upsertions_count;
    struct alteration alteration = {.decision = decision, .response = response};

    alter_user_scram_credentials_response_init(response);
    if (count > CHANGES_MAX) {
        refuse_all(decision, response);
        return;
    }
    response->results = arena_need(decision->arena, count, sizeof(*response->results));
    alteration.changes = arena_need(decision->arena, 2 * count, sizeof(*alteration.changes));
    for (int32_t i = 0; i < request->deletions_count; i++) {
        add_change(&alteration, request->deletions[i].name, request->deletions[i].mechanism, NULL);
    }
    for (int32_t i = 0; i < request->upsertions_count; i++) {
        add_change(&alteration, request->upsertions[i].name, request->upsertions[i].mechanism,
                   &request->upsertions[i]);
    }
    add_deletions_of_pairs(&alteration);
    refuse_ineffective_deletions(&alteration);
    for (size_t i = 0; i < alteration.count; i++) {
        if (alteration.changes[i].result->error_code == ERROR_NONE) {
            add_record(decision, &alteration.changes[i]);
        }
    }
    remove_tokens_of_deleted_users(&alteration);
}

static struct describe_user_scram_credentials_response_results *
add_described(struct describe_user_scram_credentials_response *response, struct string user, struct arena *arena)
{
    struct describe_user_scram_credentials_response_results *result = &response->results[response->results_count++];

    describe_user_scram_credentials_response_results_init(result);
    result->user = user;
    result->error_message = STRING_NULL;
    result->credential_infos = arena_need(arena, 2, sizeof(*result->credential_infos));
    return result;
}

static void add_info(struct describe_user_scram_credentials_response_results *result,
                     const struct credential_image *credential)
{
    struct describe_user_scram_credentials_response_results_credential_infos *info =
        &result->credential_infos[result->credential_infos_count++];

    describe_user_scram_credentials_response_results_credential_infos_init(info);
    info->mechanism = credential->mechanism;
    info->iterations = credential->iterations;
}

static void describe_all(const struct image *image, struct arena *arena,
                         struct describe_user_scram_credentials_response *response)
{
    const size_t count = image_credential_count(image);
    struct describe_user_scram_credentials_response_results *result = NULL;

    response->results = arena_need(arena, count, sizeof(*response->results));
    for (size_t i = 0; i < count; i++) {
        const struct credential_image *credential = image_credential_at(image, i);

        if (result == NULL || !string_equal(result->user, credential->user)) {
            result = add_described(response, credential->user, arena);
        }
        add_info(result, credential);
    }
}

static void describe_one(const struct image *image, struct arena *arena, struct string user, bool again,
                         struct describe_user_scram_credentials_response *response)
{
    struct describe_user_scram_credentials_response_results *result = add_described(response, user, arena);

    if (again) {
        result->error_code = ERROR_DUPLICATE_RESOURCE;
        result->error_message =
            arena_format(arena, "Cannot describe SCRAM credentials for the same user twice in a single request: %.*s",
                         STRING_ARGS(user));
        return;
    }
    for (int8_t mechanism = SASL_SCRAM_SHA_256; mechanism < SASL_MECHANISMS; mechanism++) {
        const struct credential_image *credential = image_credential(image, user, mechanism);

        if (credential != NULL) {
            add_info(result, credential);
        }
    }
    if (result->credential_infos_count == 0) {
        result->error_code = ERROR_RESOURCE_NOT_FOUND;
        result->error_message = arena_format(
            arena, "Attempt to describe a user credential that does not exist: %.*s", STRING_ARGS(user));
    }
}

void user_table_describe(const struct image *image, struct arena *arena,
                         const struct describe_user_scram_credentials_request *request,
                         struct describe_user_scram_credentials_response *response)
{
    const enum repeat *repeats;
    struct bytes *names;

    describe_user_scram_credentials_response_init(response);
    response->error_message = STRING_NULL;
    if (request->users_count <= 0) {
        describe_all(image, arena, response);
        return;
    }
    if (request->users_count > CHANGES_MAX) {
        response->error_code = ERROR_INVALID_REQUEST;
        response->error_message = STRING("A request can describe at most 1000 named users, or all users.");
        return;
    }
    response->results = arena_need(arena, (size_t)request->users_count, sizeof(*response->results));
    names = arena_need(arena, (size_t)request->users_count, sizeof(*names));
    for (int32_t i = 0; i < request->users_count; i++) {
        names[i] = bytes_of_string(request->users[i].name);
    }
    repeats = repeats_find(names, request->users_count, arena);
    for (int32_t i = 0; i < request->users_count; i++) {
        /* A user that is listed more than once gets a single result, with DUPLICATE_RESOURCE. */
        if (repeats[i] != REPEAT_LATER) {
            describe_one(image, arena, request->users[i].name, repeats[i] == REPEAT_FIRST, response);
        }
    }
}

static bool uses_sasl(const struct image *image)
{
    bool uses = image_credential_count(image) > 0;

    for (size_t i = 0; i < image_broker_count(image) && !uses; i++) {
        const struct broker_image *broker = image_broker_at(image, i);

        for (int32_t j = 0; j < broker->endpoint_count; j++) {
            uses = uses || security_needs_sasl((enum security_protocol)broker->endpoints[j].security_protocol);
        }
    }
    return uses;
}

void user_table_make_salt_secret(const struct decision *decision, const uint8_t random[SASL_SECRET_SIZE])
{
    struct scram_key key;
    struct string text;

    if (image_salt_secret(decision->image) != NULL || !uses_sasl(decision->image)) {
        return;
    }
    /* The decision's seed is no source: clients see topic ids that are made from the same sequence. */
    scram_hmac(SASL_SCRAM_SHA_256, bytes_of(random, SASL_SECRET_SIZE), bytes_of_string(SALT_SECRET_KEY), &key);
    text = scram_base64(bytes_of(key.data, SASL_SECRET_SIZE), decision->arena);
    text.size = SASL_SECRET_SIZE;
    decision_set_config(decision, SALT_SECRET_TYPE, SALT_SECRET_RESOURCE, SALT_SECRET_KEY, text);
}
