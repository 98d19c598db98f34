/* What the audit log says about changes of users, ACLs, quotas and delegation tokens: see audit_changes.c. */
#include "common/rpc/server/audit/change.h"

#include "common/metadata/quotas.h"
#include "common/sasl/scram.h"
#include "common/wire/error.h"

#include "wire/alter_client_quotas.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/create_acls.h"
#include "wire/create_delegation_token.h"
#include "wire/delete_acls.h"
#include "wire/expire_delegation_token.h"
#include "wire/renew_delegation_token.h"

#include <stdio.h>

#define FINGERPRINT_BYTES 9

/* --- users, ACLs and quotas --- */

static void credential(struct change *change, struct string user, const char *operation, int8_t mechanism)
{
    const bool known = mechanism == SASL_SCRAM_SHA_256 || mechanism == SASL_SCRAM_SHA_512;

    if (change_resource(change, "User", user)) {
        json_member_text(change->json, "operation", operation);
        json_member_text(change->json, "mechanism", known ? sasl_mechanism_name((enum sasl_mechanism)mechanism) : NULL);
    }
}

static void alter_user_scram_credentials(struct change *change)
{
    const struct alter_user_scram_credentials_request *body = change->body;
    const struct alter_user_scram_credentials_response *response = change->response;

    EACH(result, response->results) {
        change_note(change, result->user, 0, result->error_code);
    }
    /* An oversized request gets one result, for no user. */
    if (response->results_count == 1 && response->results[0].user.size == 0) {
        change_note_whole(change, response->results[0].error_code);
    }
    EACH(deletion, body->deletions) {
        credential(change, deletion->name, "delete", deletion->mechanism);
    }
    EACH(upsertion, body->upsertions) {
        credential(change, upsertion->name, "set", upsertion->mechanism);
    }
}

static bool acl(struct change *change, const struct acl *item, int16_t error)
{
    const bool listed = change_outcome(change, acl_resource_type_name(item->resource_type), item->name, error);

    if (listed) {
        json_member_text(change->json, "pattern", acl_pattern_type_name(item->pattern_type));
        audit_record_string(change->record, "principal", item->principal);
        audit_record_string(change->record, "host", item->host);
        json_member_text(change->json, "operation", acl_operation_name(item->operation));
        json_member_text(change->json, "permission", acl_permission_name(item->permission));
    }
    return listed;
}

static void create_acls(struct change *change)
{
    const struct create_acls_request *body = change->body;
    const struct create_acls_response *response = change->response;

    EACH(result, response->results) {
        change_note(change, STRING_NULL, result - response->results, result->error_code);
    }
    EACH(item, body->creations) {
        (void)acl(change,
                  &(struct acl){item->resource_name, item->principal, item->host, item->resource_type,
                                item->resource_pattern_type, item->operation, item->permission_type},
                  change_error_of(change, STRING_NULL, item - body->creations));
    }
}

/* Lists the ACLs that were deleted, and the filters that have an error. */
static void delete_acls(struct change *change)
{
    const struct delete_acls_request *body = change->body;
    const struct delete_acls_response *response = change->response;

    EACH(result, response->filter_results) {
        change_note(change, STRING_NULL, result - response->filter_results, result->error_code);
        EACH(item, result->matching_acls) {
            (void)acl(change,
                      &(struct acl){item->resource_name, item->principal, item->host, item->resource_type,
                                    item->pattern_type, item->operation, item->permission_type},
                      item->error_code);
        }
    }
    EACH(item, body->filters) {
        const struct acl filter = {item->resource_name_filter, item->principal_filter,    item->host_filter,
                                   item->resource_type_filter, item->pattern_type_filter, item->operation,
                                   item->permission_type};
        const int16_t error = change_error_of(change, STRING_NULL, item - body->filters);

        if ((error != ERROR_NONE || change->error != ERROR_NONE) && acl(change, &filter, error)) {
            json_member_bool(change->json, "filter", true);
        }
    }
}

/* The sum over an entity's parts identifies it, whatever their order. */
static uint64_t entity_part_hash(struct string type, struct string name)
{
    return change_key_hash(name, (int64_t)change_key_hash(type, name.data != NULL));
}

/* Null for 0, which stands for no quota. */
static struct string quota_text(struct change *change, double value)
{
    return value != 0 ? arena_format(&change->arena, "%.15g", value) : STRING_NULL;
}

static double former_quota(const struct change *change, const struct alter_client_quotas_request_entries *entry,
                           struct string key)
{
    struct quota_entity entity = {0};
    enum quota_entity_type type = QUOTA_USER;
    enum quota_kind kind = QUOTA_PRODUCE;

    EACH(part, entry->entity) {
        if (quota_entity_type_find(part->entity_type, &type)) {
            entity.components[type].match = part->entity_name.data != NULL ? QUOTA_NAMED : QUOTA_DEFAULT;
            entity.components[type].name = part->entity_name;
        }
    }
    const struct quota_image *former = change->before != NULL ? image_quota(change->before, &entity) : NULL;

