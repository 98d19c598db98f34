/* See denial.h. */
#include "cli/text/denial.h"

#include "cli/text/acl_text.h"
#include "cli/text/text.h"
#include "common/wire/error.h"

#define NO_ARGUMENT (-1)
#define TOPIC ERROR_TOPIC_AUTHORIZATION_FAILED, ACL_TOPIC
#define GROUP ERROR_GROUP_AUTHORIZATION_FAILED, ACL_GROUP
#define CLUSTER ERROR_CLUSTER_AUTHORIZATION_FAILED, ACL_CLUSTER
#define TRANSACTIONAL_ID ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, ACL_TRANSACTIONAL_ID

/* The first row that matches the command and the error code applies. */
static const struct need {
    const char *operations;
    const char *command; /* NULL: any */
    int16_t code;
    int8_t type;
    int8_t argument; /* that names the resource, if the caller does not */
} needs[] = {
    {"Write", "produce", TOPIC, 0},
    /* InitProducerId is refused in the cluster's name, but Write on any topic allows it. */
    {"Write", "produce", ERROR_CLUSTER_AUTHORIZATION_FAILED, ACL_TOPIC, 0},
    {"Read", "consume", TOPIC, 0},
    {"Read", "consume", GROUP, NO_ARGUMENT},
    {"Create", "topic create", TOPIC, NO_ARGUMENT},
    {"Create", "topic create", CLUSTER, NO_ARGUMENT},
    {"Delete", "topic delete", TOPIC, NO_ARGUMENT},
    {"Create,Delete", "topic undelete", TOPIC, 0},
    {"Read", "topic restore", TOPIC, 0},
    {"Read,DescribeConfigs,Create,Write", "topic copy", TOPIC, NO_ARGUMENT},
    {"Delete", "topic trim", TOPIC, 0},
    {"Alter", "topic grow", TOPIC, 0},
    {"AlterConfigs", "topic set", TOPIC, 0},
    {"DescribeConfigs", "config get", TOPIC, 1},
    {"DescribeConfigs", "config get", GROUP, 1},
    {"DescribeConfigs", "config get", CLUSTER, NO_ARGUMENT},
    {"AlterConfigs", "config set", TOPIC, 1},
    {"AlterConfigs", "config set", GROUP, 1},
    {"AlterConfigs", "config set", CLUSTER, NO_ARGUMENT},
    {"AlterConfigs", "config unset", TOPIC, 1},
    {"AlterConfigs", "config unset", GROUP, 1},
    {"AlterConfigs", "config unset", CLUSTER, NO_ARGUMENT},
    {"Read", "group seek", GROUP, 0},
    {"Read", "group seek", TOPIC, 1},
    {"Delete", "group delete", GROUP, NO_ARGUMENT},
    {"Create,Read,Write", "queue create", TOPIC, 0},
    {"AlterConfigs,Read", "queue create", GROUP, 0},
    {"Describe,DescribeConfigs", "queue ls", GROUP, NO_ARGUMENT},
    {"Describe,DescribeConfigs", "queue describe", GROUP, 0},
    {"Describe,DescribeConfigs", "queue redrive", GROUP, 0},
    {"Read,Write,Delete", "queue redrive", TOPIC, 0},
    {"Write", "queue redrive", ERROR_CLUSTER_AUTHORIZATION_FAILED, ACL_TOPIC, 0},
    {"Read", "queue seek", GROUP, 0},
    {"Read", "queue seek", TOPIC, 0},
    {"Delete,AlterConfigs", "queue delete", GROUP, 0},
    {"Delete", "queue delete", TOPIC, 0},
    {"Alter", "mirror check", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror add", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror set", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror rm", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror pause", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror resume", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror accept", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror promote", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror failover", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror reverse", CLUSTER, NO_ARGUMENT},
    {"Alter", "mirror offsets", CLUSTER, NO_ARGUMENT},
    {"Read", "txn ls", TOPIC, NO_ARGUMENT},
    {"Read", "txn abort", TOPIC, NO_ARGUMENT},
    {"Write", "txn abort", TRANSACTIONAL_ID, NO_ARGUMENT},
    {"Alter", "txn abort", CLUSTER, NO_ARGUMENT},
    {"Alter,AlterConfigs", "node drain", CLUSTER, NO_ARGUMENT},
    {"AlterConfigs", "node undrain", CLUSTER, NO_ARGUMENT},
    {"Alter", "node remove", CLUSTER, NO_ARGUMENT},
    {"Alter", "leader prefer", CLUSTER, NO_ARGUMENT},
    {"Alter", "move apply", CLUSTER, NO_ARGUMENT},
    {"Alter", "move cancel", CLUSTER, NO_ARGUMENT},
    {"Alter", "user create", CLUSTER, NO_ARGUMENT},
    {"Alter", "user delete", CLUSTER, NO_ARGUMENT},
    {"Alter", "store claim", CLUSTER, NO_ARGUMENT},
    {"Alter", "store repair", CLUSTER, NO_ARGUMENT},
    {"Alter", "upgrade", CLUSTER, NO_ARGUMENT},
    {"Alter", "acl add", CLUSTER, NO_ARGUMENT},
    {"Alter", "acl rm", CLUSTER, NO_ARGUMENT},
    {"Describe,DescribeConfigs", "acl test", CLUSTER, NO_ARGUMENT},
    {"DescribeConfigs", "quota ls", CLUSTER, NO_ARGUMENT},
    {"AlterConfigs", "quota set", CLUSTER, NO_ARGUMENT},
    {"AlterConfigs", "quota rm", CLUSTER, NO_ARGUMENT},
    {"Describe", NULL, TOPIC, NO_ARGUMENT},
    {"Describe", NULL, GROUP, NO_ARGUMENT},
    {"Describe", NULL, CLUSTER, NO_ARGUMENT},
    {"Describe", NULL, TRANSACTIONAL_ID, NO_ARGUMENT},
};

static const struct need *need_find(const char *command, int16_t code)
{
    for (size_t i = 0; i < ARRAY_COUNT(needs); i++) {
        if (needs[i].code == code && (needs[i].command == NULL || strcmp(needs[i].command, command) == 0)) {
            return &needs[i];
        }
    }
    return NULL;
}

/* The dead-letter topic that `config set` names, or NULL. A denial of a topic then refers to that one. */
static const char *dead_letter_topic(const struct arguments *arguments)
{
    static const char key[] = "errors.deadletterqueue.topic.name=";

    for (int i = 0; strcmp(arguments->command->name, "config set") == 0 && i < arguments->value_count; i++) {
        if (strncmp(arguments->values[i], key, sizeof(key) - 1) == 0) {
            return arguments->values[i] + sizeof(key) - 1;
        }
    }
    return NULL;
}

bool denial_advice(const struct arguments *arguments, int16_t code, struct string user, struct named_resource resource,
                   struct buffer *out)
{
    static const struct need write_target = {"Write", NULL, TOPIC, NO_ARGUMENT};
    const char *target = code == ERROR_TOPIC_AUTHORIZATION_FAILED ? dead_letter_topic(arguments) : NULL;
    const struct need *need = target != NULL ? &write_target : need_find(arguments->command->name, code);
    struct buffer text;

    if (need == NULL) {
        return false;
    }
    struct acl acl = {.resource_type = need->type, .pattern_type = ACL_LITERAL, .name = STRING("NAME")};

    if (target != NULL) {
        acl.name = string_of(target);
    } else if ((int8_t)resource.type == need->type) {
        acl.name = resource.name;
    } else if (need->argument != NO_ARGUMENT && need->argument < arguments->value_count) {
        acl.name = string_of(arguments->values[need->argument]);
    }
    buffer_init(&text);
    acl_append_resource(&text, &acl);
    const struct string written = {(const char *)text.data, text.size};

    buffer_append_format(out, "this needs %s on %.*s; an administrator can grant it: millrace acl add ",
                         need->operations, STRING_ARGS(written));
    text_append_word(out, user.size > 0 ? user : STRING("USER"));
    buffer_append_format(out, " %s ", need->operations);
    text_append_word(out, written);
    buffer_deinit(&text);
    return true;
}
