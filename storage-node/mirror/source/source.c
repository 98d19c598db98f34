/* See source.h. */
#include "storage-node/mirror/source/source.h"

#include "common/base/memory.h"
#include "common/tls/tls.h"
#include "common/trace/trace.h"
#include "storage-node/mirror/source/link_file.h"

#define RELOAD_NS (THRESHOLD("mirror.reload_ms", 3000, 300, 1000) * NS_PER_MS)
#define CONNECT_TIMEOUT_MS 10000
#define RECONNECT_MS 1000

/* Closes all connections. New ones are made as `file` says, or not at all if it is NULL. */
static void restart_clients(struct mirror_source *source, const struct link_file *file)
{
    struct rpc_client_options connection = {.connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                            .throttled = true,
                                            .response_size_max = source->set->options.response_size_max};

    if (file != NULL) {
        connection.tls = file->security.tls;
        connection.identity = file->security.identity;
        connection.client_id = file->client_id;
    }
    kafka_client_restart(&source->client, &connection);
    kafka_client_restart(&source->fetch_client, &connection);
    for (size_t i = 0; file != NULL && i < file->bootstrap.count; i++) {
        const struct address *address = &file->bootstrap.items[i];

        kafka_client_bootstrap(&source->client, string_of(address->host), address->port);
    }
    source->ready = file != NULL;
    source->generation++;
}

static bool is_closing(const struct mirror_source *source)
{
    return kafka_client_is_closing(&source->client) || kafka_client_is_closing(&source->fetch_client);
}

/* A worker may still be authenticating with a replaced file's identity after its connection has ended, so the file is
 * kept until the node stops. Only its TLS context, which is large, is freed earlier. */
static void replace_file(struct mirror_source *source, struct link_file *file)
{
    if (source->file != NULL) {
        source->retired = memory_resize(source->retired, source->retired_count + 1, sizeof(struct link_file *));
        source->retired[source->retired_count++] = source->file;
    }
    source->file = file;
    source->ready = false;
}

static void free_retired_contexts(struct mirror_source *source)
{
    for (size_t i = 0; i < source->retired_count && !is_closing(source); i++) {
        tls_destroy(source->retired[i]->security.tls);
        source->retired[i]->security.tls = NULL;
    }
}

static void read_file(struct env_job *job)
{
    struct mirror_source *source = CONTAINER_OF(job, struct mirror_source, job);
    const struct mirror_sources_options *options = &source->set->options;
    const struct placeholder_sources sources = placeholder_sources_of(options->env->disk, options->environment);

    source->next_problem.text[0] = '\0';
    source->next_status = link_file_read(&sources, options->directory, source->name, options->secret, source->file,
                                         &source->next_file, &source->next_problem);
}

static void file_was_read(struct env_job *job)
{
    struct mirror_source *source = CONTAINER_OF(job, struct mirror_source, job);
    const struct mirror_sources_options *options = &source->set->options;
    const uint32_t generation = source->generation;
    const bool new_problem = strcmp(source->problem.text, source->next_problem.text) != 0;
    const bool first = !source->read;

    source->reading = false;
    if (source->users == 0 || source->set->stopped) {
        link_file_destroy(source->next_file);
        return;
    }
    free_retired_contexts(source);
    if (source->next_file != NULL || (source->next_status == STATUS_NOT_FOUND && source->file != NULL)) {
        replace_file(source, source->next_file);
        restart_clients(source, source->file);
    } else if (!source->ready && source->file != NULL) {
        restart_clients(source, source->file);
    }
    source->read = true;
    source->problem = source->next_problem;
    if (new_problem && source->problem.text[0] != '\0') {
        trace_warn("link_file_refused", T_STRING("link", source->name), T_TEXT("why", source->problem.text));
    }
    env_timer_start(options->env, &source->timer, RELOAD_NS);
    if (options->changed != NULL && (first || new_problem || generation != source->generation)) {
        options->changed(options->context, source);
    }
}

static void start_reading(void *context)
{
    struct mirror_source *source = context;

    if (!source->reading && !source->set->stopped) {
        source->reading = true;
        source->job = (struct env_job){.work = read_file, .done = file_was_read};
        env_submit(source->set->options.env, ENV_LANE_LOOKUP, &source->job);
    }
}

static void source_destroy(struct mirror_source *source)
{
    list_remove(&source->link);
    kafka_client_deinit(&source->client);
    kafka_client_deinit(&source->fetch_client);
    link_file_destroy(source->file);
    for (size_t i = 0; i < source->retired_count; i++) {
        link_file_destroy(source->retired[i]);
    }
    memory_free(source->retired);
    memory_free(source);
}

static struct mirror_source *source_create(struct mirror_sources *set, struct string name)
{
    const struct kafka_client_options options = {.reconnect_ms = RECONNECT_MS};
    struct mirror_source *source = memory_alloc_zero(1, sizeof(*source) + name.size + 1);

    if (name.size > 0) {
        memcpy(source + 1, name.data, name.size);
    }
    source->name = (struct string){(const char *)(source + 1), name.size};
    source->set = set;
    kafka_client_init(&source->client, set->options.env, &options);
    kafka_client_init(&source->fetch_client, set->options.env, &options);
    env_timer_init(&source->timer, start_reading, source);
    list_append(&set->sources, &source->link);
    return source;
}

struct mirror_source *mirror_source_acquire(struct mirror_sources *set, struct string name)
{
    struct mirror_source *found = NULL;

    for (struct list *link = set->sources.next; link != &set->sources;) {
        struct mirror_source *source = LIST_ENTRY(link, struct mirror_source, link);

        link = link->next;
        if (string_equal(source->name, name)) {
            found = source;
        } else if (source->users == 0 && !source->reading && source->file == NULL && source->retired_count == 0) {
            source_destroy(source); /* a name that a request gave and that has no file */
        }
    }
    found = found != NULL ? found : source_create(set, name);
    if (found->users++ == 0) {
        mirror_source_refresh(found);
    }
    return found;
}

void mirror_source_release(struct mirror_source *source)
{
    if (--source->users == 0) {
        env_timer_stop(source->set->options.env, &source->timer);
        restart_clients(source, NULL);
    }
}

void mirror_source_refresh(struct mirror_source *source)
{
    source->read = false;
    start_reading(source);
}

struct kafka_server *mirror_source_fetch_server(struct mirror_source *source, const struct kafka_server *server)
{
    return kafka_server_at(&source->fetch_client, string_of(server->host), server->port);
}

void mirror_sources_init(struct mirror_sources *set, const struct mirror_sources_options *options)
{
    *set = (struct mirror_sources){.options = *options};
    list_init(&set->sources);
}

void mirror_sources_stop(struct mirror_sources *set)
{
    set->stopped = true;
    LIST_EACH(link, &set->sources)
    {
        struct mirror_source *source = LIST_ENTRY(link, struct mirror_source, link);

        source->ready = false;
        env_timer_stop(set->options.env, &source->timer);
        kafka_client_stop(&source->client);
        kafka_client_stop(&source->fetch_client);
    }
}

bool mirror_sources_idle(const struct mirror_sources *set)
{
    LIST_EACH(link, &set->sources)
    {
        const struct mirror_source *source = LIST_ENTRY(link, struct mirror_source, link);

        if (source->reading || is_closing(source)) {
            return false;
        }
    }
    return true;
}

void mirror_sources_deinit(struct mirror_sources *set)
{
    while (!list_empty(&set->sources)) {
        source_destroy(LIST_ENTRY(set->sources.next, struct mirror_source, link));
    }
}
