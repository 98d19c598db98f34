/* What the audit log says about administrative requests. tests/conformance/security/audit.py has the common ones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/mirror/mirror.h"
#include "common/rpc/server/audit/audit_changes.h"
#include "common/rpc/server/auth/access.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"

#include "storage-node/server/routes.h"
#include "wire/alter_client_quotas.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/create_delegation_token.h"
#include "wire/delete_groups.h"
#include "wire/delete_records.h"
#include "wire/expire_delegation_token.h"
#include "wire/incremental_alter_configs.h"
#include "wire/update_features.h"

#define TEXT_MAX 1024

/* Nodes offer every administrative API. */
static const struct rpc_route *route_of(int16_t key)
{
    size_t count;
    const struct rpc_route *routes = node_routes(&count);
    size_t i = 0;

    while (routes[i].api->key != key) {
        assert_true(++i < count);
    }
    return &routes[i];
}

static enum change_effect describe(int16_t key, void *body, void *response, char text[TEXT_MAX])
{
    const struct rpc_request request = {
        .api = api_find(key), .route = route_of(key), .body = body, .response = response};
    struct audit_record record;
    enum change_effect effect;

    assert_true(audit_is_change(&request));
    audit_record_begin(&record, NULL);
    effect = audit_describe_change(&request, NULL, &record);
    assert_true(record.text.size < TEXT_MAX);
    for (size_t i = 0; i < record.text.size; i++) {
        text[i] = (char)(record.text.data[i] == '"' ? '\'' : record.text.data[i]);
    }
    text[record.text.size] = '\0';
    buffer_deinit(&record.text);
    return effect;
}

static void every_api_that_is_named_like_a_change_has_a_row(void **state)
{
    static const char *const verbs[] = {"Create", "Delete", "Alter", "Update", "Renew",
                                        "Expire", "Elect", "Unregister"};
    struct arena arena;
    char text[TEXT_MAX];
    size_t count;
    const struct api *apis = api_all(&count);
    int found = 0;

    (void)state;
    arena_init(&arena, SIZE_MAX / 2);
    for (const struct api *api = apis; api < apis + count; api++) {
        for (size_t i = 0; i < ARRAY_COUNT(verbs); i++) {
            /* Only servers send the two exceptions. */
            if (strstr(api->name, verbs[i]) != NULL && api->key != API_ALTER_PARTITION &&
                api->key != API_DELETE_SHARE_GROUP_STATE) {
                void *body = arena_need(&arena, 1, api->request.size);
                void *response = arena_need(&arena, 1, api->response.size);

                api->request.init(body);
                api->response.init(response);
                assert_int_not_equal(describe(api->key, body, response, text), CHANGE_FAILED);
                found++;
            }
        }
    }
    assert_true(found >= 20);
    arena_deinit(&arena);
}

static void only_a_coordinator_writes_markers_without_a_record(void **state)
{
    struct rpc_request request = {
        .route = route_of(API_WRITE_TXN_MARKERS), .role = CALLER_CLIENT, .client_id = STRING(RPC_MARKER_CLIENT_ID)};

    (void)state;
    assert_true(audit_is_change(&request));
    request.role = CALLER_MEMBER;
    assert_false(audit_is_change(&request));
    request.client_id = STRING("millrace");
    assert_true(audit_is_change(&request));
}

static void quotas_find_their_results_in_any_order(void **state)
{
    struct alter_client_quotas_request_entries_entity asked[] = {{STRING("user"), STRING("a")},
                                                                 {STRING("user"), STRING_NULL}};
    struct alter_client_quotas_response_entries_entity told[] = {{STRING("user"), STRING_NULL},
                                                                 {STRING("user"), STRING("a")}};
    struct alter_client_quotas_request_entries_ops op = {STRING("producer_byte_rate"), 1048576, false};
    struct alter_client_quotas_request_entries entries[] = {{1, &asked[0], 1, &op}, {1, &asked[1], 0, NULL}};
    struct alter_client_quotas_response_entries results[] = {{ERROR_INVALID_REQUEST, STRING("why"), 1, &told[0]},
                                                             {ERROR_NONE, STRING_NULL, 1, &told[1]}};
    char text[TEXT_MAX];

    (void)state;
    assert_int_equal(describe(API_ALTER_CLIENT_QUOTAS, &(struct alter_client_quotas_request){2, entries, false},
                              &(struct alter_client_quotas_response){0, 2, results}, text),
                     CHANGE_POSSIBLE);
    assert_string_equal(text, "{'api':'AlterClientQuotas','resources':[{'type':'ClientQuota','name':null,'entity':"
                              "[{'type':'user','name':'a'}],'configs':[{'name':'producer_byte_rate','operation':'set',"
                              "'value':'1048576'}]},{'type':'ClientQuota','name':null,'error':'INVALID_REQUEST',"
                              "'entity':[{'type':'user','name':null}],'configs':[]}],'outcome':'partial'");
}