    return former != NULL && quota_kind_find(key, &kind) ? former->values[kind] : 0;
}

static void quota(struct change *change, const struct alter_client_quotas_request_entries *entry)
{
    change_list(change, "entity");
    EACH_DETAIL(change, part, entry->entity) {
        json_begin_object(change->json);
        audit_record_string(change->record, "type", part->entity_type);
        audit_record_string(change->record, "name", part->entity_name);
        json_end_object(change->json);
    }
    json_end_array(change->json);
    change_list(change, "configs");
    EACH_DETAIL(change, op, entry->ops) {
        change_setting(change, op->key, op->remove ? "delete" : "set",
                       op->remove ? STRING_NULL : arena_format(&change->arena, "%.15g", op->value),
                       quota_text(change, former_quota(change, entry, op->key)));
    }
    json_end_array(change->json);
}

static void alter_client_quotas(struct change *change)
{
    const struct alter_client_quotas_request *body = change->body;
    const struct alter_client_quotas_response *response = change->response;

    EACH(result, response->entries) {
        uint64_t entity = 0;

        EACH(part, result->entity) {
            entity += entity_part_hash(part->entity_type, part->entity_name);
        }
        change_note(change, STRING_NULL, (int64_t)entity, result->error_code);
    }
    EACH(entry, body->entries) {
        uint64_t entity = 0;

        EACH(part, entry->entity) {
            entity += entity_part_hash(part->entity_type, part->entity_name);
        }
        if (change_outcome(change, "ClientQuota", STRING_NULL, change_error_of(change, STRING_NULL, (int64_t)entity))) {
            quota(change, entry);
        }
    }
}

/* --- delegation tokens --- */

/* Renewals and expirations name a token only by its HMAC, which is its password. A one-way fingerprint links their
 * records to that of the creation. */
static void token(struct change *change, struct string id, struct bytes hmac, int64_t expiry_ms, int16_t error)
{
    char text[2 * FINGERPRINT_BYTES + 1];
    struct scram_key digest;

    /* The first resource always has room. */
    (void)change_outcome(change, "DelegationToken", id.size > 0 ? id : STRING_NULL, error);
    if (hmac.size > 0) {
        scram_hmac(SASL_SCRAM_SHA_256, bytes_of_string(STRING("audit")), hmac, &digest);
        for (size_t i = 0; i < FINGERPRINT_BYTES; i++) {
            (void)snprintf(text + 2 * i, 3, "%02x", digest.data[i]);
        }
        json_member_text(change->json, "fingerprint", text);
    }
    if (error == ERROR_NONE) {
        json_member_number(change->json, "expiry_ms", expiry_ms);
    }
}

static struct string principal_of(struct change *change, struct string type, struct string name)
{
    return name.size > 0 ? arena_format(&change->arena, "%.*s:%.*s", STRING_ARGS(type), STRING_ARGS(name))
                         : STRING_NULL;
}

static void create_delegation_token(struct change *change)
{
    const struct create_delegation_token_request *body = change->body;
    const struct create_delegation_token_response *response = change->response;

    token(change, response->token_id, response->hmac, response->expiry_timestamp_ms, response->error_code);
    audit_record_string(change->record, "owner",
                        response->error_code == ERROR_NONE
                            ? principal_of(change, response->principal_type, response->principal_name)
                            : principal_of(change, body->owner_principal_type, body->owner_principal_name));
    change_list(change, "renewers");
    EACH_DETAIL(change, renewer, body->renewers) {
        json_string(change->json, principal_of(change, renewer->principal_type, renewer->principal_name));
    }
    json_end_array(change->json);
}

static void renew_delegation_token(struct change *change)
{
    const struct renew_delegation_token_request *body = change->body;
    const struct renew_delegation_token_response *response = change->response;

    token(change, STRING_NULL, body->hmac, response->expiry_timestamp_ms, response->error_code);
}

static void expire_delegation_token(struct change *change)
{
    const struct expire_delegation_token_request *body = change->body;
    const struct expire_delegation_token_response *response = change->response;

    token(change, STRING_NULL, body->hmac, response->expiry_timestamp_ms, response->error_code);
}

const struct audit_kind AUDIT_CREATE_ACLS = {.describe = create_acls};
const struct audit_kind AUDIT_DELETE_ACLS = {.describe = delete_acls};
const struct audit_kind AUDIT_CREATE_DELEGATION_TOKEN = {.describe = create_delegation_token};
const struct audit_kind AUDIT_RENEW_DELEGATION_TOKEN = {.describe = renew_delegation_token};
const struct audit_kind AUDIT_EXPIRE_DELEGATION_TOKEN = {.describe = expire_delegation_token};
const struct audit_kind AUDIT_ALTER_CLIENT_QUOTAS = {.describe = alter_client_quotas, VALIDATES(alter_client_quotas)};
const struct audit_kind AUDIT_ALTER_USER_SCRAM_CREDENTIALS = {.describe = alter_user_scram_credentials};
