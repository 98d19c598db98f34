/* See placeholders.h. */
#include "common/config/placeholders.h"

#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/config/properties.h"
#include "common/env/disk.h"

#define OPENING "${"
#define DOLLAR "${$}"
#define PROBLEMS_MAX 5 /* of one value; more would not fit into a message */
#define PROVIDER_PREFIX "config.providers."
#define PROVIDER_PACKAGE "org.apache.kafka.common.config.provider."

struct filler {
    const struct config_setting *settings;
    size_t count;
    const struct placeholder_sources *sources;
    struct arena *arena;
    struct buffer value; /* of the setting that is being filled in */
    size_t total;        /* bytes of the finished values */
    /* The last properties file stays parsed, because a list of users takes all its passwords from one file. */
    struct arena file_arena;
    const char *file_path;
    struct properties file;
};

/* ${provider:path:key} or ${provider:key}. The texts are zero-terminated. */
struct placeholder {
    const char *provider;
    const char *path; /* empty if there is none */
    const char *key;
};

/* Each appends the placeholder's value to the filler's, and returns NULL; or else returns the reason. */
typedef const char *(*provider_function)(struct filler *filler, const struct placeholder *placeholder);

static const char *read_from_disk(struct disk *disk, const char *path, struct buffer *text)
{
    uint8_t *data = NULL;
    size_t size = 0;
    const enum status status =
        disk != NULL ? disk_read_file(disk, path, (size_t)PROPERTIES_FILE_MAX, &data, &size) : STATUS_NOT_FOUND;

    if (status != STATUS_OK) {
        return status_text(status);
    }
    buffer_append(text, data, size);
    memory_free(data);
    return NULL;
}

struct placeholder_sources placeholder_sources_of(struct disk *disk, char *const *environment)
{
    return (struct placeholder_sources){.environment = environment, .read_file = read_from_disk, .disk = disk};
}

static const char *from_environment(struct filler *filler, const struct placeholder *placeholder)
{
    const size_t size = strlen(placeholder->key);

    if (placeholder->path[0] != '\0') {
        return "the form is ${env:NAME}, without a default value";
    }
    for (char *const *variable = filler->sources->environment; variable != NULL && *variable != NULL; variable++) {
        if (strncmp(*variable, placeholder->key, size) == 0 && (*variable)[size] == '=') {
            buffer_append(&filler->value, *variable + size + 1, strlen(*variable + size + 1));
            return NULL;
        }
    }
    return "the variable is not set";
}

static const char *read_text(const struct filler *filler, const char *path, struct buffer *text)
{
    const char *why = filler->sources->read_file(filler->sources->disk, path, text);

    why = why == NULL && text->size > (size_t)PROPERTIES_FILE_MAX ? status_text(STATUS_TOO_LARGE) : why;
    return why != NULL ? arena_format(filler->arena, "cannot read the file: %s", why).data : NULL;
}

static const char *load_properties(struct filler *filler, const char *path)
{
    struct config_problem problem;
    struct buffer text = {};
    const char *why = read_text(filler, path, &text);

    arena_reset(&filler->file_arena);
    if (why == NULL &&
        properties_parse(buffer_bytes(&text), &filler->file_arena, &filler->file, &problem) != STATUS_OK) {
        why = arena_copy_string(filler->arena, string_of(problem.text)).data;
    }
    filler->file_path = why == NULL ? arena_copy_string(&filler->file_arena, string_of(path)).data : NULL;
    buffer_deinit(&text);
    return why;
}

static const char *from_properties(struct filler *filler, const struct placeholder *placeholder)
{
    if (placeholder->path[0] == '\0') {
        return "the form is ${file:PATH:KEY}; for a file that holds only the value, use ${directory:PATH:NAME}";
    }
    const bool loaded = filler->file_path != NULL && strcmp(filler->file_path, placeholder->path) == 0;
    const char *why = loaded ? NULL : load_properties(filler, placeholder->path);

    if (why != NULL) {
        return why;
    }
    const struct property *property = properties_get(&filler->file, string_of(placeholder->key));

    if (property == NULL) {
        return "the file has no such key";
    }
    buffer_append(&filler->value, property->value.data, property->value.size);
    return NULL;
}

/* An editor or `echo` ends a password's file with a line end. A text of several lines keeps its last one, because
 * another PEM block may follow it in the value. */
static struct bytes without_only_line_end(struct bytes text)
{
    struct bytes line = text;

    while (line.size > 0 && (line.data[line.size - 1] == '\n' || line.data[line.size - 1] == '\r')) {
        line.size--;
    }
    return memchr(line.data, '\n', line.size) == NULL ? line : text;
}

