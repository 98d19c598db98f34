/* See key_cache.h. */
#include "common/runtime/store/key_cache.h"

#include "common/base/assert.h"

#include <time.h>

#define RENEW_INTERVAL_MS 10000
/* After a failure, while there are no usable keys. */
#define RENEW_RETRY_MS 1000
/* How often a thread that waits for another's renewal checks whether its own call was cancelled. */
#define CANCEL_CHECK_MS 200

static int64_t clock_ms(clockid_t clock)
{
    struct timespec now;

    (void)clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void s3_key_cache_init(struct s3_key_cache *cache, const struct s3_key_source *source)
{
    memset(cache, 0, sizeof(*cache));
    cache->source = *source;
    pthread_mutex_init(&cache->mutex, NULL);
    pthread_cond_init(&cache->renewed, NULL);
}

void s3_key_cache_deinit(struct s3_key_cache *cache)
{
    pthread_cond_destroy(&cache->renewed);
    pthread_mutex_destroy(&cache->mutex);
}

/* Keys that the source has just confirmed count even if our clock says that they have expired: S3 decides. */
static bool cache_is_usable(const struct s3_key_cache *cache)
{
    return cache->keys.expires_ms != 0 &&
           (cache->status == STATUS_OK || store_http_now_ms(cache->source.http) < cache->keys.expires_ms);
}

/* Releases the mutex while it fetches, into `fresh`. */
static void cache_renew(struct s3_key_cache *cache, struct store_call *call, struct s3_keys *fresh)
{
    ASSERT(!cache->renewing);
    cache->renewing = true;
    pthread_mutex_unlock(&cache->mutex);
    const enum status status = cache->source.fetch(&cache->source, call, fresh);

    pthread_mutex_lock(&cache->mutex);
    cache->renewing = false;
    pthread_cond_broadcast(&cache->renewed);
    if (status == STATUS_CLOSED) {
        return;
    }
    int64_t delay_ms = RENEW_INTERVAL_MS;

    cache->status = status;
    memcpy(cache->problem, call->problem, sizeof(cache->problem));
    call->problem[0] = '\0';
    if (status == STATUS_OK) {
        const int64_t half_life_ms = (fresh->expires_ms - store_http_now_ms(cache->source.http)) / 2;

        cache->keys = *fresh;
        delay_ms = cache->source.remote && half_life_ms > delay_ms ? half_life_ms : delay_ms;
    } else if (!cache_is_usable(cache)) {
        delay_ms = RENEW_RETRY_MS;
    }
    cache->due_ms = clock_ms(CLOCK_MONOTONIC) + delay_ms;
}

static enum status cache_get(struct s3_key_cache *cache, struct store_call *call, bool refused, struct s3_keys *keys)
{
    enum status status = STATUS_OK;

    pthread_mutex_lock(&cache->mutex);
    while (cache->renewing && !store_call_is_cancelled(call) && (refused || !cache_is_usable(cache))) {
        const int64_t until_ms = clock_ms(CLOCK_REALTIME) + CANCEL_CHECK_MS;
        const struct timespec until = {.tv_sec = until_ms / 1000, .tv_nsec = until_ms % 1000 * 1000000};

        (void)pthread_cond_timedwait(&cache->renewed, &cache->mutex, &until);
    }
    const int64_t now_ms = clock_ms(CLOCK_MONOTONIC);

    /* A missing permission must not turn each request into one for new keys. */
    if (refused && now_ms >= cache->hurry_from_ms) {
        cache->due_ms = now_ms;
        cache->hurry_from_ms = cache->source.remote ? now_ms + RENEW_INTERVAL_MS : 0;
    }
    if (!cache->renewing && now_ms >= cache->due_ms) {
        cache_renew(cache, call, keys);
    }
    if (store_call_is_cancelled(call)) {
        status = STATUS_CLOSED;
    } else if (cache_is_usable(cache)) {
        *keys = cache->keys;
    } else {
        status = store_fail(call, cache->status, "%s", cache->problem);
    }
    pthread_mutex_unlock(&cache->mutex);
    return status;
}

enum status s3_key_cache_get(struct s3_key_cache *cache, struct store_call *call, struct s3_keys *keys)
{
    return cache_get(cache, call, false, keys);
}

bool s3_key_cache_replace(struct s3_key_cache *cache, struct store_call *call, struct s3_keys *keys)
{
    struct s3_keys fresh;

    if (cache_get(cache, call, true, &fresh) != STATUS_OK ||
        (strcmp(fresh.id, keys->id) == 0 && strcmp(fresh.secret, keys->secret) == 0 &&
         strcmp(fresh.token, keys->token) == 0)) {
        return false;
    }
    *keys = fresh;
    return true;
}
