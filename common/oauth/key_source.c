/* See key_source.h. */
#include "common/oauth/key_source.h"

#include "common/base/assert.h"
#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"

#include <stdatomic.h>
#include <stdio.h>

struct key_source {
    struct key_source_options options;
    struct env *env; /* NULL until started */
    download_function download;

    atomic_flag lock; /* held only to swap `keys` or to take a reference */
    struct jwks *keys;
    atomic_uint waiter_count;
    bool stopped; /* written atomically, because a download watches it */

    struct env_timer timer;
    uint64_t began_ns; /* of the last load */
    uint64_t due_ns;   /* of the next one, unless it is requested */
    uint64_t backoff_ns;
    struct env_timer outage_timer; /* runs from the first of consecutive loads that bring no key set */
    uint64_t outage_end_ns;        /* when it fires */
    uint32_t failures;
    char last_problem[DOWNLOAD_PROBLEM_MAX]; /* the loop's copy of `problem` */
    bool requested;
    bool loading;
    /* The load in flight may have begun before the issuer published a waiter's key, so newcomers wait for the next. */
    struct list waiters;      /* of struct key_waiter, for the load in flight */
    struct list next_waiters; /* for the next one */

    /* The worker's while `loading`. */
    struct env_job job;
    struct buffer text;  /* of the last key set, if nothing was wrong with it */
    struct jwks *loaded; /* NULL: the load brought no key set, or the text is unchanged */
    bool failed;         /* with `loaded`: that set is empty or incomplete */
    char problem[DOWNLOAD_PROBLEM_MAX];
};

static void lock(struct key_source *source)
{
    while (atomic_flag_test_and_set(&source->lock)) {
    }
}

struct jwks *key_source_keys(struct key_source *source)
{
    struct jwks *keys;

    lock(source);
    keys = jwks_ref(source->keys);
    atomic_flag_clear(&source->lock);
    return keys;
}

/* --- loading --- */

static bool read_file(struct disk *disk, const char *path, struct buffer *text, char problem[DOWNLOAD_PROBLEM_MAX])
{
    uint8_t *data;
    size_t size;
    const enum status status = disk_read_file(disk, path, JWKS_SIZE_MAX, &data, &size);

    if (status != STATUS_OK) {
        snprintf(problem, DOWNLOAD_PROBLEM_MAX, "%.200s: %s", path, status_text(status));
        return false;
    }
    struct bytes contents = bytes_of(data, size);
    const bool utf8 = text_skip_mark(&contents);

    if (utf8) {
        buffer_append(text, contents.data, contents.size);
    } else {
        snprintf(problem, DOWNLOAD_PROBLEM_MAX, "%.200s: " TEXT_IS_UTF16, path);
    }
    memory_free(data);
    return utf8;
}

bool key_source_check_file(struct disk *disk, const char *path, char problem[DOWNLOAD_PROBLEM_MAX])
{
    struct buffer text;
    const char *why = NULL;
    bool usable;

    buffer_init(&text);
    usable = read_file(disk, path, &text, problem);
    if (usable) {
        jwks_unref(jwks_read(buffer_bytes(&text), &why));
    }
    if (why != NULL) {
        snprintf(problem, DOWNLOAD_PROBLEM_MAX, "%s", why);
    }
    buffer_deinit(&text);
    return usable && why == NULL;
}

/* Leaves the file's one word in `token`, zero-terminated. Anything else could add a header to the request. */
static bool read_token(struct key_source *source, struct buffer *token)
{
    const char *path = source->options.token_path;
    size_t size = 0;

    if (!read_file(source->env->disk, path, token, source->problem)) {
        return false;
    }
    while (token->size > 0 && token->data[token->size - 1] <= ' ') {
        token->size--;
    }
    while (size < token->size && token->data[size] > ' ' && token->data[size] <= '~') {
        size++;
    }
    if (size == 0 || size < token->size) {
        snprintf(source->problem, sizeof(source->problem), "%.200s: expected one token and nothing else", path);
        return false;
    }
    buffer_append(token, "", 1);
    return true;
}

