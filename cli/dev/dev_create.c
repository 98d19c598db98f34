/* See dev_create.h. */
#include "cli/dev/dev_create.h"

#include "cli/client/properties.h"
#include "cli/dev/dev_control.h"
#include "cli/dev/dev_files.h"
#include "cli/text/text.h"
#include "common/base/url.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORE_URL_KEY "remote.storage.url"
#define STORE_URL_MAX (DEV_PATH_MAX + sizeof("file:///store"))
#define STORE_S3_PREFIX "remote.storage.s3."

/* A developer's group has no further members on their way, and would wait at every run. */
static const struct dev_default prompt_groups = {DEV_NODE, "group.initial.rebalance.delay.ms", "0"};

/* Short intervals, so that records reach the store and leave the disks within seconds. */
static const struct dev_default tiered_defaults[] = {
    {DEV_NODE, "log.retention.check.interval.ms", "2000"},
    {DEV_NODE, "remote.log.manager.task.interval.ms", "2000"},
    {DEV_NODE, "remote.upload.interval.ms", "2000"},
    {DEV_NODE, "remote.local.keep.ms", "5000"},
    {DEV_NODE, "remote.delete.delay.ms", "30000"},
    {DEV_NODE, "remote.backup.interval.ms", "2000"},
    {DEV_CONTROLLER, "remote.backup.interval.ms", "2000"},
};

void dev_set_option(struct dev_cluster *cluster, const char *path)
{
    struct buffer text;

    buffer_init(&text);
    if (path != NULL) {
        buffer_append_format(&text, " --dir ");
        text_append_word(&text, string_of(path));
    }
    snprintf(cluster->option, sizeof(cluster->option), "%.*s", (int)text.size, (const char *)text.data);
    buffer_deinit(&text);
}

static uint64_t random_u64(void *context)
{
    uint64_t value = 0;

    (void)context;
    if (getentropy(&value, sizeof(value)) != 0) {
        value = dev_now_ms();
    }
    return value;
}

/* Whether a later option sets the same key. A server refuses a file that has a key twice. */
static bool is_overridden(const struct cli *cli, const char *option, const char *pair, size_t at)
{
    for (const char *later; (later = arguments_next(&cli->arguments, option, &at)) != NULL;) {
        if (strncmp(pair, later, strcspn(pair, "=") + 1) == 0) {
            return true;
        }
    }
    return false;
}

/* The lines of --set or --set-controller, each "key=value". */
static bool extra_properties(const struct cli *cli, const char *option, struct buffer *out)
{
    size_t at = 0;

    for (const char *pair; (pair = arguments_next(&cli->arguments, option, &at)) != NULL;) {
        if (strchr(pair, '=') == NULL || strchr(pair, '\n') != NULL) {
            cli_error("--%s: \"%s\" is not KEY=VALUE", option, pair);
            return false;
        }
        if (!is_overridden(cli, option, pair, at)) {
            buffer_append_format(out, "%s\n", pair);
        }
    }
    return true;
}

static void add_default(struct buffer *lines, const struct dev_default *line)
{
    const struct string given = {(const char *)lines->data, lines->size};

    if (properties_find(given, line->key).data == NULL) {
        buffer_append_format(lines, "%s=%s\n", line->key, line->value);
    }
}

/* All members must have the same store, so the controllers get the nodes' settings for it. */
static void share_store_settings(const struct cli *cli, struct buffer *controller_lines)
{
    size_t at = 0;

    for (const char *pair; (pair = arguments_next(&cli->arguments, "set", &at)) != NULL;) {
        const size_t size = strcspn(pair, "=");
        char key[128];

        (void)snprintf(key, sizeof(key), "%.*s", (int)size, pair);
        if ((strcmp(key, STORE_URL_KEY) == 0 || strncmp(key, STORE_S3_PREFIX, strlen(STORE_S3_PREFIX)) == 0) &&
            !is_overridden(cli, "set", pair, at)) {
            add_default(controller_lines, &(struct dev_default){DEV_CONTROLLER, key, pair + size + 1});
        }
    }
}

bool dev_asks_for_store(const struct cli *cli)
{
    return arguments_has(&cli->arguments, "tiered") || arguments_has(&cli->arguments, "store");
}

/* --store has a URL, or a folder that may not exist yet. False after an error line. */
static bool find_store(const struct cli *cli, const struct dev_cluster *cluster, char url[STORE_URL_MAX])
{
    const char *given = arguments_value(&cli->arguments, "store");
    char folder[PATH_MAX];

    if (given == NULL) {
        (void)snprintf(url, STORE_URL_MAX, "file://%s/store", cluster->directory);
    } else if (url_parse(given).authority.data != NULL) {
        (void)snprintf(url, STORE_URL_MAX, "%s", given);
    } else if ((mkdir(given, 0700) == 0 || errno == EEXIST) && realpath(given, folder) != NULL) {
        (void)snprintf(url, STORE_URL_MAX, "file://%s", folder);
    } else {
        cli_error("cannot use the folder %s as the store: %s", given, strerror(errno));
        return false;
    }
    return true;
}

static bool add_store(const struct cli *cli, const struct dev_cluster *cluster, struct buffer extra[2])
{
    char url[STORE_URL_MAX];

    if (!find_store(cli, cluster, url)) {
        return false;
    }
    share_store_settings(cli, &extra[DEV_CONTROLLER]);
    add_default(&extra[DEV_CONTROLLER], &(struct dev_default){DEV_CONTROLLER, STORE_URL_KEY, url});
    add_default(&extra[DEV_NODE], &(struct dev_default){DEV_NODE, STORE_URL_KEY, url});
    for (size_t i = 0; i < ARRAY_COUNT(tiered_defaults); i++) {
        add_default(&extra[tiered_defaults[i].role], &tiered_defaults[i]);
    }
    return true;
}

/* Settings are read first: a wrong one leaves nothing behind. */
bool dev_create(const struct cli *cli, struct dev_cluster *cluster, const struct dev_default *defaults, size_t count)
{
    struct buffer extra[2];
    bool ok;

    buffer_init(&extra[DEV_CONTROLLER]);
    buffer_init(&extra[DEV_NODE]);
    ok = extra_properties(cli, "set-controller", &extra[DEV_CONTROLLER]) &&
         extra_properties(cli, "set", &extra[DEV_NODE]);
    for (size_t i = 0; i < count && ok; i++) {
        add_default(&extra[defaults[i].role], &defaults[i]);
    }
    add_default(&extra[DEV_NODE], &prompt_groups);
    cluster->secure = arguments_has(&cli->arguments, "secure");
    cluster->tiered = dev_asks_for_store(cli);
    ok = ok && (!cluster->tiered || add_store(cli, cluster, extra));
    if (ok) {
        uuid_format(uuid_random(random_u64, NULL), cluster->cluster_id);
        uuid_format(uuid_random(random_u64, NULL), cluster->member_password);
        uuid_format(uuid_random(random_u64, NULL), cluster->client_password);

        const struct string lines[2] = {{(const char *)extra[0].data, extra[0].size},
                                        {(const char *)extra[1].data, extra[1].size}};

        ok = dev_files_make(cluster, lines);
    }
    buffer_deinit(&extra[DEV_CONTROLLER]);
    buffer_deinit(&extra[DEV_NODE]);
    return ok;
}
