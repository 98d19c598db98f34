/* The S3 client and its settings, against a mock that also plays the sources of credentials. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/config/store_config.h"
#include "common/runtime/store/open.h"
#include "common/store/probe.h"
#include "common/store/s3/request.h"
#include "common/store/s3/signature.h"
#include "common/store/task.h"
#include "tests/unit/store/s3_mock.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define S3 "remote.storage.s3."
#define CHECKED "x-amz-checksum-crc32c: 4waSgw==\r\n" /* of CONTENTS */
#define CONTENTS bytes_of("123456789", 9)
#define TEXTS(...) ((const char *[]){__VA_ARGS__, NULL})
#define KEYS TEXTS("AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=se:cret")
#define OBJECT(key) \
    "<Contents><Key>" key "</Key><LastModified>2024-02-29T12:00:01.000Z</LastModified><Size>7</Size></Contents>"
#define PAGE(contents) \
    "<?xml version=\"1.0\"?><ListBucketResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">" contents \
    "</ListBucketResult>"
#define LAST "<IsTruncated>false</IsTruncated>"
#define MORE(token) "<IsTruncated>true</IsTruncated><NextContinuationToken>" token "</NextContinuationToken>"
#define FAILED(code) "<Error><Code>" code "</Code></Error>"
#define REMOVED(errors) "<DeleteResult>" errors "</DeleteResult>"
#define PROBED "Written by millrace doctor. It may be deleted.\n"
#define AGENT(secret) \
    "{\"AccessKeyId\":\"id\",\"SecretAccessKey\":\"" secret "\",\"Token\":\"t\"," \
    "\"Expiration\":\"2999-01-01T00:00:00Z\"}"
#define ROLE(secret) \
    "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><SessionToken>session" \
    "</SessionToken><SecretAccessKey>" secret "</SecretAccessKey><Expiration>2999-01-01T00:00:00Z</Expiration>" \
    "<AccessKeyId>id</AccessKeyId></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"

static struct {
    struct s3_mock mock;
    struct arena arena;
    char file[64];
    char *environment[8];
    struct config *config;
    struct config_problem problem;
    struct store *store;
    struct store_call call;
    struct buffer text;
    bool offline;
    uint64_t paused_ns;
} world;

static int set_up(void **state)
{
    (void)state;
    memset(&world, 0, sizeof(world));
    arena_init(&world.arena, SIZE_MAX / 2);
    s3_mock_start(&world.mock);
    (void)snprintf(world.file, sizeof(world.file), "/tmp/millrace-keys-XXXXXX");
    return close(mkstemp(world.file)) | setenv("no_proxy", "*", 1);
}

static int tear_down(void **state)
{
    (void)state;
    runtime_store_close(world.store);
    config_destroy(world.config);
    s3_mock_stop(&world.mock);
    buffer_deinit(&world.text);
    arena_deinit(&world.arena);
    /* No request came that was not scripted. */
    return unlink(world.file) | (world.mock.received > world.mock.scripted);
}

static const char *join(const char *first, const char *second)
{
    return arena_format(&world.arena, "%s%s", first, second).data;
}

static void write_file(const char *text)
{
    FILE *file = fopen(world.file, "we");

    assert_true(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

/* As --check-config does. Both lists end with NULL. */
static enum status configure(const char *const *settings, const char *const *environment)
{
    static const struct config_schema schema = {.tables = {&server_store_keys}, .check = store_config_check};
    struct config_inputs inputs = {.settings = settings};

    runtime_store_close(world.store);
    config_destroy(world.config);
    world.store = NULL;
    while (settings[inputs.setting_count] != NULL) {
        inputs.setting_count++;
    }
    for (size_t i = 0; i == 0 || environment[i - 1] != NULL; i++) {
        world.environment[i] = (char *)environment[i];
    }
    if (config_read(&schema, &inputs, &world.config, &world.problem) != STATUS_OK) {
        return STATUS_INVALID;
    }
    const struct runtime_store_options options = {
        .config = world.config, .environment = world.environment, .check_folder = true, .offline = world.offline};

    return runtime_store_open(&options, &world.store, &world.problem);
}

/* Every address is the mock's. */
static enum status open_bucket(const char *setting, const char *const *environment)
{
    return configure(TEXTS("remote.storage.url=s3://bucket/pre/fix/", join(S3 "endpoint=", world.mock.url),
                           join(S3 "sts.endpoint=", world.mock.url),
                           join(S3 "instance.metadata.endpoint=", world.mock.url),
                           "remote.storage.s3.region=eu-west-1", setting),
                     environment);
}

static void script(int status, const char *headers, const char *body)
{
    s3_mock_script(&world.mock, (struct mock_response){.status = status, .headers = headers, .body = body});
}

static void script_error(int status, const char *code)
{
    script(status, NULL, arena_format(&world.arena, "<Error><Code>%s</Code><Message>Why\nnot</Message>"
                                      "<CanonicalRequest>session</CanonicalRequest></Error>", code).data);
}

/* The request `back` from the last. */
static const char *request(int back)
{
    return (const char *)world.mock.requests[world.mock.received - 1 - back].data;
}

static void expect_in(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" is not in: %s", part, text);
    }
}

