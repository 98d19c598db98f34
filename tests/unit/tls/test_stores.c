/* PKCS12 and JKS stores as keytool and openssl write them; stores/make.sh says what each file holds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/tls/store.h"
#include "common/tls/tls.h"
#include "tests/support/memory_disk.h"

#include <openssl/pem.h>

#include <stdio.h>

#define PASSWORD "store-secret"
#define KEY_PASSWORD "key-s\303\251cret"
#define STORE_MAX 8192

/* Valid until the next call. */
static struct bytes load(const char *name)
{
    static uint8_t data[STORE_MAX];
    char path[1024];
    FILE *file;
    size_t size;

    (void)snprintf(path, sizeof(path), MILLRACE_SOURCE "/tests/unit/tls/stores/%s", name);
    file = fopen(path, "rb");
    assert_non_null(file);
    size = fread(data, 1, sizeof(data), file);
    assert_int_equal(fclose(file), 0);
    assert_in_range(size, 1, sizeof(data) - 1);
    return bytes_of(data, size);
}

static void assert_holds(const char *name, struct store_request request, const char *subjects)
{
    BIO *pem = BIO_new(BIO_s_mem());
    char found[256] = "";
    X509 *certificate;

    assert_true(store_is_recognized(load(name)));
    assert_int_equal(store_to_pem(load(name), &request, pem), STORE_OK);
    while ((certificate = PEM_read_bio_X509(pem, NULL, NULL, NULL)) != NULL) {
        const size_t used = strlen(found);

        assert_non_null(X509_NAME_oneline(X509_get_subject_name(certificate), found + used, 32));
        X509_free(certificate);
    }
    assert_string_equal(found, subjects);
    BIO_free(pem);
}

static void a_keystore_gives_the_chain_in_order(void **state)
{
    static const char *const names[] = {"keys.jks", "keys.p12", "legacy.p12", "openssl.p12"};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        assert_holds(names[i], (struct store_request){true, PASSWORD, KEY_PASSWORD}, "/CN=server/CN=issuing/CN=root");
    }
    assert_holds("no-password.p12", (struct store_request){.identity = true}, "/CN=server/CN=issuing/CN=root");
}

static void a_truststore_gives_its_entries_and_not_their_chains(void **state)
{
    const struct store_request request = {.password = PASSWORD};

    (void)state;
    assert_holds("trust.jks", request, "/CN=root");
    assert_holds("trust.jks", (struct store_request){0}, "/CN=root");
    assert_holds("trust.p12", request, "/CN=root");
    assert_holds("keys.jks", request, "/CN=root/CN=server");
    assert_holds("keys.p12", request, "/CN=server/CN=root");
    assert_holds("certificates.p12", request, "/CN=root/CN=issuing");
}

static void every_truncation_and_modification_of_jks_is_noticed(void **state)
{
    const struct store_request request = {.password = PASSWORD};
    const struct bytes store = load("trust.jks");
    BIO *pem = BIO_new(BIO_s_mem());
    uint8_t copy[STORE_MAX];

    (void)state;
    for (size_t i = 0; i < store.size; i++) {
        memcpy(copy, store.data, store.size);
        assert_int_equal(store_to_pem(bytes_of(copy, i), &request, pem), STORE_DAMAGED);
        copy[i] ^= 0x81;
        assert_int_not_equal(store_to_pem(bytes_of(copy, store.size), &request, pem), STORE_OK);
    }
    BIO_free(pem);
}

/* Creates credentials with the store as keystore or as truststore. `expected` is a part of the problem; NULL: none. */
static void assert_opens(const char *name, struct store_request request, const char *expected)
{
    const struct tls_source source = {.path = "store", .name = "location", .password = request.password};
    struct tls_settings settings = {.key_password = request.key_password, .new_version = true};
    const struct bytes data = load(name);
    char problem[TLS_PROBLEM_MAX] = "";
    struct memory_disk disk;
    struct file *file;
    struct tls *tls;

    memory_disk_init(&disk, 1);
    assert_int_equal(disk_open(&disk.disk, "store", FILE_WRITE | FILE_CREATE, &file), STATUS_OK);
    assert_int_equal(file_write(file, 0, &data, 1), STATUS_OK);
    file_unref(file);
    if (request.identity) {
        settings.key = source;
        settings.certificates = source;
    } else {
        settings.authorities = source;
    }
    assert_int_equal(tls_create(&disk.disk, &settings, &tls, problem), expected == NULL ? STATUS_OK : STATUS_INVALID);
    if (expected == NULL) {
        assert_int_equal(tls_is_own_subject(tls, STRING("CN=server")), request.identity);
    } else if (strstr(problem, expected) == NULL) {
        fail_msg("%s: %s", name, problem);
    }
    tls_destroy(tls);
    memory_disk_deinit(&disk);
}

static void credentials_come_from_stores_or_name_the_setting_to_change(void **state)
{
    (void)state;
    assert_opens("keys.jks", (struct store_request){true, PASSWORD, KEY_PASSWORD}, NULL);
    assert_opens("legacy.p12", (struct store_request){true, PASSWORD, NULL}, NULL);
    assert_opens("trust.p12", (struct store_request){false, PASSWORD, NULL}, NULL);
    assert_opens("keys.jks", (struct store_request){true, PASSWORD, NULL}, "neither ssl.key.password nor");
    assert_opens("keys.jks", (struct store_request){true, "other", KEY_PASSWORD}, "ssl.keystore.password is wrong");
    assert_opens("keys.p12", (struct store_request){true, "other", NULL}, "ssl.keystore.password is wrong");
    assert_opens("keys.jks", (struct store_request){true, NULL, NULL}, "set ssl.keystore.password");
    assert_opens("trust.p12", (struct store_request){false, NULL, NULL}, "set ssl.truststore.password");
    assert_opens("trust.jks", (struct store_request){true, PASSWORD, NULL}, "no private key");
    assert_opens("trust.p12", (struct store_request){true, PASSWORD, NULL}, "no private key");
    assert_opens("keys.jceks", (struct store_request){true, PASSWORD, NULL}, "convert it to PKCS12");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_keystore_gives_the_chain_in_order),
        cmocka_unit_test(a_truststore_gives_its_entries_and_not_their_chains),
        cmocka_unit_test(every_truncation_and_modification_of_jks_is_noticed),
        cmocka_unit_test(credentials_come_from_stores_or_name_the_setting_to_change),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
