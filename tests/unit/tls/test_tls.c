/* Credentials: what files and settings may be, what is said of those that are damaged, and their renewal. Sessions are
 * tested on real sockets, in tests/unit/runtime/test_secure.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/tls/authority.h"
#include "common/tls/pem.h"
#include "common/tls/tls.h"
#include "tests/support/memory_disk.h"

#define UNTIL_S 4000000000

struct fixture {
    struct memory_disk disk;
    struct authority_pair authority;
    struct authority_pair server;
    struct tls_settings settings;
    char problem[TLS_PROBLEM_MAX];
};

static void put(struct fixture *fixture, const char *path, const struct buffer *a, const struct buffer *b)
{
    const struct bytes parts[] = {buffer_bytes(a), b != NULL ? buffer_bytes(b) : BYTES_NULL};
    struct file *file;

    assert_int_equal(disk_open(&fixture->disk.disk, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &file), STATUS_OK);
    assert_int_equal(file_write(file, 0, parts, b != NULL ? 2 : 1), STATUS_OK);
    file_unref(file);
}

static void put_text(struct fixture *fixture, const char *path, const char *text)
{
    struct buffer buffer;

    buffer_init(&buffer);
    buffer_append(&buffer, text, strlen(text));
    put(fixture, path, &buffer, NULL);
    buffer_deinit(&buffer);
}

static void issue(const struct authority_pair *authority, const char *name, int64_t until_s,
                  struct authority_pair *pair)
{
    const struct certificate_request wish = {.name = name, .until_s = until_s};

    authority_pair_init(pair);
    assert_true(authority_issue(authority, &wish, pair));
}

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    memory_disk_init(&fixture->disk, 1);
    issue(NULL, "root", UNTIL_S, &fixture->authority);
    issue(&fixture->authority, "server", UNTIL_S, &fixture->server);
    put(fixture, "server.pem", &fixture->server.key, &fixture->server.certificate);
    put(fixture, "ca.pem", &fixture->authority.certificate, NULL);
    fixture->settings = (struct tls_settings){
        .certificates = {.path = "server.pem", .name = "ssl.keystore.location"},
        .key = {.path = "server.pem", .name = "ssl.keystore.location"},
        .authorities = {.path = "ca.pem", .name = "ssl.truststore.location"},
        .client_auth = TLS_CLIENT_AUTH_REQUIRED,
        .accepts = true,
        .old_version = true,
        .new_version = true,
    };
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    authority_pair_deinit(&fixture->authority);
    authority_pair_deinit(&fixture->server);
    memory_disk_deinit(&fixture->disk);
    memory_free(fixture);
    return 0;
}

static struct tls *create(struct fixture *fixture)
{
    struct tls *tls;

    fixture->problem[0] = '\0';
    if (tls_create(&fixture->disk.disk, &fixture->settings, &tls, fixture->problem) != STATUS_OK) {
        assert_null(tls);
    }
    return tls;
}

static void assert_refused(struct fixture *fixture, const char *problem)
{
    assert_null(create(fixture));
    assert_string_equal(fixture->problem, problem);
}

static void what_is_wrong_is_named(void **state)
{
    struct fixture *fixture = *state;
    struct authority_pair other;

    fixture->settings.authorities.path = "none.pem";
    assert_refused(fixture, "ssl.truststore.location: none.pem: not found");
    fixture->settings.authorities.path = "ca.pem";
    put_text(fixture, "server.pem", "these are no keys\n");
    assert_refused(fixture, "ssl.keystore.location: server.pem: no PEM private key found");
    put(fixture, "server.pem", &fixture->server.key, NULL);
    assert_refused(fixture, "ssl.keystore.location: server.pem: no PEM certificate found");
    issue(&fixture->authority, "other", UNTIL_S, &other);
    put(fixture, "server.pem", &fixture->server.key, &other.certificate);
    assert_refused(fixture, "ssl.keystore.location: server.pem: the first certificate does not match the private key");
    authority_pair_deinit(&other);
    put(fixture, "server.pem", &fixture->server.key, &fixture->server.certificate);
    put_text(fixture, "ca.pem", "");
    assert_refused(fixture, "ssl.truststore.location: ca.pem: no PEM certificate found");
    fixture->settings.certificates.path = NULL;
    assert_refused(fixture,
                   "ssl.keystore.location: must be set: a TLS listener requires a private key and a certificate");
}

static void pem_files_may_have_marks_but_not_be_utf16(void **state)
{
    struct fixture *fixture = *state;
    struct buffer marked;

    buffer_init(&marked);
    buffer_append(&marked, "\xef\xbb\xbf", 3);
    buffer_append(&marked, fixture->server.certificate.data, fixture->server.certificate.size);
    put(fixture, "server.pem", &fixture->server.key, &marked);
    struct tls *tls = create(fixture);

    assert_non_null(tls);
    tls_destroy(tls);
    put_text(fixture, "ca.pem", "\xff\xfe-");
    assert_refused(fixture, "ssl.truststore.location: ca.pem: the text is UTF-16; save it as UTF-8");
    buffer_deinit(&marked);
}

static void cipher_suites_have_the_standards_names_or_openssls(void **state)
{
    struct string names[] = {STRING("TLS_AES_128_GCM_SHA256"), STRING("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"),
                             STRING("ECDHE-ECDSA-AES256-GCM-SHA384")};
    struct fixture *fixture = *state;
    struct tls *tls;

    fixture->settings.ciphers = names;
    fixture->settings.cipher_count = ARRAY_COUNT(names);
    tls = create(fixture);
    assert_non_null(tls);
    tls_destroy(tls);
    names[1] = STRING("TLS_ROT13");
    assert_refused(fixture, "ssl.cipher.suites: TLS_ROT13 is not a cipher suite known to OpenSSL");
}

/* As properties files have it: one line, with blanks where line breaks were. */
static void pem_may_be_written_on_one_line(void **state)
{
    struct fixture *fixture = *state;
    struct buffer folded = {0};
    struct buffer unfolded = {0};
    struct tls *tls;

    buffer_append(&folded, fixture->server.certificate.data, fixture->server.certificate.size);
    for (size_t i = 0; i < folded.size; i++) {
        folded.data[i] = folded.data[i] == '\n' ? ' ' : folded.data[i];
    }
    pem_unfold((struct string){(const char *)folded.data, folded.size}, &unfolded);
    assert_int_equal(unfolded.size, fixture->server.certificate.size);
    assert_memory_equal(unfolded.data, fixture->server.certificate.data, unfolded.size);
    fixture->settings.certificates =
        (struct tls_source){.text = {(const char *)folded.data, folded.size}, .name = "ssl.keystore.certificate.chain"};
    tls = create(fixture);
    assert_non_null(tls);
    tls_destroy(tls);
    buffer_deinit(&folded);
    buffer_deinit(&unfolded);
}