static void expect_signed(int back, const char *secret, const char *part)
{
    expect_in(request(back), part);
    assert_true(s3_mock_is_signed(request(back), "eu-west-1", secret));
}

static enum status get(uint64_t offset, size_t size)
{
    return store_get(world.store, &world.call, "a/b", offset, size, &world.text);
}

static enum status remove_object(void)
{
    return store_remove(world.store, &world.call, "a/b");
}

static void requests_are_signed_and_share_a_connection(void **state)
{
    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    script(200, CHECKED, NULL);
    assert_int_equal(store_put_bytes(world.store, &world.call, "a/b", CONTENTS), STATUS_OK);
    expect_signed(0, "se:cret", "PUT /bucket/pre/fix/a/b HTTP/1.1\r\n");
    assert_false(s3_mock_is_signed(request(0), "eu-west-1", "other"));
    expect_in(request(0), "SignedHeaders=host;x-amz-checksum-crc32c;x-amz-content-sha256;x-amz-date;x-amz-sdk-");
    expect_in(request(0), CHECKED);
    expect_in(request(0), "\r\n\r\n123456789");
    script(206, NULL, "345");
    assert_int_equal(get(2, 3), STATUS_OK);
    expect_signed(0, "se:cret", "Range: bytes=2-4\r\n");
    script(200, NULL, "whole");
    assert_int_equal(store_get_whole(world.store, &world.call, "a/b", 5, &world.text), STATUS_OK);
    assert_null(strstr(request(0), "Range"));
    assert_true(bytes_equal(buffer_bytes(&world.text), bytes_of("345whole", 8)));
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    expect_signed(0, "se:cret", "DELETE /bucket/pre/fix/a/b HTTP/1.1\r\n");
    assert_int_equal(world.mock.connections, 1);
}

static void every_upload_is_verified(void **state)
{
    const struct store_part part = {.data = CONTENTS.data, .size = CONTENTS.size};

    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    assert_int_equal(store_put(world.store, &world.call, "a", &(struct store_body){.parts = &part, .part_count = 1}),
                     STATUS_CORRUPT);
    /* The server does not repeat the CRC, so it has ignored it. */
    for (int i = 0; i < 3; i++) {
        script(200, NULL, NULL);
    }
    assert_int_equal(store_put_bytes(world.store, &world.call, "a", CONTENTS), STATUS_OK);
    assert_int_equal(store_put_bytes(world.store, &world.call, "b", CONTENTS), STATUS_OK);
    expect_signed(1, "se:cret", "content-md5: JfnnlDI7RTiF9RgfG2JNCw==\r\n");
    assert_null(strstr(request(0), "crc32c"));
    /* The server closes the reused connection, and libcurl sends the body again. Before version 8 it leaves that to
     * the caller, because it has asked for and received a "100 Continue". */
    script(MOCK_CLOSE, NULL, NULL);
    script(200, NULL, NULL);
    const enum status status = store_put_bytes(world.store, &world.call, "c", CONTENTS);

    assert_int_equal(status == STATUS_UNREACHABLE ? store_put_bytes(world.store, &world.call, "c", CONTENTS) : status,
                     STATUS_OK);
    expect_signed(0, "se:cret", "\r\n\r\n123456789");
}

static void a_refused_crc_is_replaced_by_md5(void **state)
{
    static const int refusals[] = {400, 501};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(refusals); i++) {
        assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
        /* A refusal for another reason does not change the checksum. */
        script_error(400, "KMS.DisabledException");
        script_error(400, "KMS.DisabledException");
        assert_int_equal(store_put_bytes(world.store, &world.call, "a", CONTENTS), STATUS_INVALID);
        expect_in(world.call.problem, "KMS.DisabledException");
        script_error(refusals[i], "InvalidArgument");
        script(200, NULL, NULL);
        script(200, NULL, NULL);
        assert_int_equal(store_put_bytes(world.store, &world.call, "a", CONTENTS), STATUS_OK);
        expect_in(request(1), CHECKED);
        expect_signed(0, "se:cret", "content-md5: ");
        assert_int_equal(store_put_bytes(world.store, &world.call, "b", CONTENTS), STATUS_OK);
        assert_null(strstr(request(0), "checksum"));
        assert_null(strstr(request(0), "encryption"));
    }
}

static void a_name_that_was_just_changed_is_changed_again_after_a_second(void **state)
{
    struct timespec before;
    struct timespec after;

    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    script(200, NULL, NULL); /* the CRC is ignored, so the upload is repeated */
    script_error(429, "SlowDown");
    script(200, NULL, NULL);
    assert_int_equal(clock_gettime(CLOCK_MONOTONIC, &before), 0);
    assert_int_equal(store_put_bytes(world.store, &world.call, "a/b", CONTENTS), STATUS_OK);
    assert_int_equal(clock_gettime(CLOCK_MONOTONIC, &after), 0);
    assert_true(after.tv_sec > before.tv_sec); /* a lower bound, which no load on the machine can break */
    expect_signed(0, "se:cret", "content-md5: ");
    script_error(429, "SlowDown");
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    assert_int_equal(store_read_counters(world.store).failures[STORE_PUT], 0);
}