static bool fetch(struct key_source *source, struct buffer *text)
{
    struct buffer token;
    bool fetched = false;

    if (source->options.path != NULL) {
        return read_file(source->env->disk, source->options.path, text, source->problem);
    }
    buffer_init(&token);
    if (source->options.token_path == NULL || read_token(source, &token)) {
        const struct download download = {.url = source->options.url,
                                          .authorities = source->options.authorities,
                                          .token = token.size > 0 ? (const char *)token.data : NULL,
                                          .size_max = JWKS_SIZE_MAX,
                                          .timeout_ms = KEY_SOURCE_INTERVAL_NS / NS_PER_MS,
                                          .cancelled = &source->stopped};

        fetched = source->download(&download, text, source->problem);
    }
    buffer_deinit(&token);
    return fetched;
}

static void load(struct env_job *job)
{
    struct key_source *source = CONTAINER_OF(job, struct key_source, job);
    struct buffer text;
    const char *why;

    buffer_init(&text);
    source->failed = !fetch(source, &text);
    if (source->failed) {
        buffer_clear(&source->text); /* The keys may be dropped before the same text is served again. */
    }
    if (!source->failed && (text.size == 0 || !bytes_equal(buffer_bytes(&text), buffer_bytes(&source->text)))) {
        source->loaded = jwks_read(buffer_bytes(&text), &why);
        source->failed = why != NULL;
        buffer_clear(&source->text);
        if (source->failed) {
            snprintf(source->problem, sizeof(source->problem), "%s", why);
        } else {
            buffer_append(&source->text, text.data, text.size);
        }
    }
    buffer_deinit(&text);
}

static void replace_keys(struct key_source *source, struct jwks *keys)
{
    struct jwks *previous = source->keys;

    lock(source);
    source->keys = keys;
    atomic_flag_clear(&source->lock);
    jwks_unref(previous);
}

/* The issuer may have withdrawn any of the keys meanwhile. */
static void drop_keys(void *context)
{
    replace_keys(context, NULL);
}

static void take_result(struct key_source *source)
{
    const char *instead = "the previous keys stay in use";

    if (source->loaded != NULL) {
        if (!source->failed) {
            trace_info("jwks_loaded", T_STRING("listener", source->options.listener),
                       T_UINT("keys", jwks_count(source->loaded)));
        }
        replace_keys(source, source->loaded);
        source->loaded = NULL;
        env_timer_stop(source->env, &source->outage_timer);
        instead = "only the first keys are used";
    } else if (source->failed && source->keys != NULL && !source->stopped && !env_timer_active(&source->outage_timer)) {
        env_timer_start(source->env, &source->outage_timer, source->options.outage_max_ns);
        source->outage_end_ns = env_now_ns(source->env) + source->options.outage_max_ns;
    }
    source->failures = source->failed ? source->failures + (source->failures < UINT32_MAX) : 0;
    snprintf(source->last_problem, sizeof(source->last_problem), "%s", source->failed ? source->problem : "");
    if (source->keys == NULL || jwks_count(source->keys) == 0) {
        instead = "no token is accepted";
    }
    if (source->failed && !source->stopped) {
        trace_error("jwks_load_failed", T_STRING("listener", source->options.listener), T_TEXT("why", source->problem),
                    T_TEXT("instead", instead));
    }
}

struct key_source_status key_source_status(const struct key_source *source)
{
    struct key_source_status status = {.failures = source->failures,
                                       .has_keys = source->keys != NULL && jwks_count(source->keys) > 0,
                                       .left_ms = -1,
                                       .why = source->last_problem};

    if (env_timer_active(&source->outage_timer)) {
        const uint64_t now_ns = env_now_ns(source->env);

        status.left_ms = source->outage_end_ns > now_ns ? (int64_t)((source->outage_end_ns - now_ns) / NS_PER_MS) : 0;
    }
    return status;
}

static void schedule(struct key_source *source)
{
    const uint64_t allowed_ns = source->began_ns + KEY_SOURCE_INTERVAL_NS;
    const uint64_t at_ns = source->requested && allowed_ns < source->due_ns ? allowed_ns : source->due_ns;

    if (!source->loading && !source->stopped) {
        const uint64_t now_ns = env_now_ns(source->env);

        env_timer_start(source->env, &source->timer, at_ns > now_ns ? at_ns - now_ns : 0);
    }
}

static void wake(struct env_message *message)
{
    struct key_waiter *waiter = CONTAINER_OF(message, struct key_waiter, message);

    waiter->done(waiter);
}

