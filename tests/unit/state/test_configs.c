/* Configs: changing, replacing, describing, and the values that come out. */
#include "tests/unit/state/fixture.h"

#include "common/config/cluster/config_describe.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/controller_config.h"

#include "wire/describe_configs.h"
#include "wire/update_features.h"

enum { SET, DELETE, APPEND, SUBTRACT };

static int16_t alter(struct fixture *fixture, int8_t type, const char *resource, const char *key, int8_t operation,
                     const char *value)
{
    struct incremental_alter_configs_request request;
    struct incremental_alter_configs_response response;
    struct incremental_alter_configs_request_resources row;
    struct incremental_alter_configs_request_resources_configs config;

    incremental_alter_configs_request_init(&request);
    incremental_alter_configs_request_resources_init(&row);
    incremental_alter_configs_request_resources_configs_init(&config);
    request.resources_count = 1;
    request.resources = &row;
    row.resource_type = type;
    row.resource_name = string_of(resource);
    row.configs_count = 1;
    row.configs = &config;
    config.name = string_of(key);
    config.config_operation = operation;
    config.value = string_of(value);
    config_table_alter(decide(fixture), &request, &response);
    if (response.responses[0].error_code == ERROR_NONE) {
        commit(fixture);
    } else {
        assert_int_equal(fixture->records.count, 0);
        assert_non_null(response.responses[0].error_message.data);
    }
    return response.responses[0].error_code;
}

static void assert_config(const struct fixture *fixture, enum config_resource type, const char *resource,
                          const char *key,
                          const char *value)
{
    const struct string set = image_config(fixture->image, type, string_of(resource), string_of(key));

    if (value == NULL) {
        assert_null(set.data);
    } else {
        assert_true(string_is(set, value));
    }
}

static struct topic_config effective(const struct fixture *fixture, const char *topic, int32_t broker)
{
    const struct topic_config_sources sources = {
        .image = fixture->image, .config = fixture->config, .broker_id = broker, .topic = string_of(topic)};
    struct topic_config config;

    topic_config_effective(&sources, &config);
    return config;
}

static void single_keys_are_set_and_deleted(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.ms", SET, "1h"), ERROR_NONE);
    assert_config(fixture, CONFIG_TOPIC, "a", "retention.ms", "3600000");
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "flush.ms", SET, "5"), ERROR_NONE);
    assert_config(fixture, CONFIG_TOPIC, "a", "retention.ms", "3600000");
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.ms", DELETE, NULL), ERROR_NONE);
    assert_config(fixture, CONFIG_TOPIC, "a", "retention.ms", NULL);
    /* Deleting what is not set is no change. */
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.ms", DELETE, NULL), ERROR_NONE);
    assert_int_equal(fixture->records.count, 0);
}

static void lists_are_appended_to_and_subtracted_from(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    /* From the default, which is delete. */
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "cleanup.policy", SUBTRACT, "delete"), ERROR_NONE);
    assert_config(fixture, CONFIG_TOPIC, "a", "cleanup.policy", "");
    assert_false(effective(fixture, "a", -1).cleanup_delete);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "cleanup.policy", APPEND, "delete"), ERROR_NONE);
    assert_config(fixture, CONFIG_TOPIC, "a", "cleanup.policy", "delete");
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "cleanup.policy", APPEND, "delete"), ERROR_NONE);
    assert_config(fixture, CONFIG_TOPIC, "a", "cleanup.policy", "delete");
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "cleanup.policy", APPEND, "compact"), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.ms", APPEND, "1"), ERROR_INVALID_CONFIG);
}

static void values_that_contradict_each_other_are_refused(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "min.compaction.lag.ms", SET, "1000"), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "max.compaction.lag.ms", SET, "999"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "max.compaction.lag.ms", SET, "1000"), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "min.compaction.lag.ms", SET, "1001"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "min.compaction.lag.ms", DELETE, NULL), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "max.compaction.lag.ms", SET, "999"), ERROR_NONE);
}