static void a_token_is_linked_by_a_fingerprint_and_its_hmac_is_not_shown(void **state)
{
    const struct bytes hmac = bytes_of_string(STRING("very secret"));
    struct create_delegation_token_response created = {
        .principal_type = STRING("User"), .principal_name = STRING("a"), .token_id = STRING("id"), .hmac = hmac};
    char creation[TEXT_MAX];
    char expiration[TEXT_MAX];

    (void)state;
    describe(API_CREATE_DELEGATION_TOKEN, &(struct create_delegation_token_request){0}, &created, creation);
    describe(API_EXPIRE_DELEGATION_TOKEN, &(struct expire_delegation_token_request){.hmac = hmac},
             &(struct expire_delegation_token_response){0}, expiration);
    assert_non_null(strstr(creation, "'name':'id'"));
    assert_non_null(strstr(creation, "'owner':'User:a'"));
    assert_memory_equal(strstr(creation, "'fingerprint'"), strstr(expiration, "'fingerprint'"), 34);
    assert_null(strstr(creation, "secret"));
    assert_null(strstr(expiration, "secret"));
}

static void an_error_of_the_whole_request_applies_to_each_resource(void **state)
{
    struct alter_partition_reassignments_request_topics_partitions moved = {3, 2, (int32_t[]){1, 2}, 0, NULL};
    struct alter_partition_reassignments_request_topics topic = {STRING("t"), 1, &moved};
    struct update_features_request_feature_updates update = {STRING("metadata.version"), 32, false, 1};
    char text[TEXT_MAX];

    (void)state;
    assert_int_equal(describe(API_ALTER_PARTITION_REASSIGNMENTS,
                              &(struct alter_partition_reassignments_request){.topics_count = 1, .topics = &topic},
                              &(struct alter_partition_reassignments_response){.error_code = ERROR_REQUEST_TIMED_OUT},
                              text),
                     CHANGE_POSSIBLE);
    assert_non_null(strstr(text, "'partition':3,'operation':'set','replicas':[1,2]}],'error':'REQUEST_TIMED_OUT',"
                                 "'outcome':'unknown'"));
    assert_int_equal(describe(API_UPDATE_FEATURES,
                              &(struct update_features_request){.feature_updates_count = 1, .feature_updates = &update},
                              &(struct update_features_response){.error_code = ERROR_NOT_CONTROLLER}, text),
                     CHANGE_FAILED);
    assert_non_null(strstr(text, "'name':'metadata.version','error':'NOT_CONTROLLER','level':32,'downgrade':false"));
}

static void a_refusal_for_no_user_applies_to_all(void **state)
{
    struct alter_user_scram_credentials_request_deletions deletion = {STRING("alice"), 1};
    struct alter_user_scram_credentials_response_results result = {STRING(""), ERROR_INVALID_REQUEST, STRING_NULL};
    char text[TEXT_MAX];

    (void)state;
    assert_int_equal(
        describe(API_ALTER_USER_SCRAM_CREDENTIALS,
                 &(struct alter_user_scram_credentials_request){.deletions_count = 1, .deletions = &deletion},
                 &(struct alter_user_scram_credentials_response){.results_count = 1, .results = &result}, text),
        CHANGE_FAILED);
}

static void a_repeated_partition_is_listed_once_with_its_highest_offset(void **state)
{
    struct delete_records_request_topics_partitions items[] = {{3, 5}, {3, 9}, {3, 7}};
    struct delete_records_request_topics topic = {.name = STRING("t"), .partitions_count = 3, .partitions = items};
    struct delete_records_response_topics_partitions result = {.partition_index = 3};
    struct delete_records_response_topics results = {.name = STRING("t"), .partitions_count = 1, .partitions = &result};
    char text[TEXT_MAX];

    (void)state;
    (void)describe(API_DELETE_RECORDS, &(struct delete_records_request){.topics_count = 1, .topics = &topic},
                   &(struct delete_records_response){.topics_count = 1, .topics = &results}, text);
    assert_non_null(strstr(text, "'resources':[{'type':'Topic','name':'t','partition':3,'offset':9}]"));
}