static void an_ignored_crc_is_remembered_although_the_repetition_fails(void **state)
{
    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    script(200, NULL, NULL);
    script_error(503, "SlowDown");
    assert_int_equal(store_put_bytes(world.store, &world.call, "a", CONTENTS), STATUS_BUSY);
    script(200, NULL, NULL);
    assert_int_equal(store_put_bytes(world.store, &world.call, "a", CONTENTS), STATUS_OK);
    expect_signed(0, "se:cret", "content-md5: ");
}

static enum status open_encrypted(const char *encryption, const char *key)
{
    return configure(TEXTS("remote.storage.url=s3://bucket", join(S3 "endpoint=", world.mock.url),
                           "remote.storage.s3.region=eu-west-1", join(S3 "sse=", encryption),
                           join(S3 "sse.kms.key.id=", key)),
                     KEYS);
}

static void only_uploads_ask_for_encryption(void **state)
{
    (void)state;
    assert_int_equal(open_encrypted("AES256", "alias/logs"), STATUS_INVALID);
    assert_int_equal(open_encrypted("aws:kms", "two words"), STATUS_INVALID);
    assert_int_equal(open_encrypted("aws:kms", "alias/logs"), STATUS_OK);
    script(200, NULL, NULL);
    script(200, NULL, NULL);
    assert_int_equal(store_put_bytes(world.store, &world.call, "a", CONTENTS), STATUS_OK);
    for (int back = 0; back < 2; back++) { /* with either checksum */
        expect_signed(back, "se:cret", "x-amz-server-side-encryption: aws:kms\r\n");
        expect_in(request(back), "x-amz-server-side-encryption-aws-kms-key-id: alias/logs\r\n");
    }
    script(206, NULL, "345");
    assert_int_equal(get(2, 3), STATUS_OK);
    assert_null(strstr(request(0), "encryption"));
    assert_int_equal(open_encrypted("AES256", ""), STATUS_OK);
    script(200, CHECKED, NULL);
    assert_int_equal(store_put_bytes(world.store, &world.call, "a", CONTENTS), STATUS_OK);
    expect_signed(0, "se:cret", "x-amz-server-side-encryption: AES256\r\n");
    assert_null(strstr(request(0), "kms"));
}

static void errors_are_told_apart(void **state)
{
    static const struct {
        const char *code;
        int http_status;
        enum status status;
    } cases[] = {
        {"NoSuchKey", 404, STATUS_NOT_FOUND},     {"NoSuchBucket", 404, STATUS_INVALID},
        {"", 404, STATUS_INVALID},                {"AccessDenied", 403, STATUS_DENIED},
        {"ExpiredToken", 400, STATUS_DENIED},     {"InvalidObjectState", 403, STATUS_INVALID},
        {"QuotaExceeded", 403, STATUS_NO_SPACE},  {"XMinioAdminBucketQuotaExceeded", 400, STATUS_NO_SPACE},
        {"RequestTimeout", 400, STATUS_TIMEOUT},  {"BadDigest", 400, STATUS_IO},
        {"InvalidRequest", 400, STATUS_INVALID},  {"OperationAborted", 409, STATUS_BUSY},
        {"InvalidRange", 416, STATUS_TRUNCATED},  {"", 429, STATUS_BUSY},
        {"InternalError", 500, STATUS_IO},        {"NotImplemented", 501, STATUS_INVALID},
        {"", 502, STATUS_IO},                     {"", 504, STATUS_TIMEOUT},
        {"TemporaryRedirect", 307, STATUS_UNREACHABLE}, {"SlowDown", 503, STATUS_BUSY},
    };

    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        script_error(cases[i].http_status, cases[i].code);
        assert_int_equal(get(0, 1), cases[i].status);
    }
    assert_string_equal(world.call.problem, "cannot read: HTTP status 503 SlowDown: Why?not (a/b)");
    assert_int_equal(store_read_counters(world.store).denied, 2);
    script(301, "Location: /elsewhere\r\n", "<html>");
    assert_int_equal(get(0, 1), STATUS_INVALID);
    expect_in(world.call.problem, S3 "region");
    script_error(404, "NoSuchKey");
    assert_int_equal(remove_object(), STATUS_OK);
    script_error(404, "NoSuchBucket");
    assert_int_equal(remove_object(), STATUS_INVALID);
    assert_int_equal(world.text.size, 0);
}