static void schema_validation_is_checked_and_takes_effect(void **state)
{
    static const char key[] = "confluent.key.schema.validation";
    static const char strategy[] = "confluent.key.subject.name.strategy";
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    must_create(fixture, "_schemas", 1);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "_schemas", key, SET, "true"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", strategy, SET, "com.example.Own"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", key, SET, "TRUE"), ERROR_NONE);
    assert_int_equal(effective(fixture, "a", -1).key_subject, SUBJECT_TOPIC_NAME);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", strategy, SET,
                           "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"),
                     ERROR_NONE);
    assert_int_equal(effective(fixture, "a", -1).key_subject, SUBJECT_TOPIC_RECORD_NAME);
    assert_int_equal(effective(fixture, "a", -1).value_subject, SUBJECT_UNCHECKED);
}

static void check_never_compacted(struct fixture *fixture, const char *topic, const char *key)
{
    must_create(fixture, topic, 1);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, topic, "cleanup.policy", SET, "compact"), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, topic, key, SET, "true"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, topic, "cleanup.policy", SET, "delete"), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, topic, key, SET, "TRUE"), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, topic, "cleanup.policy", APPEND, "compact"), ERROR_INVALID_CONFIG);
    /* The file's policy shows. It does not delete, and so nothing does. */
    assert_int_equal(alter(fixture, CONFIG_TOPIC, topic, "cleanup.policy", DELETE, NULL), ERROR_NONE);
    assert_false(effective(fixture, topic, 1).cleanup_compact);
    assert_false(effective(fixture, topic, 1).cleanup_delete);
    for (const char *const *node = (const char *const[]){"", "1", NULL}; *node != NULL; node++) {
        assert_int_equal(alter(fixture, CONFIG_BROKER, *node, "log.cleanup.policy", SET, "compact,delete"), ERROR_NONE);
        assert_false(effective(fixture, topic, 1).cleanup_compact);
        assert_true(effective(fixture, topic, 1).cleanup_delete);
        assert_true(effective(fixture, "other", 1).cleanup_compact);
        assert_int_equal(alter(fixture, CONFIG_BROKER, *node, "log.cleanup.policy", DELETE, NULL), ERROR_NONE);
    }
    /* An earlier release may have stored the combination, and a restore brings it back. */
    decision_set_config(decide(fixture), CONFIG_TOPIC, string_of(topic), STRING("cleanup.policy"), STRING("compact"));
    commit(fixture);
    assert_false(effective(fixture, topic, 1).cleanup_compact);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, topic, key, SET, "false"), ERROR_NONE);
    assert_true(effective(fixture, topic, 1).cleanup_compact);
}

static void no_setting_compacts_scheduled_records_or_dead_letters(void **state)
{
    struct fixture *fixture = *state;

    fixture_configure(fixture, "log.cleanup.policy=compact", NULL);
    start_nodes(fixture, 1);
    check_never_compacted(fixture, "jobs", "delivery.headers.enable");
    check_never_compacted(fixture, "dlq.jobs", "errors.deadletterqueue.group.enable");
}

static void a_long_list_costs_little_more_than_its_text(void **state)
{
    struct fixture *fixture = *state;
    char text[256 * 60];

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    for (size_t i = 0; i < sizeof(text); i++) {
        text[i] = i % 60 == 59 ? ',' : 'x';
    }
    text[sizeof(text) - 1] = '\0';
    /* Refused in the end, but only when the new list is there. */
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "leader.replication.throttled.replicas", APPEND, text),
                     ERROR_INVALID_CONFIG);
    assert_true(fixture->arena.total < (size_t)512 * 1024);
}

