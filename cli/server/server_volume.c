/* See server_volume.h. */
#include "cli/server/server_volume.h"

#include "cli/client/address.h"

#define MOUNTS "/proc/self/mounts"
#define BITNAMI_DATA "/bitnami/kafka/data"
/* An engine mounts an anonymous volume at the image's CONTAINER_DATA even inside a volume at this path. */
#define CONTAINER_DATA_PARENT "/var/lib/kafka"
#define BITNAMI_CLUSTER_ID "KAFKA_KRAFT_CLUSTER_ID"

/* The mount points at which compose files keep the data of Bitnami's, Apache's and Confluent's images. */
static const struct foreign_volume {
    const char *mount_point;
    const char *directory;
} foreign_volumes[] = {
    {BITNAMI_DATA, BITNAMI_DATA},
    {"/bitnami/kafka", BITNAMI_DATA},
    {"/bitnami", BITNAMI_DATA},
    {"/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"},
    {"/tmp/kafka-logs", "/tmp/kafka-logs"},
    {CONTAINER_DATA_PARENT, CONTAINER_DATA_PARENT "/millrace"},
};

struct container {
    struct server_settings *settings;
    const struct server_environment *environment;
    struct string mounts; /* null: unknown */
};

/* Null if the file cannot be read or is empty. */
static struct string read_text(const struct container *container, const char *path)
{
    struct string text = STRING_NULL;
    struct buffer file;

    buffer_init(&file);
    if (container->environment->read_file(path, &file) == 0 && file.size > 0) {
        text = arena_copy_string(container->settings->arena, (struct string){(const char *)file.data, file.size});
    }
    buffer_deinit(&file);
    return text;
}

static bool is_mount_point(const struct container *container, struct string path)
{
    const struct string field = arena_format(container->settings->arena, " %.*s ", STRING_ARGS(path));

    return container->mounts.data != NULL && strstr(container->mounts.data, field.data) != NULL;
}

/* Whether the absolute `path` lies on a file system other than the container's root. */
static bool is_on_volume(const struct container *container, struct string path)
{
    for (size_t size = path.size; size > 1; size--) {
        if ((size == path.size || path.data[size] == '/') &&
            is_mount_point(container, (struct string){path.data, size})) {
            return true;
        }
    }
    return false;
}

/* The cluster id with which a node or controller has formatted the log directory; null if none has. */
static struct string stored_cluster_id(const struct container *container, struct string directory)
{
    static const char *const files[] = {"meta.properties", "controller/meta.properties"};

    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        const struct string text = read_text(
            container, arena_format(container->settings->arena, "%.*s/%s", STRING_ARGS(directory), files[i]).data);

        if (text.data != NULL) {
            return properties_find(text, "cluster.id");
        }
    }
    return STRING_NULL;
}

static bool has_bitnami_variables(const struct container *container)
{
    for (char *const *variable = container->environment->variables; *variable != NULL; variable++) {
        if (strncmp(*variable, "KAFKA_CFG_", strlen("KAFKA_CFG_")) == 0) {
            return true;
        }
    }
    return false;
}

static const char *choose_directory(const struct container *container)
{
    struct server_settings *settings = container->settings;

    for (size_t i = 0; i < ARRAY_COUNT(foreign_volumes); i++) {
        const struct foreign_volume *volume = &foreign_volumes[i];

        if (!is_mount_point(container, string_of(volume->mount_point))) {
            continue;
        }
        if (stored_cluster_id(container, STRING(CONTAINER_DATA)).data != NULL) {
            /* note_unprotected tells whether the data is on a volume at the parent. */
            if (strcmp(volume->mount_point, CONTAINER_DATA_PARENT) != 0) {
                server_settings_note(settings, arena_format(settings->arena, "the volume at %s is not used, because "
                                                            CONTAINER_DATA " already holds data", volume->mount_point));
            }
            return CONTAINER_DATA;
        }
        server_settings_note(settings, arena_format(settings->arena, "the data is in %s, on the volume at %s",
                                                    volume->directory, volume->mount_point));
        server_settings_set(settings, STRING("log.dir"), string_of(volume->directory));
        return volume->directory;
    }
    if (has_bitnami_variables(container)) {
        server_settings_note(settings, STRING("the variables are Bitnami's, but no volume is mounted at "
                                              "/bitnami/kafka: the data is in " CONTAINER_DATA));
    }
    return CONTAINER_DATA;
}

/* Removes the first item from a list that is separated by commas, and returns it without spaces at its ends. */
static struct string take_item(const char **list)
{
    const char *begin = *list + strspn(*list, " ");
    struct string item = {begin, strcspn(begin, ",")};

    *list = begin + item.size + (begin[item.size] == ',');
    while (item.size > 0 && item.data[item.size - 1] == ' ') {
        item.size--;
    }
    return item;
}

static void note_unprotected(const struct container *container, const char *directories)
{
    struct server_settings *settings = container->settings;

    while (container->mounts.data != NULL && directories != NULL && directories[0] != '\0') {
        const struct string directory = take_item(&directories);

        if (directory.size > 0 && directory.data[0] == '/' && !is_on_volume(container, directory)) {
            server_settings_note(settings, arena_format(settings->arena, "%.*s is not on a volume: its data is lost "
                                                        "when the container is removed", STRING_ARGS(directory)));
        }
        if (string_is(directory, CONTAINER_DATA) && is_mount_point(container, directory) &&
            is_mount_point(container, STRING(CONTAINER_DATA_PARENT))) {
            server_settings_note(settings, STRING("the data is not on the volume at /var/lib/kafka, but on the one "
                                                  "at " CONTAINER_DATA ": mount your volume there"));
        }
    }
}

/* A directory that was formatted without regard to the variable must still open. */
static void take_bitnami_cluster_id(const struct container *container, struct string directory)
{
    struct server_settings *settings = container->settings;
    const char *given = server_variable_get(container->environment, BITNAMI_CLUSTER_ID);
    char wanted[UUID_TEXT_SIZE + 1];

    if (given == NULL || server_settings_has(settings, "cluster.id")) {
        return;
    }
    const struct string stored = stored_cluster_id(container, directory);
    const bool differs = stored.size > 0 && !string_is(stored, server_cluster_id_of(given, wanted));

    if (differs) {
        server_settings_note(settings, arena_format(settings->arena, "ignored " BITNAMI_CLUSTER_ID ": the data belongs "
                                                    "to cluster %.*s", STRING_ARGS(stored)));
    }
    server_settings_set(settings, STRING("cluster.id"), differs ? stored : string_of(given));
}

void server_volume_choose(struct server_settings *settings, const struct server_environment *environment)
{
    struct container container = {.settings = settings, .environment = environment};
    const char *key = server_settings_has(settings, "log.dirs") ? "log.dirs" : "log.dir";

    container.mounts = read_text(&container, MOUNTS);
    const char *directories =
        server_settings_has(settings, key) ? server_settings_get(settings, key) : choose_directory(&container);

    note_unprotected(&container, directories);
    note_unprotected(&container, server_settings_get(settings, "metadata.log.dir"));
    take_bitnami_cluster_id(&container, take_item(&directories));
}
