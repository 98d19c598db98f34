/* See basic_auth.h. */
#include "common/http/basic_auth.h"

#include "common/audit/audit_log.h"
#include "common/base/hash.h"
#include "common/config/cluster/cluster_acls.h"
#include "common/config/http_access.h"
#include "common/metadata/acls.h"
#include "common/metadata/logins.h"
#include "common/trace/trace.h"

#include <stdio.h>

#define MECHANISM "HTTP Basic"
#define API "HTTP metrics"

static bool is_members_user(const struct basic_auth *auth, const char *user)
{
    return string_is(auth->member.name, user);
}

/* Compares digests, so that the time does not depend on the password's length. */
static bool has_metrics_password(const struct basic_auth *auth, const struct basic_auth_request *request)
{
    const struct bytes secret = bytes_of(auth->secret, sizeof(auth->secret));
    struct scram_key given = {0};
    struct scram_key expected = {0};

    if (auth->metrics_password.size == 0 || strcmp(request->user, HTTP_METRICS_USER) != 0) {
        return false;
    }
    scram_hmac(SASL_SCRAM_SHA_512, secret, bytes_of_string(string_of(request->password)), &given);
    scram_hmac(SASL_SCRAM_SHA_512, secret, bytes_of_string(auth->metrics_password), &expected);
    return scram_equal(&given, &expected, sizeof(given));
}

/* `plain` is the message of SASL/PLAIN, whose check takes the same time for unknown users. */
static bool password_is_right(const struct basic_auth *auth, const struct image *image, struct string plain)
{
    const struct sasl_users users = {.find = image_find_scram_credential,
                                     .context = image,
                                     .plain = auth->plain,
                                     .member = auth->member.name.data != NULL ? &auth->member : NULL,
                                     .secret = auth->secret};
    struct sasl_server exchange;
    struct bytes answer;
    enum sasl_result result;

    sasl_server_init(&exchange, SASL_PLAIN, (const uint64_t[2]){0, 0});
    result = sasl_server_step(&exchange, &users, bytes_of_string(plain), &answer);
    sasl_server_deinit(&exchange);
    return result == SASL_DONE;
}

/* A keyed digest of all that the password's check depends on. Returns whether the user exists. */
static bool make_digest(const struct basic_auth *auth, const struct basic_auth_request *request, struct string plain,
                        struct scram_key *digest)
{
    struct {
        struct scram_key parts[3];
        char address[IP_ADDRESS_TEXT_MAX];
    } input = {0};
    const struct bytes secret = bytes_of(auth->secret, sizeof(auth->secret));
    bool exists = is_members_user(auth, request->user);

    scram_hmac(SASL_SCRAM_SHA_512, secret, bytes_of_string(plain), &input.parts[0]);
    for (int mechanism = SASL_SCRAM_SHA_256; mechanism <= SASL_SCRAM_SHA_512; mechanism++) {
        struct scram_credential credential = {0};

        if (image_find_scram_credential(request->image, (enum sasl_mechanism)mechanism, string_of(request->user),
                                        &credential)) {
            input.parts[mechanism] = credential.stored_key;
            exists = true;
        }
    }
    (void)snprintf(input.address, sizeof(input.address), "%s", request->address);
    scram_hmac(SASL_SCRAM_SHA_512, secret, bytes_of(&input, sizeof(input)), digest);
    return exists;
}

static bool is_remembered(const struct basic_auth *auth, const struct scram_key *digest)
{
    for (size_t i = 0; i < BASIC_AUTH_SET_SIZE; i++) {
        if (scram_equal(&auth->remembered[digest->data[0] % BASIC_AUTH_SETS][i], digest, sizeof(*digest))) {
            return true;
        }
    }
    return false;
}

static bool address_must_wait(const struct basic_auth *auth, const struct basic_auth_request *request, uint64_t user)
{
    unsigned failures = 0;

    for (size_t i = 0; i < BASIC_AUTH_PENALTIES; i++) {
        const struct basic_auth_penalty *penalty = &auth->penalties[i];

        if (penalty->until_ns > request->now_ns && strcmp(penalty->address, request->address) == 0 &&
            (penalty->user == user || ++failures > auth->failures_tolerated)) {
            return true;
        }
    }
    return false;
}

/* The entry of an earlier failure with the same digest, or NULL. */
static struct basic_auth_penalty *find_failure(struct basic_auth *auth, const struct scram_key *digest)
{
    for (size_t i = 0; i < BASIC_AUTH_PENALTIES; i++) {
        if (scram_equal(&auth->penalties[i].digest, digest, sizeof(*digest))) {
            return &auth->penalties[i];
        }
    }
    return NULL;
}

/* The entry for a new failure: the oldest that does not count toward the limits on hashing. NULL: one is reached. */
static struct basic_auth_penalty *admit_hash(struct basic_auth *auth, uint64_t user, uint64_t now_ns)
{
    struct basic_auth_penalty *oldest = NULL;
    unsigned hashes = 0;
    unsigned user_hashes = 0;

    for (size_t i = 0; i < BASIC_AUTH_PENALTIES; i++) {
        struct basic_auth_penalty *penalty = &auth->penalties[i];

        if (penalty->hashed && penalty->until_ns > now_ns) {
            hashes++;
            user_hashes += penalty->user == user;
        } else if (oldest == NULL || penalty->until_ns < oldest->until_ns) {
            oldest = penalty;
        }
    }
    return hashes < BASIC_AUTH_HASHES_MAX && user_hashes < BASIC_AUTH_USER_HASHES_MAX ? oldest : NULL;
}