static const char *from_directory(struct filler *filler, const struct placeholder *placeholder)
{
    if (placeholder->path[0] == '\0') {
        return "the form is ${directory:PATH:NAME}";
    }
    struct buffer file = {};
    const char *why =
        read_text(filler, arena_format(filler->arena, "%s/%s", placeholder->path, placeholder->key).data, &file);
    struct bytes text = buffer_bytes(&file);

    if (why == NULL && !text_skip_mark(&text)) {
        why = TEXT_IS_UTF16;
    } else if (why == NULL && (!utf8_valid(text) || memchr(text.data, '\0', text.size) != NULL)) {
        why = "the file is not UTF-8 text";
    } else if (why == NULL) {
        text = without_only_line_end(text);
        buffer_append(&filler->value, text.data, text.size);
    }
    buffer_deinit(&file);
    return why;
}

static const struct provider {
    const char *name;
    const char *class_name;
    provider_function fill;
    int parts; /* between the braces, with the provider's name */
} providers[] = {
    {"env", PROVIDER_PACKAGE "EnvVarConfigProvider", from_environment, 2},
    {"file", PROVIDER_PACKAGE "FileConfigProvider", from_properties, 3},
    {"directory", PROVIDER_PACKAGE "DirectoryConfigProvider", from_directory, 3},
};

/* The value of config.providers.NAME.class without blanks around it; null if it is not set. */
static struct string declared_class(const struct filler *filler, const char *provider)
{
    for (size_t i = filler->count; i-- > 0;) {
        const char *name = filler->settings[i].name;

        if (placeholders_is_provider_key(string_of(name)) &&
            strncmp(name + strlen(PROVIDER_PREFIX), provider, strlen(provider)) == 0 &&
            strcmp(name + strlen(PROVIDER_PREFIX) + strlen(provider), ".class") == 0) {
            const char *text = config_setting_shown(&filler->settings[i]);

            text += strspn(text, " \t");
            return (struct string){text, strcspn(text, " \t\r\n")};
        }
    }
    return STRING_NULL;
}

/* Splits what stands between the braces, in place. The path ends at its first colon, as in Kafka. */
static bool split(char *text, struct placeholder *placeholder)
{
    char *first = strchr(text, ':');
    char *second = first != NULL ? strchr(first + 1, ':') : NULL;

    if (first == NULL) {
        return false;
    }
    *first = '\0';
    *placeholder = (struct placeholder){.provider = text, .path = "", .key = first + 1};
    if (second != NULL) {
        *second = '\0';
        *placeholder = (struct placeholder){.provider = text, .path = first + 1, .key = second + 1};
    }
    return true;
}

/* Leaves out what follows the provider's parts, because it may be a shell's default value, and thus a password. */
static const char *quoted(struct string whole, const struct provider *provider, struct arena *arena)
{
    size_t size = 0;

    for (int colons = 0; size < whole.size && colons < provider->parts; size++) {
        colons += whole.data[size] == ':';
    }
    return arena_format(arena, "%.*s%s", (int)size, whole.data, size < whole.size ? "...}" : "").data;
}

/* A quote or a line end shows that the brace is that of a later placeholder. */
static bool is_closed(struct string whole)
{
    return whole.data[whole.size - 1] == '}' && memchr(whole.data, '"', whole.size) == NULL &&
           memchr(whole.data, '\n', whole.size) == NULL;
}

/* `whole` includes the braces. Only the placeholder of a known provider is quoted: any other may be a part of a
 * password that happens to look like one. */
static const char *fill_placeholder(struct filler *filler, struct string whole)
{
    if (string_is(whole, DOLLAR)) {
        buffer_append(&filler->value, "$", 1);
        return NULL;
    }
    if (!is_closed(whole)) {
        return "a placeholder lacks its closing brace; if \"${\" is a part of the value, write \"${$}{\"";
    }
    const size_t size = whole.size - strlen(OPENING "}");
    char *inside = arena_need(filler->arena, size + 1, 1);
    struct placeholder placeholder;

    memcpy(inside, whole.data + strlen(OPENING), size);
    const bool has_provider = split(inside, &placeholder);
    const struct string class_name = has_provider ? declared_class(filler, placeholder.provider) : STRING_NULL;

    for (const struct provider *one = providers; has_provider && one < providers + ARRAY_COUNT(providers); one++) {
        if (class_name.size > 0 ? string_is(class_name, one->class_name)
                                : strcmp(placeholder.provider, one->name) == 0) {
            const char *why = one->fill(filler, &placeholder);

            return why != NULL ? arena_format(filler->arena, "cannot fill in %s: %s",
                                              quoted(whole, one, filler->arena), why).data
                               : NULL;
        }
    }
    if (class_name.size > 0) {
        return arena_format(filler->arena, "cannot fill in a placeholder of %.*s, because Java classes cannot be "
                                           "loaded; put the value into a variable or a file, and use ${env:NAME}, "
                                           "${file:PATH:KEY} or ${directory:PATH:NAME}", STRING_ARGS(class_name)).data;
    }
    return "the value has a placeholder that is none of ${env:NAME}, ${file:PATH:KEY} and ${directory:PATH:NAME}; if "
           "\"${\" is a part of the value, write \"${$}{\"";
}