static void what_changed_is_taken_and_what_is_damaged_is_not(void **state)
{
    struct fixture *fixture = *state;
    struct tls *tls = create(fixture);
    struct authority_pair newer;
    bool changed;

    assert_non_null(tls);
    assert_true(tls_expires_ms(tls) == UNTIL_S * INT64_C(1000));
    assert_int_equal(tls_reload(tls, &fixture->disk.disk, &changed, fixture->problem), STATUS_OK);
    assert_false(changed);
    put_text(fixture, "server.pem", "half a fi");
    assert_int_equal(tls_reload(tls, &fixture->disk.disk, &changed, fixture->problem), STATUS_INVALID);
    assert_false(changed);
    assert_true(tls_expires_ms(tls) == UNTIL_S * INT64_C(1000));
    issue(&fixture->authority, "newer", UNTIL_S - 1, &newer);
    put(fixture, "server.pem", &newer.key, &newer.certificate);
    assert_int_equal(tls_reload(tls, &fixture->disk.disk, &changed, fixture->problem), STATUS_OK);
    assert_true(changed);
    assert_true(tls_expires_ms(tls) == (UNTIL_S - 1) * INT64_C(1000));
    authority_pair_deinit(&newer);
    tls_destroy(tls);
}

static void assert_expiry(struct fixture *fixture, int64_t until_s)
{
    struct tls *tls = create(fixture);

    assert_non_null(tls);
    assert_int_equal(tls_expires_ms(tls), until_s * 1000);
    tls_destroy(tls);
}

static void a_certificate_expires_with_its_issuer(void **state)
{
    static const int64_t ends_s[] = {UNTIL_S - 1, 1000};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(ends_s); i++) {
        struct authority_pair brief;
        struct authority_pair server;

        issue(NULL, "brief", ends_s[i], &brief);
        issue(&brief, "server", UNTIL_S, &server);
        put(fixture, "ca.pem", &brief.certificate, &fixture->authority.certificate);
        put(fixture, "server.pem", &fixture->server.key, &fixture->server.certificate);
        assert_expiry(fixture, UNTIL_S);
        put(fixture, "server.pem", &server.key, &server.certificate);
        assert_expiry(fixture, ends_s[i]);

        /* The issuer is only in the key store. */
        put(fixture, "ca.pem", &fixture->authority.certificate, NULL);
        buffer_append(&server.certificate, brief.certificate.data, brief.certificate.size);
        put(fixture, "server.pem", &server.key, &server.certificate);
        assert_expiry(fixture, ends_s[i]);
        authority_pair_deinit(&server);
        authority_pair_deinit(&brief);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(what_is_wrong_is_named),
        TEST(cipher_suites_have_the_standards_names_or_openssls),
        TEST(pem_files_may_have_marks_but_not_be_utf16),
        TEST(pem_may_be_written_on_one_line),
        TEST(what_changed_is_taken_and_what_is_damaged_is_not),
        TEST(a_certificate_expires_with_its_issuer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