static void wrong_resources_keys_and_operations_are_refused(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "b", "retention.ms", SET, "1"), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.mx", SET, "1"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.mx", DELETE, NULL), ERROR_NONE); /* it is not set */
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.ms", SET, "soon"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.ms", SET, NULL), ERROR_INVALID_REQUEST);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "", "retention.ms", SET, "1"), ERROR_INVALID_REQUEST);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.ms", 4, "1"), ERROR_INVALID_REQUEST);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "7", "log.retention.ms", SET, "1"), ERROR_INVALID_REQUEST);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "01", "log.retention.ms", SET, "1"), ERROR_INVALID_REQUEST);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "x", "log.retention.ms", SET, "1"), ERROR_INVALID_REQUEST);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "1", "node.id", SET, "1"), ERROR_INVALID_REQUEST);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "1", "what.is.this", SET, "1"), ERROR_INVALID_CONFIG);
    /* What no topic could have is no default for topics either. */
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "compression.gzip.level", SET, "0"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "compression.gzip.level", SET, "0"), ERROR_INVALID_CONFIG);
    assert_int_equal(alter(fixture, CONFIG_GROUP, "g", "x", SET, "1"), ERROR_INVALID_CONFIG);
}

static struct string deny_topics(void *request, enum acl_operation operation, enum acl_resource_type type,
                                 struct string name)
{
    (void)request;
    return operation == ACL_WRITE && type == ACL_TOPIC && string_is(name, "dlq.theirs") ? STRING("no") : STRING_NULL;
}

static void naming_a_dead_letter_topic_needs_the_right_to_write_to_it(void **state)
{
    struct fixture *fixture = *state;
    struct incremental_alter_configs_request_resources_configs config = {
        .name = STRING("errors.deadletterqueue.topic.name"), .value = STRING("dlq.theirs")};
    struct incremental_alter_configs_request_resources row = {
        .resource_type = CONFIG_GROUP, .resource_name = STRING("g"), .configs_count = 1, .configs = &config};
    const struct incremental_alter_configs_request request = {.resources_count = 1, .resources = &row};
    struct incremental_alter_configs_response response;

    start_nodes(fixture, 1);
    const struct acl_view none = acl_view_of(image_acls(fixture->image), STRING("User:a"), STRING(""), false);
    struct decision decision = *decide(fixture);

    decision.rights = &none;
    decision.deny = deny_topics;
    config_table_alter(&decision, &request, &response);
    assert_int_equal(response.responses[0].error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(fixture->records.count, 0);
    config.value = STRING("dlq.ours");
    config_table_alter(&decision, &request, &response);
    assert_int_not_equal(response.responses[0].error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
}

static void a_resource_is_changed_as_a_whole_or_not_at_all(void **state)
{
    struct fixture *fixture = *state;
    struct incremental_alter_configs_request_resources_configs configs[] = {
        {.name = STRING("flush.ms"), .value = STRING("1")}, {.name = STRING("retention.ms"), .value = STRING("no")}};
    struct incremental_alter_configs_request_resources rows[] = {
        {.resource_type = CONFIG_TOPIC, .resource_name = STRING("a"), .configs_count = 2, .configs = configs},
        {.resource_type = CONFIG_TOPIC, .resource_name = STRING("b"), .configs_count = 1, .configs = configs}};
    struct incremental_alter_configs_request request = {.resources_count = 2, .resources = rows};
    struct incremental_alter_configs_response response;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    must_create(fixture, "b", 1);
    config_table_alter(decide(fixture), &request, &response);
    assert_int_equal(response.responses[0].error_code, ERROR_INVALID_CONFIG);
    assert_int_equal(response.responses[1].error_code, ERROR_NONE);
    assert_int_equal(fixture->records.count, 1);
    configs[1] = configs[0];
    rows[1].resource_name = STRING("a");
    rows[0].configs_count = 1;
    config_table_alter(decide(fixture), &request, &response);
    assert_int_equal(response.responses[0].error_code, ERROR_INVALID_REQUEST);
    assert_int_equal(response.responses[1].error_code, ERROR_INVALID_REQUEST);
    rows[0].configs_count = 2;
    request.resources_count = 1;
    config_table_alter(decide(fixture), &request, &response);
    assert_int_equal(response.responses[0].error_code, ERROR_INVALID_REQUEST); /* a key twice */
    rows[0].configs_count = 1;
    request.validate_only = true;
    config_table_alter(decide(fixture), &request, &response);
    assert_int_equal(response.responses[0].error_code, ERROR_NONE);
    assert_int_equal(fixture->records.count, 0);
}

static void replacing_removes_what_is_not_named(void **state)
{
    struct fixture *fixture = *state;
    struct alter_configs_request_resources_configs config = {STRING("flush.ms"), STRING("7")};
    struct alter_configs_request_resources row = {
        .resource_type = CONFIG_TOPIC, .resource_name = STRING("a"), .configs_count = 1, .configs = &config};
    const struct alter_configs_request request = {.resources_count = 1, .resources = &row};
    struct alter_configs_response response;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    alter(fixture, CONFIG_TOPIC, "a", "retention.ms", SET, "5");
    config_table_replace(decide(fixture), &request, &response);
    assert_int_equal(response.responses[0].error_code, ERROR_NONE);
    commit(fixture);
    assert_config(fixture, CONFIG_TOPIC, "a", "retention.ms", NULL);
    assert_config(fixture, CONFIG_TOPIC, "a", "flush.ms", "7");
    config.value = STRING("never");
    config_table_replace(decide(fixture), &request, &response);
    assert_int_equal(response.responses[0].error_code, ERROR_INVALID_CONFIG);
    assert_int_equal(fixture->records.count, 0);
}

static void the_topic_wins_over_the_node_over_all_nodes_over_the_file(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    assert_int_equal(effective(fixture, "a", 1).retention_ms, 604800000);
    fixture_configure(fixture, "log.retention.hours=2", NULL);
    assert_int_equal(effective(fixture, "a", 1).retention_ms, 7200000);
    fixture_configure(fixture, "log.retention.hours=2", "log.retention.minutes=3");
    assert_int_equal(effective(fixture, "a", 1).retention_ms, 180000);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "log.retention.ms", SET, "1000"), ERROR_NONE);
    assert_int_equal(effective(fixture, "a", 1).retention_ms, 1000);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "1", "log.retention.ms", SET, "2000"), ERROR_NONE);
    assert_int_equal(effective(fixture, "a", 1).retention_ms, 2000);
    assert_int_equal(effective(fixture, "a", 2).retention_ms, 1000);
    assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", "retention.ms", SET, "-1"), ERROR_NONE);
    assert_int_equal(effective(fixture, "a", 1).retention_ms, -1);
    assert_int_equal(effective(fixture, "other", 2).retention_ms, 1000);
    fixture_configure(fixture, "log.retention.hours=-1", NULL);
    alter(fixture, CONFIG_BROKER, "", "log.retention.ms", DELETE, NULL);
    assert_int_equal(effective(fixture, "other", 2).retention_ms, -1);
}

