/* See dev_create.h. */
#include "cli/dev/dev_create.h"

#include "cli/client/properties.h"
#include "cli/dev/dev_control.h"
#include "cli/dev/dev_files.h"
#include "cli/text/text.h"

#include <stdio.h>
#include <unistd.h>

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

/* The lines of --set or --set-controller, each "key=value". */
static bool extra_properties(const struct cli *cli, const char *option, struct buffer *out)
{
    size_t at = 0;

    for (const char *pair; (pair = arguments_next(&cli->arguments, option, &at)) != NULL;) {
        if (strchr(pair, '=') == NULL || strchr(pair, '\n') != NULL) {
            cli_error("--%s: \"%s\" is not KEY=VALUE", option, pair);
            return false;
        }
        buffer_append_format(out, "%s\n", pair);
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