static void incomplete_responses_give_no_bytes(void **state)
{
    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    s3_mock_script(&world.mock, (struct mock_response){.status = 206, .body = "12", .missing = 1});
    assert_int_equal(get(0, 3), STATUS_UNREACHABLE);
    script(206, NULL, "12");
    assert_int_equal(get(0, 3), STATUS_TRUNCATED);
    script(200, NULL, "123");
    assert_int_equal(get(1, 3), STATUS_INVALID);
    script(200, NULL, "123");
    assert_int_equal(store_get_whole(world.store, &world.call, "a", 2, &world.text), STATUS_TOO_LARGE);
    s3_mock_script(&world.mock, (struct mock_response){.status = MOCK_SILENCE, .set = &world.call.cancelled});
    assert_int_equal(get(0, 3), STATUS_CLOSED);
    world.call.cancelled = false;
    assert_int_equal(world.text.size, 0);
    assert_int_equal(open_bucket("remote.storage.timeout.ms=1000", KEYS), STATUS_OK);
    script(MOCK_SILENCE, NULL, NULL);
    assert_int_equal(get(0, 3), STATUS_TIMEOUT);
}

static bool note_entry(void *context, const struct store_entry *entry)
{
    (void)context;
    assert_true(entry->size == 7 && entry->written_ms == INT64_C(1709208001000));
    buffer_append_format(&world.text, "%s ", entry->name);
    return strcmp(entry->name, "f/stop") != 0;
}

static enum status list(const char *after)
{
    return store_list(world.store, &world.call, "f/", after, note_entry, NULL);
}

static void a_listing_follows_its_tokens(void **state)
{
    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    script(200, NULL, PAGE(MORE("1+/=&amp;") OBJECT("pre/fix/f/0") OBJECT("pre/fix/f/a") OBJECT("pre/fix/f/not+ours")));
    script(200, NULL, PAGE(MORE("2")));
    script(200, NULL, PAGE(OBJECT("pre%2Ffix%2Ff%2Fb") OBJECT("pre/fix/g/c") OBJECT("other/f/d") LAST
                           "<EncodingType>url</EncodingType>"));
    assert_int_equal(list("f/0"), STATUS_OK);
    expect_signed(2, "se:cret", "GET /bucket?encoding-type=url&list-type=2&prefix=pre%2Ffix%2Ff%2F"
                                "&start-after=pre%2Ffix%2Ff%2F0 ");
    expect_signed(1, "se:cret", "?continuation-token=1%2B%2F%3D%26&encoding-type=url&list-type=2"
                                "&prefix=pre%2Ffix%2Ff%2F ");
    script(200, NULL, PAGE(MORE("3") OBJECT("pre/fix/f/stop") OBJECT("pre/fix/f/z")));
    assert_int_equal(list(NULL), STATUS_OK);
    assert_true(bytes_equal(buffer_bytes(&world.text), bytes_of_string(STRING("f/a f/b f/stop "))));
}

static void a_malformed_listing_is_not_an_empty_one(void **state)
{
    static const char *const bodies[] = {
        "",
        "<html>Sign in</html>",
        "<ListBucketResult>" LAST OBJECT("pre/fix/f/a"),
        "<!DOCTYPE ListBucketResult []><ListBucketResult>" LAST "</ListBucketResult>",
        PAGE(""),
        PAGE("<IsTruncated>true</IsTruncated>"),
        PAGE(LAST "<Contents><Key>pre/fix/f/a</Key></Contents>"),
    };

    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
        script(200, NULL, bodies[i]);
        assert_int_equal(list(NULL), STATUS_IO);
    }
    script(200, NULL, PAGE(MORE("same")));
    script(200, NULL, PAGE(MORE("same")));
    assert_int_equal(list(NULL), STATUS_IO);
    assert_int_equal(world.text.size, 0);
    script(200, NULL, PAGE(LAST OBJECT("pre/fix/f/b") OBJECT("pre/fix/f/a")));
    assert_int_equal(list(NULL), STATUS_INVALID);
}

static void a_file_of_credentials_is_read_again(void **state)
{
    (void)state;
    write_file("# keys\r\n[default]\r\naws_access_key_id = id\r\naws_secret_access_key = old\r\n"
               "[other]\naws_secret_access_key=other\n");
    assert_int_equal(open_bucket(join(S3 "credentials.file=", world.file), KEYS), STATUS_OK);
    script_error(403, "SignatureDoesNotMatch");
    assert_int_equal(remove_object(), STATUS_DENIED);
    expect_signed(0, "old", "Credential=id/");
    /* A file that is half written does not take the old keys away. */
    write_file("aws_access_key_id=id\n");
    script_error(403, "AccessDenied");
    assert_int_equal(remove_object(), STATUS_DENIED);
    expect_in(world.call.problem, "AccessDenied");
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    write_file("aws_access_key_id=id\naws_secret_access_key=new\naws_session_token=a+b==");
    script_error(403, "InvalidAccessKeyId");
    script(204, NULL, NULL);
    /* If 10 seconds have passed, the refused request has the new keys already, and only the next call succeeds. */
    assert_true(remove_object() == STATUS_OK || remove_object() == STATUS_OK);
    expect_signed(0, "new", "x-amz-security-token: a+b==\r\n");
    expect_in(request(0), ";x-amz-security-token,");
}