static void every_key_has_its_place_in_the_plain_values(void **state)
{
    static const char *const settings[][2] = {
        {"durability", "memory"},           {"cleanup.policy", ""},
        {"compression.type", "zstd"},       {"compression.zstd.level", "7"},
        {"max.message.bytes", "2MiB"},      {"message.timestamp.type", "LogAppendTime"},
        {"preallocate", "true"},            {"segment.ms", "77"},
        {"min.cleanable.dirty.ratio", "1"}, {"unclean.leader.election.enable", "true"},
    };
    struct fixture *fixture = *state;
    struct topic_config config;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    config = effective(fixture, "a", -1);
    assert_int_equal(config.durability, TOPIC_DURABILITY_FSYNC);
    assert_true(config.cleanup_delete);
    assert_int_equal(config.compression_type, TOPIC_COMPRESSION_PRODUCER);
    assert_int_equal(config.segment_bytes, 1 << 30);
    assert_int_equal(config.flush_messages, INT64_MAX);
    assert_int_equal(config.max_message_bytes, 1048588);
    assert_int_equal(config.max_decompressed_message_bytes, 67108864);
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++) {
        assert_int_equal(alter(fixture, CONFIG_TOPIC, "a", settings[i][0], SET, settings[i][1]), ERROR_NONE);
    }
    config = effective(fixture, "a", -1);
    assert_int_equal(config.durability, TOPIC_DURABILITY_MEMORY);
    assert_false(config.cleanup_delete);
    assert_int_equal(config.compression_type, TOPIC_COMPRESSION_ZSTD);
    assert_int_equal(config.compression_zstd_level, 7);
    assert_int_equal(config.max_message_bytes, 2 << 20);
    assert_true(config.message_timestamp_append);
    assert_true(config.preallocate);
    assert_int_equal(config.segment_ms, 77);
    assert_true(config.min_cleanable_dirty_ratio > 0.99);
    assert_true(config.unclean_leader_election_enable);
}