static bool begins_with_provider(const char *text)
{
    for (const struct provider *one = providers; one < providers + ARRAY_COUNT(providers); one++) {
        if (strncmp(text, one->name, strlen(one->name)) == 0 && text[strlen(one->name)] == ':') {
            return true;
        }
    }
    return false;
}

/* The first placeholder of `text` with its braces; null if there is none. Without a closing brace, only a provider's
 * name makes it one, and it reaches to the end of the text. */
static struct string find_placeholder(const char *text)
{
    const char *begin = strstr(text, OPENING);
    const char *end = begin != NULL ? strchr(begin, '}') : NULL;

    if (end != NULL) {
        return (struct string){begin, (size_t)(end + 1 - begin)};
    }
    while (begin != NULL && !begins_with_provider(begin + strlen(OPENING))) {
        begin = strstr(begin + 1, OPENING);
    }
    return string_of(begin);
}

bool placeholders_occur(const char *value)
{
    return find_placeholder(value).data != NULL;
}

/* Puts the filled-in `text` into the filler's value. Returns NULL, or its first problems. */
static const char *fill_value(struct filler *filler, const char *text)
{
    const char *problems = NULL;
    int count = 0;

    buffer_clear(&filler->value);
    for (struct string found = find_placeholder(text); found.data != NULL && count < PROBLEMS_MAX;
         found = find_placeholder(text)) {
        const struct arena_mark mark = arena_mark(filler->arena);

        buffer_append(&filler->value, text, (size_t)(found.data - text));
        const char *problem = fill_placeholder(filler, found);

        if (problem == NULL) {
            arena_rewind(filler->arena, &mark);
        } else if (count++ == 0) {
            problems = problem;
        } else if (strstr(problems, problem) == NULL) {
            problems = arena_format(filler->arena, "%s; %s", problems, problem).data;
        }
        if (filler->total + filler->value.size > PLACEHOLDERS_BYTES_MAX) {
            return "the placeholders of all settings give more than 8 MiB";
        }
        text = found.data + found.size;
    }
    buffer_append(&filler->value, text, strlen(text));
    return problems;
}

/* Messages about a file quote its path, which would print a key that was filled in by mistake. */
static const char *check_location(const char *name, struct bytes value)
{
    const char *last = strrchr(name, '.');

    return last != NULL && strcmp(last, ".location") == 0 && value.size > 0 &&
                   memchr(value.data, '\n', value.size) != NULL
               ? "the placeholder gives a file's contents, but this setting takes its path"
               : NULL;
}

static bool is_overridden(const struct filler *filler, size_t index)
{
    for (size_t i = index + 1; i < filler->count; i++) {
        if (strcmp(filler->settings[i].name, filler->settings[index].name) == 0) {
            return true;
        }
    }
    return false;
}

void placeholders_fill(struct config_setting *settings, size_t count, const struct placeholder_sources *sources,
                       struct arena *arena)
{
    struct filler filler = {.settings = settings, .count = count, .sources = sources, .arena = arena};

    arena_init(&filler.file_arena, SIZE_MAX / 2); /* the size of a file is bounded */
    for (size_t i = 0; i < count; i++) {
        struct config_setting *setting = &settings[i];

        if (setting->written != NULL || !placeholders_occur(setting->value) || is_overridden(&filler, i)) {
            continue;
        }
        setting->written = setting->value;
        setting->problem = fill_value(&filler, setting->written);
        const struct bytes value = buffer_bytes(&filler.value);

        setting->problem = setting->problem != NULL ? setting->problem : check_location(setting->name, value);
        if (setting->problem == NULL) {
            setting->value = arena_copy_string(arena, (struct string){(const char *)value.data, value.size}).data;
            filler.total += value.size;
        }
    }
    buffer_deinit(&filler.value);
    arena_deinit(&filler.file_arena);
}

const char *placeholders_escape(const char *value, struct arena *arena)
{
    if (!placeholders_occur(value)) {
        return value;
    }
    char *escaped = arena_need(arena, strlen(value) + 1, strlen(DOLLAR));
    char *end = escaped;

    for (; *value != '\0'; value++) {
        if (strncmp(value, OPENING, strlen(OPENING)) == 0) {
            end = stpcpy(end, DOLLAR);
        } else {
            *end++ = *value;
        }
    }
    return escaped;
}

bool placeholders_is_provider_key(struct string name)
{
    return string_starts_with(name, STRING(PROVIDER_PREFIX));
}