static void a_web_identity_is_exchanged_and_renewed(void **state)
{
    const char *const *environment = TEXTS(join("AWS_WEB_IDENTITY_TOKEN_FILE=", world.file), "AWS_ROLE_ARN=arn:role/r");

    (void)state;
    write_file("first.token\n");
    assert_int_equal(open_bucket(NULL, environment), STATUS_OK);
    script(400, NULL, "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>first.token</Message></Error>"
                      "</ErrorResponse>");
    assert_int_equal(remove_object(), STATUS_DENIED);
    expect_in(world.call.problem, "HTTP status 400 InvalidIdentityToken (a/b)");
    assert_int_equal(open_bucket(NULL, environment), STATUS_OK);
    script(200, NULL, ROLE("one"));
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    expect_in(request(1), "POST / HTTP/1.1\r\n");
    expect_in(request(1), "\r\n\r\nAction=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=arn%3Arole%2Fr"
                          "&RoleSessionName=millrace&WebIdentityToken=first.token");
    assert_null(strstr(request(1), "Authorization"));
    expect_signed(0, "one", "x-amz-security-token: session\r\n");
    write_file("second.token");
    script_error(400, "ExpiredToken");
    script(200, NULL, ROLE("two"));
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    expect_in(request(1), "second.token");
    expect_signed(0, "two", "DELETE");
}

static void the_instance_metadata_service_is_asked_only_on_request(void **state)
{
    (void)state;
    assert_int_equal(open_bucket(NULL, TEXTS("AWS_ACCESS_KEY_ID=")), STATUS_INVALID);
    expect_in(world.problem.text, "there are no credentials");
    assert_int_equal(open_bucket(S3 "instance.metadata.enable=true", KEYS), STATUS_OK);
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    assert_int_equal(open_bucket(S3 "instance.metadata.enable=true", TEXTS("A=b")), STATUS_OK);
    script(200, NULL, "ticket==");
    script(200, NULL, "role\n");
    script(200, NULL, "{\"Code\":\"Success\",\"AccessKeyId\":\"id\",\"SecretAccessKey\":\"a\\/b\",\"Token\":\"t\","
                      "\"Expiration\":\"2999-01-01T00:00:00Z\"}");
    script(204, NULL, NULL);
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    assert_int_equal(remove_object(), STATUS_OK);
    expect_in(request(4), "PUT /latest/api/token HTTP");
    expect_in(request(4), "X-aws-ec2-metadata-token-ttl-seconds: ");
    expect_in(request(3), "GET /latest/meta-data/iam/security-credentials/ HTTP");
    expect_in(request(2), "GET /latest/meta-data/iam/security-credentials/role HTTP");
    expect_in(request(2), "X-aws-ec2-metadata-token: ticket==\r\n");
    expect_signed(0, "a/b", "x-amz-security-token: t\r\n");
}

static void expect_refusal(enum status status, const char *reason)
{
    assert_int_equal(status, STATUS_INVALID);
    expect_in(world.problem.text, reason);
    assert_null(strstr(world.problem.text, "hidden"));
}

static void unusable_settings_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"remote.storage.url=s3://id:hidden@bucket", "expected file:///PATH"},
        {"remote.storage.url=file://relative", "expected file:///PATH"},
        {"remote.storage.url=s3://bucket/../a", "expected file:///PATH"},
        {"remote.storage.url=file:///dev/null", "name a folder that exists"},
        {"remote.log.storage.system.enable=true", "needs a store"},
        {S3 "region=eu-west-1", "has no effect"},
    };
    const char *const url = "remote.storage.url=s3://bucket";

    (void)state;
    assert_int_equal(configure(TEXTS("remote.log.storage.system.enable=false"), KEYS), STATUS_OK);
    assert_null(world.store);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        expect_refusal(configure(TEXTS(cases[i][0]), KEYS), cases[i][1]);
    }
    expect_refusal(configure(TEXTS(url, S3 "endpoint=http://id:hidden@127.0.0.1"), KEYS), "expected https://HOST");
    expect_refusal(configure(TEXTS(url, S3 "endpoint=127.0.0.1:1"), KEYS), "expected https://HOST");
    expect_refusal(configure(TEXTS(url, S3 "region=a/b"), KEYS), "not the name of a region");
    expect_refusal(open_bucket("remote.log.storage.system.enable=false", KEYS), "it is false");
    expect_refusal(open_bucket(S3 "ca.file=/dev/null/ca.pem", KEYS), "ca.pem");
    write_file("aws_secret_access_key=hidden");
    expect_refusal(open_bucket(join(S3 "credentials.file=", world.file), KEYS), "expected the lines");
    expect_refusal(open_bucket(NULL, TEXTS("AWS_SECRET_ACCESS_KEY=hidden")), "must both be set");
    expect_refusal(open_bucket(NULL, TEXTS(join("AWS_WEB_IDENTITY_TOKEN_FILE=", world.file))), "needs AWS_ROLE_ARN");
}