static void the_table_of_topic_configs_is_sound(void **state)
{
    struct fixture *fixture = *state;

    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config_definition *definition = topic_config_at(i);
        struct config_problem problem = {""};
        struct string canonical;

        if (i > 0) {
            assert_true(strcmp(topic_config_at(i - 1)->definition.name, definition->definition.name) < 0);
        }
        /* Each default is a value that may be set, and is canonical. */
        assert_int_equal(topic_config_check(string_of(definition->definition.name),
                                            string_of(definition->definition.standard), &fixture->arena, &canonical,
                                            &problem),
                         STATUS_OK);
        assert_true(string_is(canonical, definition->definition.standard));
        assert_true(strlen(definition->definition.doc) > 20);
    }
    /* Kafka 4.4's 37, durability, two for scheduled delivery, three for the store and five for schemas. */
    assert_int_equal(topic_config_count(), 48);
}

/* `key` NULL: no list of keys; "": an empty one. */
static struct describe_configs_response describe(struct fixture *fixture, int8_t type, const char *name,
                                                 const char *key,
                                                 int32_t own_id)
{
    const struct config_describe_options options = {.image = fixture->image, .config = fixture->config,
                                                    .own_id = own_id};
    struct string keys[] = {string_of(key)};
    struct describe_configs_request_resources row = {.resource_type = type,
                                                     .resource_name = string_of(name),
                                                     .configuration_keys_count =
                                                         key == NULL ? -1 : key[0] != '\0' ? 1 : 0,
                                                     .configuration_keys = keys};
    const struct describe_configs_request request = {
        .resources_count = 1, .resources = &row, .include_synonyms = true, .include_documentation = true};
    struct describe_configs_response response;

    decide(fixture);
    config_describe(&options, &request, &fixture->arena, &response);
    assert_int_equal(response.results_count, 1);
    return response;
}