static void release(struct key_source *source, struct list *waiters)
{
    struct list *link;

    while ((link = list_take_first(waiters)) != NULL) {
        struct key_waiter *waiter = LIST_ENTRY(link, struct key_waiter, message.link);

        atomic_fetch_sub(&source->waiter_count, 1);
        waiter->message.deliver = wake;
        env_post(waiter->env, &waiter->message);
    }
}

static void load_done(struct env_job *job)
{
    struct key_source *source = CONTAINER_OF(job, struct key_source, job);
    const struct key_source_options *options = &source->options;
    const bool had_keys = source->keys != NULL;
    const uint64_t backoff_ns =
        source->backoff_ns < options->backoff_max_ns ? source->backoff_ns : options->backoff_max_ns;

    source->loading = false;
    take_result(source);
    source->due_ns = env_now_ns(source->env) + (source->failed ? backoff_ns : options->refresh_ns);
    source->backoff_ns = source->failed ? 2 * backoff_ns : options->backoff_ns;
    release(source, &source->waiters);
    if (!had_keys && source->keys != NULL) {
        /* Clients that came during start-up lacked any key, not a new one. */
        release(source, &source->next_waiters);
        source->requested = false;
    }
    schedule(source);
}

static void begin_load(void *context)
{
    struct key_source *source = context;

    source->loading = true;
    source->requested = false;
    source->began_ns = env_now_ns(source->env);
    list_move_all(&source->waiters, &source->next_waiters);
    source->job.work = load;
    source->job.done = load_done;
    /* Logins wait for this, so it must not queue behind log recovery in the background lane. */
    env_submit(source->env, ENV_LANE_LOOKUP, &source->job);
}

void key_source_reload(struct key_source *source)
{
    source->requested = true;
    schedule(source);
}

static void enlist(struct env_message *message)
{
    struct key_source *source = CONTAINER_OF(message, struct key_waiter, message)->source;

    list_init(&message->link);
    list_append(&source->next_waiters, &message->link);
    if (source->stopped) {
        release(source, &source->next_waiters);
    }
    key_source_reload(source);
}

bool key_source_await(struct key_source *source, struct env *env, struct key_waiter *waiter,
                      void (*done)(struct key_waiter *waiter))
{
    if (atomic_fetch_add(&source->waiter_count, 1) >= KEY_SOURCE_WAITERS_MAX) {
        atomic_fetch_sub(&source->waiter_count, 1);
        return false;
    }
    *waiter = (struct key_waiter){.message = {.deliver = enlist}, .source = source, .env = env, .done = done};
    list_init(&waiter->message.link);
    env_post(source->env, &waiter->message);
    return true;
}

/* --- beginning and end --- */

struct key_source *key_source_create(const struct key_source_options *options)
{
    struct key_source *source = memory_alloc_zero(1, sizeof(*source));

    source->options = *options;
    source->backoff_ns = options->backoff_ns;
    atomic_flag_clear(&source->lock);
    env_timer_init(&source->timer, begin_load, source);
    env_timer_init(&source->outage_timer, drop_keys, source);
    list_init(&source->waiters);
    list_init(&source->next_waiters);
    buffer_init(&source->text);
    return source;
}

bool key_source_start(struct key_source *source, struct env *env, download_function download,
                      char problem[DOWNLOAD_PROBLEM_MAX])
{
    source->env = env;
    source->download = download;
    if (source->options.path == NULL) {
        ASSERT(download != NULL);
        schedule(source);
        return true;
    }
    source->began_ns = env_now_ns(env);
    load(&source->job);
    if (source->failed) {
        memcpy(problem, source->problem, DOWNLOAD_PROBLEM_MAX);
        jwks_unref(source->loaded);
        source->loaded = NULL;
        return false;
    }
    load_done(&source->job);
    return true;
}

void key_source_stop(struct key_source *source)
{
    __atomic_store_n(&source->stopped, true, __ATOMIC_RELAXED);
    if (source->env != NULL) {
        env_timer_stop(source->env, &source->timer);
        env_timer_stop(source->env, &source->outage_timer);
    }
    release(source, &source->waiters);
    release(source, &source->next_waiters);
}

void key_source_destroy(struct key_source *source)
{
    ASSERT(!source->loading);
    key_source_stop(source);
    jwks_unref(source->keys);
    buffer_deinit(&source->text);
    memory_free(source);
}
