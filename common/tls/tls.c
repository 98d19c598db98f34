/* Credentials that can be exchanged while they are in use: contexts never change, new ones replace them. The lock is
 * held for a pointer and a count, when a connection is made. */
#include "common/tls/context.h"

#include "common/base/assert.h"
#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/tls/pem.h"
#include "common/tls/store.h"

#include <openssl/crypto.h>

#include <pthread.h>
#include <stdio.h>

/* More than a system's whole CA bundle. */
#define FILE_BYTES_MAX ((size_t)4 * 1024 * 1024)

struct tls {
    struct tls_settings settings;
    struct tls_material material; /* the source of the contexts; used only to create and reload */
    pthread_mutex_t mutex;        /* for what follows */
    struct tls_contexts contexts;
};

/* Overwrites each byte-order mark of a PEM file with line feeds. OpenSSL would skip a block that follows a mark in the
 * middle, as in a chain that was concatenated from several files. False if the file is UTF-16. */
static bool pem_blank_marks(struct space contents)
{
    const uint8_t *end = contents.data + contents.size;

    for (uint8_t *at = contents.data; (at = memmem(at, (size_t)(end - at), UTF8_MARK, strlen(UTF8_MARK))) != NULL;) {
        memset(at, '\n', strlen(UTF8_MARK));
    }
    return text_skip_mark(&(struct bytes){contents.data, contents.size});
}

static enum status source_read(struct disk *disk, const struct tls_source *source, struct space *contents,
                               char problem[TLS_PROBLEM_MAX])
{
    struct buffer text;
    enum status status;

    if (source->path != NULL) {
        status = disk_read_file(disk, source->path, FILE_BYTES_MAX, &contents->data, &contents->size);
        if (status != STATUS_OK) {
            snprintf(problem, TLS_PROBLEM_MAX, "%s: %.300s: %s", source->name, source->path, status_text(status));
        } else if (contents->size > 0 && !store_is_recognized(bytes_of(contents->data, contents->size)) &&
                   !pem_blank_marks(*contents)) {
            snprintf(problem, TLS_PROBLEM_MAX, "%s: %.300s: " TEXT_IS_UTF16, source->name, source->path);
            status = STATUS_INVALID;
        }
        return status;
    }
    if (source->text.data != NULL) {
        buffer_init(&text);
        pem_unfold(source->text, &text);
        *contents = (struct space){memory_copy(text.data, text.size), text.size};
        buffer_deinit(&text);
    }
    return STATUS_OK;
}

static void material_free(struct tls_material *material)
{
    if (material->key.data != NULL) {
        OPENSSL_cleanse(material->key.data, material->key.size);
    }
    memory_free(material->certificates.data);
    memory_free(material->key.data);
    memory_free(material->authorities.data);
    *material = (struct tls_material){0};
}

static enum status material_read(struct disk *disk, const struct tls_settings *settings, struct tls_material *material,
                                 char problem[TLS_PROBLEM_MAX])
{
    enum status status;

    *material = (struct tls_material){0};
    status = source_read(disk, &settings->certificates, &material->certificates, problem);
    if (status == STATUS_OK) {
        status = source_read(disk, &settings->key, &material->key, problem);
    }
    if (status == STATUS_OK) {
        status = source_read(disk, &settings->authorities, &material->authorities, problem);
    }
    if (status != STATUS_OK) {
        material_free(material);
    }
    return status;
}

static bool same(struct space a, struct space b)
{
    return bytes_equal(bytes_of(a.data, a.size), bytes_of(b.data, b.size));
}

static bool material_equal(const struct tls_material *a, const struct tls_material *b)
{
    return same(a->certificates, b->certificates) && same(a->key, b->key) && same(a->authorities, b->authorities);
}

enum status tls_create(struct disk *disk, const struct tls_settings *settings, struct tls **out,
                       char problem[TLS_PROBLEM_MAX])
{
    struct tls *tls = memory_alloc_zero(1, sizeof(*tls));
    enum status status;
    bool changed;

    *out = NULL;
    tls->settings = *settings;
    pthread_mutex_init(&tls->mutex, NULL);
    status = tls_reload(tls, disk, &changed, problem);
    if (status != STATUS_OK) {
        tls_destroy(tls);
        return status;
    }
    *out = tls;
    return STATUS_OK;
}

void tls_destroy(struct tls *tls)
{
    if (tls == NULL) {
        return;
    }
    tls_contexts_free(&tls->contexts);
    material_free(&tls->material);
    pthread_mutex_destroy(&tls->mutex);
    memory_free(tls);
}

enum status tls_reload(struct tls *tls, struct disk *disk, bool *changed, char problem[TLS_PROBLEM_MAX])
{
    struct tls_material material;
    struct tls_contexts contexts;
    struct tls_contexts before;
    enum status status = material_read(disk, &tls->settings, &material, problem);

    *changed = false;
    if (status != STATUS_OK) {
        return status;
    }
    /* The first load builds contexts even if the settings name no material. */
    if (tls->contexts.calling != NULL && material_equal(&material, &tls->material)) {
        material_free(&material);
        return STATUS_OK;
    }
    status = tls_contexts_build(&tls->settings, &material, &contexts, problem);
    if (status != STATUS_OK) {
        material_free(&material);
        return status;
    }
    pthread_mutex_lock(&tls->mutex);
    before = tls->contexts;
    tls->contexts = contexts;
    pthread_mutex_unlock(&tls->mutex);
    tls_contexts_free(&before);
    material_free(&tls->material);
    tls->material = material;
    *changed = true;
    return STATUS_OK;
}

int64_t tls_expires_ms(struct tls *tls)
{
    int64_t expires_ms;

    pthread_mutex_lock(&tls->mutex);
    expires_ms = tls->contexts.expires_ms;
    pthread_mutex_unlock(&tls->mutex);
    return expires_ms;
}

bool tls_is_own_subject(struct tls *tls, struct string subject)
{
    bool own;

    pthread_mutex_lock(&tls->mutex);
    own = tls->contexts.subject != NULL && string_is(subject, tls->contexts.subject);
    pthread_mutex_unlock(&tls->mutex);
    return own;
}

bool tls_is_for_servers_only(struct tls *tls)
{
    bool servers_only;

    pthread_mutex_lock(&tls->mutex);
    servers_only = tls->contexts.servers_only;
    pthread_mutex_unlock(&tls->mutex);
    return servers_only;
}

bool tls_allows_any_host(const struct tls *tls)
{
    return tls->settings.any_host;
}

SSL *tls_new_session(struct tls *tls, bool accepting)
{
    SSL_CTX *context;
    SSL *ssl;

    pthread_mutex_lock(&tls->mutex);
    context = accepting ? tls->contexts.accepting : tls->contexts.calling;
    ASSERT(context != NULL);
    SSL_CTX_up_ref(context);
    pthread_mutex_unlock(&tls->mutex);
    ssl = SSL_new(context);
    SSL_CTX_free(context);
    return ssl;
}