static void a_topics_configs_are_described_with_their_synonyms(void **state)
{
    struct fixture *fixture = *state;
    const struct describe_configs_response_results_configs *config;
    struct describe_configs_response response;

    start_nodes(fixture, 1);
    must_create(fixture, "a", 1);
    fixture_configure(fixture, "log.retention.hours=2", NULL);
    alter(fixture, CONFIG_BROKER, "", "log.retention.ms", SET, "1000");
    alter(fixture, CONFIG_TOPIC, "a", "retention.ms", SET, "500");
    response = describe(fixture, CONFIG_TOPIC, "a", "retention.ms", -1);
    assert_int_equal(response.results[0].error_code, ERROR_NONE);
    assert_int_equal(response.results[0].configs_count, 1);
    config = &response.results[0].configs[0];
    assert_true(string_is(config->value, "500"));
    assert_int_equal(config->config_source, 1);
    assert_int_equal(config->config_type, 5);
    assert_false(config->read_only);
    assert_non_null(config->documentation.data);
    assert_int_equal(config->synonyms_count, 4);
    assert_int_equal(config->synonyms[1].source, 3);
    assert_true(string_is(config->synonyms[1].name, "log.retention.ms"));
    assert_int_equal(config->synonyms[2].source, 4);
    assert_true(string_is(config->synonyms[2].value, "7200000"));
    assert_int_equal(config->synonyms[3].source, 5);
    assert_int_equal(describe(fixture, CONFIG_TOPIC, "a", NULL, -1).results[0].configs_count, topic_config_count());
    assert_int_equal(describe(fixture, CONFIG_TOPIC, "a", "", -1).results[0].configs_count, topic_config_count());
    assert_int_equal(describe(fixture, CONFIG_TOPIC, "b", NULL, -1).results[0].error_code,
                     ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(describe(fixture, CONFIG_TOPIC, "a b", NULL, -1).results[0].error_code,
                     ERROR_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(describe(fixture, CONFIG_GROUP, "b", NULL, -1).results[0].error_code, ERROR_NONE);
    assert_int_equal(describe(fixture, CONFIG_GROUP, "", NULL, -1).results[0].error_code, ERROR_INVALID_REQUEST);
}

static void assert_same_rows(const struct describe_configs_response_results *a,
                             const struct describe_configs_response_results *b)
{
    assert_int_equal(a->error_code, b->error_code);
    assert_int_equal(a->configs_count, b->configs_count);
    for (int32_t i = 0; i < a->configs_count; i++) {
        const struct describe_configs_response_results_configs *x = &a->configs[i];
        const struct describe_configs_response_results_configs *y = &b->configs[i];

        assert_true(string_equal(x->name, y->name));
        assert_true(string_equal(x->value, y->value));
        assert_int_equal(x->config_source, y->config_source);
        assert_int_equal(x->synonyms_count, y->synonyms_count);
        for (int32_t j = 0; j < x->synonyms_count; j++) {
            assert_true(string_equal(x->synonyms[j].name, y->synonyms[j].name));
            assert_true(string_equal(x->synonyms[j].value, y->synonyms[j].value));
            assert_int_equal(x->synonyms[j].source, y->synonyms[j].source);
        }
    }
}

static void a_secret_is_told_to_nobody(void **state)
{
    static const char *const settings[] = {"node.id=1", "controller.quorum.voters=1@a:1", "ssl.key.password=planted"};
    struct fixture *fixture = *state;
    const struct config_inputs inputs = {.settings = settings, .setting_count = ARRAY_COUNT(settings)};
    struct config *before = fixture->config;
    const struct describe_configs_response_results_configs *row;
    struct describe_configs_response response;
    struct config_problem problem;
    struct config *config;

    start_nodes(fixture, 1);
    assert_int_equal(config_read(controller_config_schema(), &inputs, &config, &problem), STATUS_OK);
    fixture->config = config;
    response = describe(fixture, CONFIG_BROKER, "1", "ssl.key.password", 1);
    row = &response.results[0].configs[0];
    assert_true(row->is_sensitive);
    assert_int_equal(row->config_source, TOPIC_CONFIG_FROM_FILE);
    assert_null(row->value.data);
    assert_int_equal(row->synonyms_count, 0);
    fixture->config = before;
    config_destroy(config);
}

/* Topics without configs of their own share their rows; the others must neither lend nor borrow any. */
static void topics_are_described_together_as_they_are_alone(void **state)
{
    static const char *const names[] = {"own", "plain", "missing", "also-plain", "", "also-own", "last"};
    struct fixture *fixture = *state;
    struct string key = STRING("retention.ms");
    struct describe_configs_request_resources rows[ARRAY_COUNT(names)];
    const struct describe_configs_request request = {
        .resources_count = ARRAY_COUNT(names), .resources = rows, .include_synonyms = true};
    struct config_describe_options options = {.config = fixture->config, .own_id = 1};
    struct describe_configs_response response;
    struct arena arena;

    start_nodes(fixture, 1);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const bool topic = names[i][0] != '\0';

        if (topic && strcmp(names[i], "missing") != 0) {
            must_create(fixture, names[i], 1);
        }
        rows[i] = (struct describe_configs_request_resources){.resource_type = topic ? CONFIG_TOPIC : CONFIG_BROKER,
                                                              .resource_name = string_of(names[i]),
                                                              .configuration_keys_count = i == 3 ? 1 : -1,
                                                              .configuration_keys = i == 3 ? &key : NULL};
    }
    alter(fixture, CONFIG_BROKER, "", "log.retention.ms", SET, "1000");
    alter(fixture, CONFIG_BROKER, "1", "log.retention.ms", SET, "2000");
    alter(fixture, CONFIG_TOPIC, "own", "retention.ms", SET, "500");
    alter(fixture, CONFIG_TOPIC, "also-own", "segment.ms", SET, "700");
    options.image = fixture->image;
    arena_init(&arena, SIZE_MAX / 2);
    config_describe(&options, &request, &arena, &response);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const struct describe_configs_response alone =
            describe(fixture, rows[i].resource_type, names[i], i == 3 ? "retention.ms" : NULL, 1);

        assert_same_rows(&response.results[i], &alone.results[0]);
    }
    arena_deinit(&arena);
}

