/* SCRAM users. */
#include "common/acl/acl_input.h"
#include "common/runtime/runtime.h"
#include "common/sasl/scram_pair.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "wire/alter_user_scram_credentials.h"

#define CREDENTIALS_MAX 2

OUTCOME_OF_FIRST(user_outcome, alter_user_scram_credentials_response, results)

void list_users(struct request *request)
{
    const struct image *image = request->loop.image;
    const size_t count = image_credential_count(image);
    struct string *mechanisms = arena_need(request->arena, count + 1, sizeof(*mechanisms));
    struct table *table = table_create(request->scratch, &user_rows);

    for (size_t i = 0; i < count; i++) {
        const struct credential_image *credential = image_credential_at(image, i);

        if (i == 0 || !string_equal(credential->user, image_credential_at(image, i - 1)->user)) {
            table_add(table, &(struct user_row){.name = credential->user, .mechanisms = {&mechanisms[i], 0}});
        }
        mechanisms[i] = string_of(sasl_mechanism_name((enum sasl_mechanism)credential->mechanism));
        ((struct user_row *)table_row(table, table->count - 1))->mechanisms.count++;
    }
    respond_list(request, table, STRING_NULL);
}

/* One request names both mechanisms, because the controller answers a change of one by deleting the other. */
static void change_user(struct request *request, const struct alter_user_scram_credentials_request *body)
{
    (void)request_change(request, &(struct api_call){API_ALTER_USER_SCRAM_CREDENTIALS, 0, true, body, user_outcome},
                         false);
}

void set_user(struct request *request)
{
    const struct string name = body_text(request, "name", TEXT_MAX, REQUIRED);
    const struct string password = body_text(request, "password", TEXT_MAX, REQUIRED);
    struct alter_user_scram_credentials_request_upsertions upsertions[CREDENTIALS_MAX];
    uint8_t salts[CREDENTIALS_MAX][SCRAM_PAIR_SALT_SIZE];
    struct scram_key salted[CREDENTIALS_MAX];

    if (request->failed) {
        return;
    }
    runtime_fill_random(salts, sizeof(salts));
    for (int i = 0; i < CREDENTIALS_MAX; i++) {
        const enum sasl_mechanism mechanism = i == 0 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;

        upsertions[i] = (struct alter_user_scram_credentials_request_upsertions){
            .name = name,
            .mechanism = (int8_t)mechanism,
            .iterations = SCRAM_PAIR_ITERATIONS,
            .salt = {salts[i], sizeof(salts[i])},
            .salted_password = {salted[i].data, scram_key_size(mechanism)}};
        scram_salt_password(mechanism, bytes_of_string(password), upsertions[i].salt, SCRAM_PAIR_ITERATIONS,
                            &salted[i]);
    }
    change_user(request, &(struct alter_user_scram_credentials_request){.upsertions = upsertions,
                                                                        .upsertions_count = CREDENTIALS_MAX});
    scram_cleanse(salted, sizeof(salted));
    const char *warning = acl_user_name_warning(name);

    respond_warned(request, warning != NULL ? string_of(warning) : STRING_NULL);
}

void delete_user(struct request *request)
{
    const struct string name = query_text(request, "name", TEXT_MAX, REQUIRED);
    struct alter_user_scram_credentials_request_deletions deletions[CREDENTIALS_MAX];
    int32_t count = 0;

    /* The controller is asked in any case: it checks the right before it says that there is no such user. */
    for (int8_t mechanism = SASL_SCRAM_SHA_256; mechanism <= (int8_t)SASL_SCRAM_SHA_512; mechanism++) {
        if (image_credential(request->loop.image, name, mechanism) != NULL ||
            (mechanism == SASL_SCRAM_SHA_512 && count == 0)) {
            deletions[count++] =
                (struct alter_user_scram_credentials_request_deletions){.name = name, .mechanism = mechanism};
        }
    }
    change_user(request,
                &(struct alter_user_scram_credentials_request){.deletions = deletions, .deletions_count = count});
    respond_done(request);
}
