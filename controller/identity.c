/* meta.properties of a controller. */
#include "controller/identity.h"

#include "common/base/buffer.h"
#include "common/base/memory.h"
#include "common/config/properties.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "controller/quorum/quorum.h"

#include <stdio.h>

#define IDENTITY_FILE_MAX ((size_t)64 * 1024)

static struct string value_of(const struct properties *properties, const char *key)
{
    for (size_t i = 0; i < properties->count; i++) {
        if (string_is(properties->items[i].key, key)) {
            return properties->items[i].value;
        }
    }
    return STRING_NULL;
}

static enum status compare(const struct properties *properties, const char *path, struct identity *identity,
                           struct config_problem *problem)
{
    struct uuid *cluster_id = &identity->cluster_id;
    const struct string version = value_of(properties, "version");
    const struct string node = value_of(properties, "node.id");
    const struct string cluster = value_of(properties, "cluster.id");
    char id_text[16];
    char uuid_text[UUID_TEXT_SIZE + 1];
    struct uuid found;

    if (!string_is(version, "1") || node.data == NULL || uuid_parse(cluster, &found) != STATUS_OK) {
        config_problem_set(problem,
                           "%s is not a valid meta.properties of version 1: it must contain version, node.id and "
                           "cluster.id; restore it, or use an empty directory",
                           path);
        return STATUS_INVALID;
    }
    snprintf(id_text, sizeof(id_text), "%d", (int)identity->node_id);
    if (!string_is(node, id_text)) {
        config_problem_set(problem,
                           "%s shows that the directory belongs to node.id %.*s, but this is node.id %s: correct "
                           "node.id or metadata.log.dir",
                           path, STRING_ARGS(node), id_text);
        return STATUS_INVALID;
    }
    if (!uuid_is_zero(*cluster_id) && !uuid_equal(*cluster_id, found)) {
        config_problem_set(problem,
                           "%s shows that the directory belongs to cluster %.*s, but cluster.id is %s: correct "
                           "cluster.id or metadata.log.dir",
                           path, STRING_ARGS(cluster), uuid_format(*cluster_id, uuid_text));
        return STATUS_INVALID;
    }
    *cluster_id = found;
    if (uuid_parse(value_of(properties, "directory.id"), &identity->directory_id) != STATUS_OK) {
        identity->directory_id = UUID_ZERO;
    }
    return STATUS_OK;
}

static uint64_t next_random(void *env)
{
    return env_random(env);
}

static enum status write_file(struct identity *identity, struct config_problem *problem)
{
    struct env *env = identity->env;
    const char *path = identity->path;
    char cluster_text[UUID_TEXT_SIZE + 1];
    char directory_text[UUID_TEXT_SIZE + 1];
    struct buffer text;
    enum status status;

    identity->directory_id = uuid_random(next_random, env);
    identity->is_new = true;
    buffer_init(&text);
    buffer_append_format(&text, "version=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n",
                         uuid_format(identity->cluster_id, cluster_text), (int)identity->node_id,
                         uuid_format(identity->directory_id, directory_text));
    status = disk_replace_file(env->disk, path, buffer_bytes(&text));
    buffer_deinit(&text);
    if (status != STATUS_OK) {
        config_problem_set(problem, "cannot write %s: %s", path, status_text(status));
    }
    return status;
}

static enum status read_file(const char *path, const uint8_t *data, size_t size, struct identity *identity,
                             struct config_problem *problem)
{
    struct properties properties;
    struct config_problem why;
    struct arena arena;
    enum status status;

    arena_init(&arena, SIZE_MAX / 2);
    status = properties_parse(bytes_of(data, size), &arena, &properties, &why);
    if (status != STATUS_OK) {
        config_problem_set(problem, "%s: %s", path, why.text);
    } else {
        status = compare(&properties, path, identity, problem);
    }
    arena_deinit(&arena);
    return status;
}

/* The log repeats both ids under a checksum. If they fit the configuration, the directory is this controller's,
 * whatever meta.properties says. */
static bool take_from_log(const char *directory, struct identity *identity)
{
    char path[DISK_PATH_MAX];
    struct uuid found;

    snprintf(path, sizeof(path), "%s/quorum", directory);
    if (!quorum_stored_cluster(identity->env, path, identity->node_id, &found) ||
        (!uuid_is_zero(identity->cluster_id) && !uuid_equal(identity->cluster_id, found))) {
        return false;
    }
    identity->cluster_id = found;
    return true;
}

enum status identity_settle(struct env *env, const char *directory, bool sole_voter, struct identity *identity,
                            struct config_problem *problem)
{
    const char *path = identity->path;
    uint8_t *data;
    size_t size;
    enum status status;

    identity->env = env;
    identity->is_new = false;
    snprintf(identity->path, sizeof(identity->path), "%s/meta.properties", directory);
    const bool proven = take_from_log(directory, identity);

    status = disk_read_file(env->disk, path, IDENTITY_FILE_MAX, &data, &size);
    if (status == STATUS_OK) {
        status = read_file(path, data, size, identity, problem);
        memory_free(data);
    } else if (status != STATUS_NOT_FOUND) {
        config_problem_set(problem, "cannot read %s: %s", path, status_text(status));
    }
    if (status != STATUS_OK && proven) {
        trace_warn("controller_identity_rewritten", T_TEXT("file", path), T_STATUS("why", status));
        return write_file(identity, problem);
    }
    if (status != STATUS_NOT_FOUND) {
        return status == STATUS_OK && uuid_is_zero(identity->directory_id) ? write_file(identity, problem) : status;
    }
    if (uuid_is_zero(identity->cluster_id)) {
        const struct uuid made_up = uuid_random(next_random, env);
        char text[UUID_TEXT_SIZE + 1];

        if (!sole_voter) {
            config_problem_set(problem,
                               "cluster.id is required at the first start of a quorum of several controllers: set the "
                               "same value on all controllers and storage nodes, for example cluster.id=%s",
                               uuid_format(made_up, text));
            return STATUS_INVALID;
        }
        identity->cluster_id = made_up;
    }
    status = write_file(identity, problem);
    if (status == STATUS_OK) {
        trace_info("directory_formatted", T_TEXT("file", path), T_UUID("cluster", identity->cluster_id),
                   T_INT("node", identity->node_id));
    }
    return status;
}

enum status identity_renew(void *context, struct uuid *directory_id)
{
    struct identity *identity = context;
    struct config_problem problem; /* the quorum reports the failure */
    const enum status status = identity->is_new ? STATUS_OK : write_file(identity, &problem);

    *directory_id = identity->directory_id;
    return status;
}