static void what_is_named_a_thousand_times_is_described_once(void **state)
{
    struct describe_configs_request_resources rows[1000];
    struct describe_configs_request request = {.resources = rows, .resources_count = 1000};

    (void)state;
    for (int32_t i = 0; i < 1000; i++) {
        describe_configs_request_resources_init(&rows[i]);
        rows[i].resource_type = i % 3 == 0 ? CONFIG_BROKER : CONFIG_TOPIC;
        rows[i].resource_name = STRING("a");
    }
    config_describe_drop_repeated(&request);
    assert_int_equal(request.resources_count, 2);
    assert_int_equal(rows[0].resource_type, CONFIG_TOPIC);
    assert_int_equal(rows[1].resource_type, CONFIG_BROKER);
    request.resources_count = 0;
    config_describe_drop_repeated(&request);
    assert_int_equal(request.resources_count, 0);
}

static void a_node_describes_its_file_and_others_what_is_dynamic(void **state)
{
    struct fixture *fixture = *state;
    struct describe_configs_response response;

    start_nodes(fixture, 2);
    alter(fixture, CONFIG_BROKER, "2", "message.max.bytes", SET, "1000000");
    response = describe(fixture, CONFIG_BROKER, "2", NULL, -1);
    assert_int_equal(response.results[0].configs_count, 1);
    assert_true(string_is(response.results[0].configs[0].value, "1000000"));
    assert_int_equal(response.results[0].configs[0].config_source, 2);
    assert_int_equal(describe(fixture, CONFIG_BROKER, "", NULL, -1).results[0].configs_count, 0);
    assert_int_equal(describe(fixture, CONFIG_BROKER, "5", NULL, -1).results[0].error_code, ERROR_INVALID_REQUEST);
    response = describe(fixture, CONFIG_BROKER, "1000", "node.id", 1000);
    assert_int_equal(response.results[0].configs_count, 1);
    assert_true(response.results[0].configs[0].read_only);
    assert_int_equal(response.results[0].configs[0].config_source, 4);
    assert_true(string_is(response.results[0].configs[0].value, "1000"));
    response = describe(fixture, CONFIG_BROKER, "1000", "log.roll.ms", 1000);
    assert_int_equal(response.results[0].configs_count, 1);
    assert_null(response.results[0].configs[0].value.data); /* it is not set, and not empty either */
    assert_int_equal(describe(fixture, CONFIG_BROKER, "1000", NULL, 1000).results[0].configs_count,
                     config_count(fixture->config) + 1);
    response = describe(fixture, CONFIG_BROKER, "1000", "inter.broker.protocol.version", 1000);
    assert_int_equal(response.results[0].configs_count, 1);
    assert_true(string_is(response.results[0].configs[0].value, "4.3-IV0"));
}