static void asking_the_wrong_node_makes_no_large_record(void **state)
{
    static struct string names[10000];
    static struct delete_groups_response_results results[ARRAY_COUNT(names)];
    const struct rpc_request request = {
        .api = api_find(API_DELETE_GROUPS),
        .route = route_of(API_DELETE_GROUPS),
        .body = &(struct delete_groups_request){.groups_names_count = ARRAY_COUNT(names), .groups_names = names},
        .response = &(struct delete_groups_response){.results_count = ARRAY_COUNT(names), .results = results}};
    struct audit_record record;
    struct arena arena;

    (void)state;
    arena_init(&arena, SIZE_MAX / 2);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        names[i] = results[i].group_id = arena_format(&arena, "group-%zu", i);
        results[i].error_code = ERROR_NOT_COORDINATOR;
    }
    audit_record_begin(&record, NULL);
    assert_int_equal(audit_describe_change(&request, NULL, &record), CHANGE_POSSIBLE);
    assert_in_range(record.text.size, 16000, 17000);
    buffer_deinit(&record.text);
    arena_deinit(&arena);
}

static void a_change_of_a_mirror_names_its_operation_and_owner(void **state)
{
    struct mirror_change changes[] = {mirror_link_change(MIRROR_CREATE, STRING("old")),
                                      mirror_link_change(MIRROR_SEAL, STRING("none"))};
    struct mirror_change_result results[] = {{.owner = STRING("User:alice")}, {.error_code = ERROR_RESOURCE_NOT_FOUND}};
    struct incremental_alter_configs_request body = {.mirror_changes = changes, .mirror_changes_count = 2};
    struct incremental_alter_configs_response response = {.mirror_results = results, .mirror_results_count = 2};
    char text[TEXT_MAX];

    (void)state;
    changes[0].topic = STRING("a");
    assert_int_equal(describe(API_INCREMENTAL_ALTER_CONFIGS, &body, &response, text), CHANGE_POSSIBLE);
    assert_non_null(strstr(text, "'MirrorLink','name':'old','operation':'create','topic':'a','owner':'User:alice'}"));
    assert_non_null(strstr(text, "'name':'none','error':'RESOURCE_NOT_FOUND','operation':'seal'}"));
    assert_non_null(strstr(text, "'outcome':'partial'"));
    changes[0] = mirror_link_change(MIRROR_ACCEPT, STRING("old"));
    changes[0].accepted = &(struct mirror_acceptance){.name = STRING("stranded:a-0")};
    changes[0].accepted_count = 1;
    assert_int_equal(describe(API_INCREMENTAL_ALTER_CONFIGS, &body, &response, text), CHANGE_POSSIBLE);
    assert_non_null(strstr(text, "'accepted':[{'name':'stranded:a-0'}]"));
}

static void an_undeletion_names_both_ids(void **state)
{
    struct tier_change change = tier_change_of(TIER_UNDELETE, (struct uuid){{1}});
    struct tier_change_result result = {.name = STRING("a"), .topic_id = {{2}}};
    struct incremental_alter_configs_request body = {.tier_change = &change, .tier_change_count = 1};
    struct incremental_alter_configs_response response = {.tier_result = &result, .tier_result_count = 1};
    char text[TEXT_MAX];

    (void)state;
    assert_int_equal(describe(API_INCREMENTAL_ALTER_CONFIGS, &body, &response, text), CHANGE_POSSIBLE);
    assert_non_null(strstr(text, "'DeletedTopic','name':'a','operation':'undelete','topic_id':'AQAAAAAAAAAAAAAAAAAAAA',"
                                 "'new_topic_id':'AgAAAAAAAAAAAAAAAAAAAA'}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_api_that_is_named_like_a_change_has_a_row),
        cmocka_unit_test(only_a_coordinator_writes_markers_without_a_record),
        cmocka_unit_test(quotas_find_their_results_in_any_order),
        cmocka_unit_test(a_token_is_linked_by_a_fingerprint_and_its_hmac_is_not_shown),
        cmocka_unit_test(an_error_of_the_whole_request_applies_to_each_resource),
        cmocka_unit_test(a_refusal_for_no_user_applies_to_all),
        cmocka_unit_test(a_repeated_partition_is_listed_once_with_its_highest_offset),
        cmocka_unit_test(a_change_of_a_mirror_names_its_operation_and_owner),
        cmocka_unit_test(an_undeletion_names_both_ids),
        cmocka_unit_test(asking_the_wrong_node_makes_no_large_record),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