/* These URLs are only compared. */
static void amazon_is_addressed_by_the_host_name(void **state)
{
    const struct s3_bucket bucket = {
        .endpoint = s3_default_endpoint(&world.arena, "s3", "eu-west-1"), .name = "bucket", .prefix = ""};

    (void)state;
    assert_string_equal(s3_object_url(&world.arena, &bucket, "a/b"), "https://bucket.s3.eu-west-1.amazonaws.com/a/b");
    assert_string_equal(s3_list_url(&world.arena, &bucket, "", NULL, NULL),
                        "https://bucket.s3.eu-west-1.amazonaws.com/?encoding-type=url&list-type=2&prefix=");
    assert_string_equal(s3_default_endpoint(&world.arena, "sts", "cn-north-1"),
                        "https://sts.cn-north-1.amazonaws.com.cn");
}

/* "GET Object" and "GET Bucket" of Amazon's examples for Signature Version 4. Nothing is sent. */
static void signatures_equal_those_of_amazon(void **state)
{
    static const struct s3_keys keys = {.id = "id", .secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
    struct s3_signing signing = {.keys = &keys, .region = "us-east-1", .time = "20130524T000000Z", .method = "GET",
                                 .url = "https://examplebucket.s3.amazonaws.com/test.txt",
                                 .payload_hash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"};
    const char *headers[1 + S3_SIGNATURE_HEADERS] = {"range: bytes=0-9"};

    (void)state;
    assert_int_equal(s3_sign(&signing, headers, 1, &world.arena), 5);
    expect_in(headers[4], "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
    signing.url = "https://examplebucket.s3.amazonaws.com:443/?max-keys=2&prefix=J";
    assert_int_equal(s3_sign(&signing, headers, 0, &world.arena), 4);
    expect_in(headers[3], "Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
}

static void a_wrong_clock_is_corrected_or_named(void **state)
{
    const char *const date = "Date: Sat, 03 Feb 2001 04:05:06 GMT\r\n";

    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    script(204, date, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    script_error(403, "RequestTimeTooSkewed");
    assert_int_equal(remove_object(), STATUS_DENIED);
    expect_in(world.call.problem, "this machine's clock");
    assert_null(strstr(request(0), "x-amz-date: 2001"));
    script(403, date, "<Error><Code>RequestTimeTooSkewed</Code></Error>");
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    /* The correction lasts, and a refusal for another reason is not repeated. */
    script(403, date, NULL);
    assert_int_equal(remove_object(), STATUS_DENIED);
    expect_signed(0, "se:cret", "x-amz-date: 20010203T04");
}

static void content_range_says_which_bytes_have_come(void **state)
{
    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    script(200, "Content-Range: bytes 2-4/9\r\n", "345");
    assert_int_equal(get(2, 3), STATUS_OK);
    script(206, "content-range: bytes 0-2/9\r\n", "123");
    assert_int_equal(get(2, 3), STATUS_INVALID);
    assert_true(bytes_equal(buffer_bytes(&world.text), bytes_of("345", 3)));
}

static enum status remove_two(int status, const char *body)
{
    script(status, NULL, body);
    return store_remove_many(world.store, &world.call, TEXTS("a", "b/c"), 2);
}

static void many_objects_are_removed_by_one_request(void **state)
{
    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    assert_int_equal(remove_two(200, "<DeleteResult/>"), STATUS_OK);
    expect_signed(0, "se:cret", "POST /bucket?delete= HTTP");
    expect_in(request(0), "SignedHeaders=content-md5;");
    expect_in(request(0), "<Object><Key>pre/fix/a</Key></Object><Object><Key>pre/fix/b/c</Key></Object><Quiet>");
    assert_int_equal(remove_two(200, REMOVED(FAILED("NoSuchKey"))), STATUS_OK);
    assert_int_equal(remove_two(200, REMOVED(FAILED("NoSuchKey") FAILED("AccessDenied"))), STATUS_DENIED);
    assert_int_equal(remove_two(200, REMOVED(FAILED("InternalError"))), STATUS_IO);
    assert_int_equal(remove_two(200, FAILED("SlowDown")), STATUS_IO);
    assert_int_equal(remove_two(503, FAILED("SlowDown")), STATUS_BUSY);
    script_error(501, "NotImplemented");
    script(204, NULL, NULL);
    assert_int_equal(remove_two(204, NULL), STATUS_OK);
    expect_in(request(1), "DELETE /bucket/pre/fix/a ");
    expect_in(request(0), "DELETE /bucket/pre/fix/b/c ");
}

static void count_pause(const struct store_call *call)
{
    world.paused_ns += store_backoff_ns(call->failures, 0);
}

static void an_offline_call_backs_off_and_continues(void **state)
{
    (void)state;
    world.offline = true;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    script(200, NULL, PAGE(MORE("1") OBJECT("pre/fix/f/a")));
    script_error(503, "SlowDown");
    script(200, NULL, PAGE(LAST OBJECT("pre/fix/f/b")));
    assert_int_equal(list(NULL), STATUS_OK);
    expect_in(request(0), "start-after=pre%2Ffix%2Ff%2Fa ");
    s3_mock_script(&world.mock, (struct mock_response){.status = 206, .body = "12", .missing = 1});
    script(206, NULL, "123");
    assert_int_equal(get(0, 3), STATUS_OK);
    assert_true(bytes_equal(buffer_bytes(&world.text), bytes_of_string(STRING("f/a f/b 123"))));

    world.store->offline.back_off = count_pause;
    script_error(403, "AccessDenied");
    assert_true(remove_object() == STATUS_DENIED && world.paused_ns == 0);
    for (int i = 0; i < 30; i++) {
        script_error(503, "SlowDown");
    }
    assert_int_equal(remove_object(), STATUS_BUSY);
    assert_in_range(world.paused_ns / NS_PER_SECOND, 60, 120);
}

/* Returns only when three of them run at once. */
static enum status meet_others(void *barrier, size_t index, struct store_call *call)
{
    (void)pthread_barrier_wait(barrier);
    return index == 1 ? store_fail(call, STATUS_DENIED, "the second") : STATUS_OK;
}

static void offline_work_runs_in_parallel(void **state)
{
    pthread_barrier_t barrier;

    (void)state;
    world.offline = true;
    assert_int_equal(open_bucket("remote.log.reader.threads=3", KEYS), STATUS_OK);
    assert_int_equal(pthread_barrier_init(&barrier, NULL, 3), 0);
    assert_int_equal(store_for_each(world.store, &world.call, 3, meet_others, &barrier), STATUS_DENIED);
    assert_string_equal(world.call.problem, "the second");
    pthread_barrier_destroy(&barrier);
}

/* A store that is right up to the response with the index `wrong_at`. */
static enum status probe(size_t wrong_at, int status, const char *body)
{
    static const char *const right[] = {
        "", "", "", PROBED, "Written by", " millrace ", "doctor. It may be deleted.\n",
        (PAGE(LAST "<Contents><Key>pre/fix/f/0000000000000007-1</Key><Size>47</Size>"
                   "<LastModified>2024-02-29T12:00:01Z</LastModified></Contents>")),
        "", (REMOVED(""))};

    for (size_t i = 0; i < wrong_at; i++) {
        script(206, CHECKED, right[i]);
    }
    script(status, NULL, body);
    if (wrong_at < ARRAY_COUNT(right)) {
        script(200, NULL, REMOVED(""));
    }
    return store_probe(world.store, &world.call, "f/", 7);
}

static void the_probe_fails_where_a_reader_would(void **state)
{
    (void)state;
    assert_int_equal(open_bucket(NULL, KEYS), STATUS_OK);
    assert_int_equal(probe(10, 404, FAILED("NoSuchKey")), STATUS_OK);
    assert_int_equal(probe(4, 200, PROBED), STATUS_INVALID);
    expect_in(world.call.problem, "ignores the requested range");
    expect_in(request(0), "<Key>pre/fix/f/0000000000000007-2</Key>");
    assert_int_equal(probe(5, 206, "Written by"), STATUS_CORRUPT);
    assert_int_equal(probe(7, 200, PAGE(LAST)), STATUS_NOT_FOUND);
    assert_int_equal(probe(10, 200, PROBED), STATUS_INVALID);
    assert_int_equal(probe(10, 403, FAILED("AccessDenied")), STATUS_DENIED);
    expect_in(world.call.problem, "s3:ListBucket");
}

static void credentials_are_read_as_people_write_them(void **state)
{
    static const char *const files[] = {
        "aws_access_key_id=id\naws_secret_access_key=#a;b:=",
        "[other]\naws_session_token=no\n[default]\naws_access_key_id=id\naws_secret_access_key=#a;b:=",
        "[default]\raws_access_key_id = \"id\"\raws_secret_access_key = '#a;b:=' # rotated\r",
        "[ default ] ; main\n  AWS_ACCESS_KEY_ID: id\t; ours\n  Aws_Secret_Access_Key : #a;b:=\n#aws_session_token=no",
        "[profile default]\naws_access_key_id=id\naws_secret_access_key=#a;b:=\n[default2]\naws_access_key_id=no",
    };
    struct s3_keys keys;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        assert_true(s3_keys_from_file(&keys, bytes_of_string(string_of(files[i])), "default"));
        assert_string_equal(join(join(keys.id, keys.secret), keys.token), "id#a;b:=");
    }
    write_file("[default]\naws_access_key_id=a\naws_secret_access_key=b\n"
               "[backup]\naws_access_key_id=c\naws_secret_access_key=d\naws_security_token=e\n");
    assert_int_equal(open_bucket(join(S3 "credentials.file=", world.file), TEXTS("AWS_PROFILE=backup")), STATUS_OK);
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    expect_signed(0, "d", "x-amz-security-token: e\r\n");
    write_file("[other]\naws_access_key_id=a\naws_secret_access_key=b\n");
    expect_refusal(open_bucket(join(S3 "credentials.file=", world.file), TEXTS("AWS_PROFILE=none")), "in [none]");
    write_file("\357\273\277aws_access_key_id=a\naws_secret_access_key=b\n");
    assert_int_equal(open_bucket(join(S3 "credentials.file=", world.file), TEXTS("AWS_PROFILE=none")), STATUS_OK);
    write_file("\xff\xfe[");
    expect_refusal(open_bucket(join(S3 "credentials.file=", world.file), TEXTS("AWS_PROFILE=none")), "is UTF-16");
}

static void a_container_gets_its_keys_from_its_agent(void **state)
{
    const char *url = join(join("AWS_CONTAINER_CREDENTIALS_FULL_URI=", world.mock.url), "/v1/hidden");
    const char *token = "AWS_CONTAINER_AUTHORIZATION_TOKEN=Basic fixed";
    const char *file = join("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=", world.file);

    (void)state;
    assert_int_equal(open_bucket(NULL, TEXTS(url, token)), STATUS_OK);
    script(429, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_BUSY);
    expect_in(request(0), "GET /v1/hidden HTTP");
    expect_in(request(0), "Authorization: Basic fixed\r\n");
    expect_in(world.call.problem, "no credentials from the container's agent: HTTP status 429");
    write_file("first\n");
    assert_int_equal(open_bucket(NULL, TEXTS(url, token, file)), STATUS_OK);
    script(200, NULL, AGENT("one"));
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    expect_in(request(1), "Authorization: first\r\n");
    expect_signed(0, "one", "x-amz-security-token: t\r\n");
    write_file("second");
    script_error(400, "ExpiredToken");
    script(200, NULL, AGENT("two"));
    script(204, NULL, NULL);
    assert_int_equal(remove_object(), STATUS_OK);
    expect_in(request(1), "Authorization: second\r\n");
    expect_signed(0, "two", "DELETE");
    write_file("two\nlines");
    assert_int_equal(open_bucket(NULL, TEXTS(url, file)), STATUS_OK);
    assert_int_equal(remove_object(), STATUS_DENIED);
    expect_refusal(open_bucket(NULL, TEXTS(url, join(file, ".missing"))), ".missing");
}

/* These URLs are only compared. */
static void the_token_of_a_container_stays_on_its_host(void **state)
{
    static const char *const allowed[] = {"http://169.254.170.23/v1/credentials", "http://[fd00:ec2::23]/v1",
                                          "http://169.254.170.2/a", "http://localhost:80", "http://127.255.10.1:9/a@b",
                                          "http://[::1]/", "https://agent.invalid/a"};
    static const char *const refused[] = {"http://agent.invalid/", "http://169.254.170.24/", "http://127.0.0.1.invalid",
                                          "http://localhost:1@agent.invalid/", "http://127.0.0.256/", "http://127.0/",
                                          "http://localhost/a b", "file:///a", "localhost", "http://"};

    (void)state;
    assert_string_equal(s3_container_url(&world.arena, "/v2/a", allowed[0]), "http://169.254.170.2/v2/a");
    assert_null(s3_container_url(&world.arena, "3/a", NULL));
    for (size_t i = 0; i < ARRAY_COUNT(allowed); i++) {
        assert_string_equal(s3_container_url(&world.arena, NULL, allowed[i]), allowed[i]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++) {
        assert_null(s3_container_url(&world.arena, NULL, refused[i]));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(requests_are_signed_and_share_a_connection),
        TEST(every_upload_is_verified),
        TEST(errors_are_told_apart),
        TEST(a_refused_crc_is_replaced_by_md5),
        TEST(a_name_that_was_just_changed_is_changed_again_after_a_second),
        TEST(an_ignored_crc_is_remembered_although_the_repetition_fails),
        TEST(only_uploads_ask_for_encryption),
        TEST(incomplete_responses_give_no_bytes),
        TEST(a_listing_follows_its_tokens),
        TEST(a_malformed_listing_is_not_an_empty_one),
        TEST(a_file_of_credentials_is_read_again),
        TEST(a_web_identity_is_exchanged_and_renewed),
        TEST(the_instance_metadata_service_is_asked_only_on_request),
        TEST(unusable_settings_are_refused),
        TEST(amazon_is_addressed_by_the_host_name),
        TEST(signatures_equal_those_of_amazon),
        TEST(a_wrong_clock_is_corrected_or_named),
        TEST(content_range_says_which_bytes_have_come),
        TEST(many_objects_are_removed_by_one_request),
        TEST(an_offline_call_backs_off_and_continues),
        TEST(offline_work_runs_in_parallel),
        TEST(the_probe_fails_where_a_reader_would),
        TEST(credentials_are_read_as_people_write_them),
        TEST(a_container_gets_its_keys_from_its_agent),
        TEST(the_token_of_a_container_stays_on_its_host),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
