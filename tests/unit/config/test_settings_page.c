/* docs/settings.md is generated from the tables of keys: this test generates the page and compares the file with it.
 *
 *     test_settings_page --write     writes the file instead */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/buffer.h"
#include "common/config/cluster/group_config.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define PAGE MILLRACE_SOURCE "/docs/settings.md"

static void add(struct buffer *page, const char *text)
{
    buffer_append(page, text, strlen(text));
}

/* A number as people would write it into a file, if that is shorter; else as it is. */
static void add_number(struct buffer *page, enum config_unit unit, int64_t number)
{
    static const struct {
        enum config_unit unit;
        int64_t factor;
        const char *suffix;
    } units[] = {
        {CONFIG_UNIT_BYTES, INT64_C(1) << 30, "GiB"}, {CONFIG_UNIT_BYTES, INT64_C(1) << 20, "MiB"},
        {CONFIG_UNIT_BYTES, INT64_C(1) << 10, "KiB"}, {CONFIG_UNIT_MS, 86400000, "d"},
        {CONFIG_UNIT_MS, 3600000, "h"},               {CONFIG_UNIT_MS, 60000, "m"},
        {CONFIG_UNIT_MS, 1000, "s"},                  {CONFIG_UNIT_HOURS, 24, "d"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(units); i++) {
        if (units[i].unit == unit && number > 0 && number % units[i].factor == 0) {
            buffer_append_format(page, "%" PRId64 "%s", number / units[i].factor, units[i].suffix);
            return;
        }
    }
    buffer_append_format(page, "%" PRId64, number);
}

static void add_default(struct buffer *page, const struct config_definition *row)
{
    if (row->standard == NULL) {
        add(page, (row->flags & CONFIG_FLAG_REQUIRED) != 0 ? "(required)" : "(none)");
    } else if (row->standard[0] == '\0') {
        add(page, "(empty)");
    } else if (strcmp(row->standard, "9223372036854775807") == 0 || strcmp(row->standard, "2147483647") == 0 ||
               strcmp(row->standard, "1.7976931348623157E308") == 0) {
        add(page, "(no limit)");
    } else {
        add(page, "`");
        if (row->unit != CONFIG_UNIT_NONE) {
            add_number(page, row->unit, strtoll(row->standard, NULL, 10));
        } else {
            add(page, row->standard);
        }
        add(page, "`");
    }
}

/* What may be written: words, a range or a type. A bound that is the type's own, or 0, is none. */
static void add_values(struct buffer *page, const struct config_definition *row)
{
    static const char *const units[] = {
        [CONFIG_UNIT_NONE] = "number", [CONFIG_UNIT_BYTES] = "bytes",     [CONFIG_UNIT_US] = "microseconds",
        [CONFIG_UNIT_MS] = "ms",       [CONFIG_UNIT_MINUTES] = "minutes", [CONFIG_UNIT_HOURS] = "hours",
    };

    if (row->words != NULL) {
        for (size_t i = 0; row->words[i] != NULL; i++) {
            buffer_append_format(page, row->words[i][0] != '\0' ? "%s`%s`" : "%s(empty)%s", i == 0 ? "" : ", ",
                                 row->words[i]);
        }
        return;
    }
    switch (row->type) {
    case CONFIG_TYPE_BOOLEAN:
        add(page, "`true`, `false`");
        return;
    case CONFIG_TYPE_STRING:
    case CONFIG_TYPE_PASSWORD:
        add(page, "text");
        return;
    case CONFIG_TYPE_LIST:
        add(page, "list");
        return;
    case CONFIG_TYPE_INT16:
    case CONFIG_TYPE_INT32:
    case CONFIG_TYPE_INT64:
    case CONFIG_TYPE_DOUBLE:
        break;
    }
    buffer_append_format(page, "%s", units[row->unit]);
    if (row->min != 0) {
        add(page, ", from ");
        add_number(page, row->unit, row->min);
    }
    if (row->max < INT32_MAX) {
        add(page, " to ");
        add_number(page, row->unit, row->max);
    }
}

static void add_row(struct buffer *page, const struct config_definition *row, const char *mark)
{
    buffer_append_format(page, "| `%s`%s | ", row->name, (row->flags & CONFIG_FLAG_OWN) != 0 ? " ◆" : "");
    add_default(page, row);
    add(page, " | ");
    add_values(page, row);
    buffer_append_format(page, " | %s%s%s |\n", mark, row->doc,
                         (row->flags & CONFIG_FLAG_LISTENER) != 0 ? " ◇" : "");
}

#define HEAD "\n| Key | Default | Values | Description |\n|---|---|---|---|\n"

static bool has_table(const struct config_schema *schema, const struct config_table *table)
{
    for (size_t i = 0; i < CONFIG_TABLES_MAX && schema->tables[i] != NULL; i++) {
        if (schema->tables[i] == table) {
            return true;
        }
    }
    return false;
}

/* The tables of `schema` that `other` has too, or those that it lacks. */
static void add_tables(struct buffer *page, const char *title, const struct config_schema *schema,
                       const struct config_schema *other, bool shared)
{
    buffer_append_format(page, "\n## %s\n" HEAD, title);
    for (size_t i = 0; i < CONFIG_TABLES_MAX && schema->tables[i] != NULL; i++) {
        const struct config_table *table = schema->tables[i];

        for (size_t k = 0; k < table->count && has_table(other, table) == shared; k++) {
            const struct config_definition *row = &table->rows[k];

            add_row(page, row, (row->flags & CONFIG_FLAG_DYNAMIC) != 0 ? "⟳ " : "");
        }
    }
}

static void add_topics(struct buffer *page)
{
    add(page, "\n## Topics\n\nSet a topic config with `millrace topic set TOPIC KEY=VALUE`. A config that is not set "
              "on the topic takes the value of the corresponding server key.\n" HEAD);
    for (size_t i = 0; i < topic_config_count(); i++) {
        add_row(page, &topic_config_at(i)->definition, "");
    }
}

static void add_groups(struct buffer *page)
{
    add(page, "\n## Groups\n\nSet a config of one consumer or streams group with `millrace config set group GROUP "
              "KEY=VALUE`. If `KEY` is not set on the group, the storage node's `group.KEY` applies. A node rejects a "
              "value outside its own limits, such as `group.consumer.min.session.timeout.ms` and "
              "`group.consumer.max.session.timeout.ms`.\n" HEAD);
    for (size_t i = 0; i < group_config_count(); i++) {
        add_row(page, &group_config_at(i)->definition, "");
    }
}

/* The patterns are only a fallback for keys that no table defines, so a defined key is not listed here. */
static void add_foreign(struct buffer *page, const struct config_foreign_key *keys, const struct config_pair *harmless)
{
    add(page, "\n## Kafka keys that are rejected\n\nA server does not start with one of these keys. A pattern does not "
              "cover the keys in the tables above, which work, or those in the next section.\n\n"
              "| Key | Reason |\n|---|---|\n");
    for (size_t i = 0; keys[i].pattern != NULL; i++) {
        if (keys[i].why != NULL) {
            buffer_append_format(page, "| `%s` | %s |\n", keys[i].pattern, keys[i].why);
        }
    }
    add(page, "\nSuch a key is accepted with a warning if its value is empty or is one of the following:\n\n");
    for (; harmless->key != NULL; harmless++) {
        buffer_append_format(page, "- `%s=%s`\n", harmless->key, harmless->value);
    }
    add(page, "\n## Kafka keys that have no effect\n\nThese keys tune mechanisms that Millrace does not have, and are "
              "accepted with a warning. If set dynamically, they are stored and described. A pattern does not cover "
              "the keys in the tables above: `replica.lag.time.max.ms`, for example, works.\n\n");
    for (size_t i = 0; keys[i].pattern != NULL; i++) {
        if (keys[i].why == NULL && node_config_definition(string_of(keys[i].pattern)) == NULL) {
            buffer_append_format(page, "- `%s`\n", keys[i].pattern);
        }
    }
}

static void make_page(struct buffer *page)
{
    const struct config_schema *node = node_config_schema();
    const struct config_schema *controller = controller_config_schema();

    add(page,
        "# Settings\n\n"
        "This page lists every configuration key of servers, topics and groups. It is generated from the tables that\n"
        "the programs use (`test_settings_page --write`). For the precedence of files, environment variables and\n"
        "flags, see [Configuration](configuration.md). Defaults are Kafka's, apart from\n"
        "[these differences](kafka-users.md#defaults-that-differ-from-kafkas).\n\n"
        "- ◆ marks a key that is specific to Millrace; all others are Kafka's.\n"
        "- ⟳ marks a dynamic key: `millrace config set` or any Kafka admin client can change it at run time.\n"
        "- ◇ marks a key that can be set per listener, as `listener.name.NAME.KEY` with the name in lower case.\n"
        "- Sizes and durations accept units, such as `64MiB` and `7d`.\n");
    add_tables(page, "Storage nodes and controllers", node, controller, true);
    add_tables(page, "Storage nodes", node, controller, false);
    add_tables(page, "Controllers", controller, node, false);
    add_topics(page);
    add_groups(page);
    add_foreign(page, node->foreign, node->harmless);
}

static void the_page_says_what_the_tables_say(void **state)
{
    FILE *file = fopen(PAGE, "re");
    struct buffer page;

    (void)state;
    buffer_init(&page);
    make_page(&page);
    char *found = calloc(1, page.size + 2);

    assert_non_null(file);
    const size_t size = fread(found, 1, page.size + 1, file);

    (void)fclose(file);
    if (size != page.size || memcmp(found, page.data, size) != 0) {
        fail_msg("docs/settings.md is out of date: run test_settings_page --write");
    }
    free(found);
    buffer_deinit(&page);
}

static int write_page(void)
{
    FILE *file = fopen(PAGE, "we");
    struct buffer page;

    if (file == NULL) {
        perror(PAGE);
        return 1;
    }
    buffer_init(&page);
    make_page(&page);
    const size_t written = fwrite(page.data, 1, page.size, file);
    const bool whole = written == page.size;

    buffer_deinit(&page);
    return fclose(file) == 0 && whole ? 0 : 1;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_page_says_what_the_tables_say)};

    if (argc == 2 && strcmp(argv[1], "--write") == 0) {
        return write_page();
    }
    return cmocka_run_group_tests_name("settings_page", tests, NULL, NULL);
}