/* Programs that manage clusters set them, and look whether they are there. */
static void what_only_kafka_has_is_kept_and_sensitive(void **state)
{
    struct fixture *fixture = *state;
    const struct describe_configs_response_results_configs *config;
    struct describe_configs_response response;

    start_nodes(fixture, 1);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "num.io.threads", SET, "16"), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "1", "num.io.threads", SET, "4"), ERROR_NONE);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "background.threads", SET, "3"), ERROR_NONE);
    response = describe(fixture, CONFIG_BROKER, "1", "num.io.threads", -1);
    assert_int_equal(response.results[0].configs_count, 1);
    config = &response.results[0].configs[0];
    assert_true(string_is(config->name, "num.io.threads"));
    assert_int_equal(config->config_source, TOPIC_CONFIG_FROM_BROKER);
    assert_false(config->read_only);
    config = describe(fixture, CONFIG_BROKER, "1", "background.threads", -1).results[0].configs;
    assert_int_equal(config->config_source, TOPIC_CONFIG_FROM_BROKER_DEFAULT);
    assert_int_equal(describe(fixture, CONFIG_BROKER, "", NULL, -1).results[0].configs_count, 2);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "1", "num.io.threads", DELETE, NULL), ERROR_NONE);
    config = describe(fixture, CONFIG_BROKER, "1", "num.io.threads", -1).results[0].configs;
    assert_int_equal(config->config_source, TOPIC_CONFIG_FROM_BROKER_DEFAULT);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "rsm.config.storage.key", SET, "secret"), ERROR_NONE);
    config = describe(fixture, CONFIG_BROKER, "1", "rsm.config.storage.key", -1).results[0].configs;
    assert_true(config->is_sensitive);
    assert_null(config->value.data);
    assert_int_equal(config->synonyms_count, 0);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "inter.broker.protocol.version", SET, "3.9"), ERROR_NONE);
    config = describe(fixture, CONFIG_BROKER, "1", "inter.broker.protocol.version", -1).results[0].configs;
    assert_true(string_is(config->value, "3.9"));
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "internal.helm.drained.4", SET, "pods"), ERROR_NONE);
    config = describe(fixture, CONFIG_BROKER, "1", "internal.helm.drained.4", -1).results[0].configs;
    assert_true(string_is(config->value, "pods"));
    /* With the reason, as in a file. */
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "principal.builder.class", SET, "x"), ERROR_INVALID_CONFIG);
}

static void a_policy_needs_its_feature_and_spares_copies(void **state)
{
    struct fixture *fixture = *state;
    struct create_topics_request_topics topic = {.name = STRING("t"), .num_partitions = 1, .replication_factor = 1};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1};
    struct create_topics_response response;

    start_nodes(fixture, 1);
    assert_int_equal(alter(fixture, CONFIG_BROKER, "", "topic.policy.replicas.min", SET, "3"), ERROR_NONE);
    for (int kind = 0; kind < 4; kind++) {
        struct decision decision = *decide(fixture);

        decision.mirroring = kind == 1;
        decision.undeleting = kind == 2;
        topic.name = kind == 3 ? STRING("_schemas") : topic.name;
        topic_table_create(&decision, &request, &response);
        assert_int_equal(response.topics->error_code, kind == 0 ? ERROR_POLICY_VIOLATION : ERROR_NONE);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int run_config_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(single_keys_are_set_and_deleted),
        TEST(lists_are_appended_to_and_subtracted_from),
        TEST(values_that_contradict_each_other_are_refused),
        TEST(schema_validation_is_checked_and_takes_effect),
        TEST(no_setting_compacts_scheduled_records_or_dead_letters),
        TEST(a_long_list_costs_little_more_than_its_text),
        TEST(wrong_resources_keys_and_operations_are_refused),
        TEST(a_resource_is_changed_as_a_whole_or_not_at_all),
        TEST(naming_a_dead_letter_topic_needs_the_right_to_write_to_it),
        TEST(a_policy_needs_its_feature_and_spares_copies),
        TEST(replacing_removes_what_is_not_named),
        TEST(the_topic_wins_over_the_node_over_all_nodes_over_the_file),
        TEST(every_key_has_its_place_in_the_plain_values),
        TEST(the_table_of_topic_configs_is_sound),
        TEST(a_topics_configs_are_described_with_their_synonyms),
        TEST(a_secret_is_told_to_nobody),
        TEST(topics_are_described_together_as_they_are_alone),
        TEST(what_is_named_a_thousand_times_is_described_once),
        TEST(a_node_describes_its_file_and_others_what_is_dynamic),
        TEST(what_only_kafka_has_is_kept_and_sensitive),
    };

    return cmocka_run_group_tests_name("configs", tests, NULL, NULL);
}