static enum basic_auth_result authenticate(struct basic_auth *auth, const struct basic_auth_request *request,
                                           struct string principal, struct string plain, bool begins_session)
{
    struct audit_authentication login = {.actor = {principal, string_of(request->address), STRING_NULL},
                                         .mechanism = MECHANISM};
    struct scram_key digest;
    const bool exists = make_digest(auth, request, plain, &digest);
    const uint64_t user = hash_keyed(principal.data, principal.size);

    if (address_must_wait(auth, request, user)) {
        return BASIC_AUTH_TOO_SOON;
    }
    if (is_remembered(auth, &digest)) {
        if (begins_session) {
            audit_log_authentication(auth->audit, &login);
        }
        return BASIC_AUTH_ALLOWED;
    }
    struct basic_auth_penalty *const repeated = find_failure(auth, &digest);
    struct basic_auth_penalty *const penalty = repeated != NULL ? repeated : admit_hash(auth, user, request->now_ns);

    if (penalty == NULL) {
        return BASIC_AUTH_TOO_SOON;
    }
    if (repeated == NULL && (has_metrics_password(auth, request) || password_is_right(auth, request->image, plain))) {
        struct scram_key *set = auth->remembered[digest.data[0] % BASIC_AUTH_SETS];

        memmove(set + 1, set, (BASIC_AUTH_SET_SIZE - 1) * sizeof(*set));
        *set = digest;
    } else {
        *penalty = (struct basic_auth_penalty){.user = user,
                                               .until_ns = request->now_ns + BASIC_AUTH_PENALTY_NS,
                                               .digest = digest,
                                               .hashed = repeated == NULL};
        (void)snprintf(penalty->address, sizeof(penalty->address), "%s", request->address);
        /* An unknown name may be a password that was typed into the wrong field. */
        login.actor.principal = exists ? principal : STRING_NULL;
        login.failure = "invalid credentials";
        trace_info("login_failed", T_TEXT("peer", request->address), T_TEXT("mechanism", MECHANISM));
    }
    audit_log_authentication(auth->audit, &login);
    return login.failure == NULL ? BASIC_AUTH_ALLOWED : BASIC_AUTH_FAILED;
}

struct acl_settings basic_auth_acls_for(const struct basic_auth *auth, const struct image *image,
                                        struct string principal, bool by_password)
{
    const size_t prefix = strlen(PRINCIPAL_PREFIX);
    const struct string user = {principal.data + prefix, principal.size - prefix};
    const bool member =
        by_password && (string_equal(auth->member.name, user) || principal_list_has(auth->members, principal));
    struct acl_settings acls = cluster_acls_in_force(&auth->acls, image, principal);

    acls.enabled = acls.enabled && !member && !principal_list_has(acls.super_users, principal);
    return acls;
}

static bool may_describe(const struct basic_auth *auth, const struct basic_auth_request *request,
                         struct string principal)
{
    const struct audit_denial denial = {{principal, string_of(request->address), STRING_NULL}, API,
                                        acl_operation_name(ACL_DESCRIBE), acl_resource_type_name(ACL_CLUSTER),
                                        ACL_CLUSTER_NAME};
    const struct acl_settings acls = basic_auth_acls_for(auth, request->image, principal, true);
    struct acl_view view;

    if (!acls.enabled) {
        return true;
    }
    /* A PLAIN user is known before the ACLs are. */
    if (request->image == NULL) {
        return false;
    }
    view = acl_view_of(image_acls(request->image), principal, denial.actor.address, acls.allow_if_no_acl);
    if ((acl_view_operations(&view, ACL_CLUSTER, ACL_CLUSTER_NAME) & ACL_BIT(ACL_DESCRIBE)) != 0) {
        return true;
    }
    trace_info("operation_denied", T_STRING("principal", principal), T_TEXT("address", request->address),
               T_TEXT("api", API), T_TEXT("operation", denial.operation),
               T_TEXT("resource_type", denial.resource_type), T_STRING("resource", denial.resource));
    audit_log_denial(auth->audit, &denial);
    return false;
}

enum basic_auth_result basic_auth_authenticate(struct basic_auth *auth, const struct basic_auth_request *request,
                                               bool begins_session)
{
    struct arena arena;
    struct string principal;
    struct string plain;
    enum basic_auth_result result;

    arena_init(&arena, SIZE_MAX / 2);
    principal = arena_format(&arena, PRINCIPAL_PREFIX "%s", request->user);
    plain = arena_format(&arena, "%c%s%c%s", 0, request->user, 0, request->password);
    result = authenticate(auth, request, principal, plain, begins_session);
    scram_cleanse((char *)(uintptr_t)plain.data, plain.size);
    arena_deinit(&arena);
    return result;
}

enum basic_auth_result basic_auth_check(struct basic_auth *auth, const struct basic_auth_request *request)
{
    enum basic_auth_result result = basic_auth_authenticate(auth, request, false);
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    if (result == BASIC_AUTH_ALLOWED && !has_metrics_password(auth, request) &&
        !may_describe(auth, request, arena_format(&arena, PRINCIPAL_PREFIX "%s", request->user))) {
        result = BASIC_AUTH_FORBIDDEN;
    }
    arena_deinit(&arena);
    return result;
}
