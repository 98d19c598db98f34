/* The environment of `millrace server`: it is divided between the roles or refused with a reason, and a role's settings
 * are read back from their file as they were. Byte 0 chooses the container's defaults; variables follow, each ended by
 * a zero byte. The input is also taken as a JAAS file. */
#include "cli/server/server_check.h"
#include "cli/server/server_jaas.h"
#include "cli/server/server_volume.h"
#include "common/config/placeholders.h"
#include "common/config/properties.h"
#include "common/sasl/jaas.h"
#include "common/sasl/jaas_file.h"
#include "tests/fuzz/fuzz.h"

#define VARIABLES_MAX 64

/* A file holds its own path, so the fuzzer chooses its contents. */
static int read_file(const char *path, struct buffer *text)
{
    buffer_append(text, path, strlen(path));
    return 0;
}

static const char *read_source(struct disk *disk UNUSED, const char *path, struct buffer *text)
{
    (void)read_file(path, text);
    return NULL;
}

static void check_jaas_file(struct string text, struct arena *arena)
{
    struct jaas_problem problem;
    struct jaas_file file;
    struct jaas jaas;
    const bool valid = jaas_file_read(text, arena, &file) == STATUS_OK;

    ASSERT(valid || (file.why != NULL && file.line > 0));
    for (size_t i = 0; valid && i < file.count; i++) {
        ASSERT(jaas_read_for(file.sections[i].text, SASL_PLAIN, arena, &jaas, &problem) == STATUS_OK ||
               problem.why != NULL);
    }
}

static void check_file(const struct server_settings *settings)
{
    struct config_problem problem;
    struct properties properties;
    struct buffer text;

    buffer_init(&text);
    server_settings_write(settings, &text);
    /* The program refuses what is not UTF-8. */
    if (properties_parse(buffer_bytes(&text), settings->arena, &properties, &problem) == STATUS_OK) {
        ASSERT(properties.count == settings->count);
        for (size_t i = 0; i < properties.count; i++) {
            struct config_setting read = property_setting(&properties.items[i], "", settings->arena);

            placeholders_fill(&read, 1, &(struct placeholder_sources){}, settings->arena);
            ASSERT(read.problem == NULL && strcmp(read.name, settings->items[i].name) == 0);
            ASSERT(strcmp(read.value, settings->items[i].value) == 0);
        }
    }
    buffer_deinit(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    const bool container = (fuzz_byte(&input) & 1) != 0;
    char *variables[VARIABLES_MAX + 1] = {NULL};
    const struct server_environment environment = {variables, read_file};
    const struct placeholder_sources sources = {.environment = variables, .read_file = read_source};
    struct arena arena;
    struct server_settings all = {.arena = &arena};
    struct server_roles roles;
    struct buffer unknown;

    arena_init(&arena, SIZE_MAX / 2);
    check_jaas_file((struct string){(const char *)input.data, input.size}, &arena);
    buffer_init(&unknown);
    char *text = arena_need(&arena, input.size + 1, 1);

    if (input.size > 0) {
        memcpy(text, input.data, input.size);
    }
    for (size_t at = 0, count = 0; at < input.size && count < VARIABLES_MAX; at += strlen(text + at) + 1) {
        variables[count++] = text + at;
    }
    server_settings_add_environment(&all, &environment, &unknown);
    server_jaas_add(&all, &environment);
    server_settings_fill(&all, &sources);
    if (container) {
        server_volume_choose(&all, &environment);
    }
    server_roles_divide(&all, container, &roles);
    if (server_roles_check(&all, &roles, (struct config_inputs){}, NULL)) {
        ASSERT(roles.runs[SERVER_CONTROLLER] || roles.runs[SERVER_NODE]);
        check_file(&roles.settings[roles.runs[SERVER_NODE] ? SERVER_NODE : SERVER_CONTROLLER]);
    } else {
        ASSERT(all.problems[0] != '\n');
    }
    buffer_deinit(&unknown);
    arena_deinit(&arena);
    return 0;
}
