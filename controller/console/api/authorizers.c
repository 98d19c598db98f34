/* See authorizers.h. */
#include "controller/console/api/authorizers.h"

#include "common/base/memory.h"
#include "common/metadata/acls.h"
#include "common/wire/error.h"
#include "controller/console/sample/clock.h"
#include "wire/describe_acls.h"

#include <pthread.h>

#define TIMEOUT_MS 2000
/* The pause before a silent node is asked again: short while no node has told, because users are locked out. */
#define RETRY_SOON_MS 500
#define RETRY_LATER_MS 30000

struct answer {
    int32_t node;
    int64_t epoch;
    int64_t asked_ms; /* 0: never */
    enum authorizer_state state;
    const struct call *call; /* while it is asked */
};

struct authorizers {
    struct link_settings *links;
    pthread_mutex_t lock;
    int64_t offset;         /* of the newest image seen */
    struct answer *answers; /* for each node of that image */
    size_t count;
};

struct authorizers *authorizers_create(struct link_settings *links)
{
    struct authorizers *authorizers = memory_alloc_zero(1, sizeof(*authorizers));

    authorizers->links = links;
    authorizers->offset = INT64_MIN;
    pthread_mutex_init(&authorizers->lock, NULL);
    return authorizers;
}

void authorizers_destroy(struct authorizers *authorizers)
{
    pthread_mutex_destroy(&authorizers->lock);
    memory_free(authorizers->answers);
    memory_free(authorizers);
}

static void follow_image(struct authorizers *authorizers, const struct image *image)
{
    struct answer *answers = memory_alloc_zero(image_broker_count(image) + 1, sizeof(*answers));

    for (size_t n = 0; n < image_broker_count(image); n++) {
        const struct broker_image *node = image_broker_at(image, n);

        answers[n] = (struct answer){.node = node->id, .epoch = node->epoch};
        for (size_t i = 0; i < authorizers->count; i++) {
            if (authorizers->answers[i].node == node->id && authorizers->answers[i].epoch == node->epoch) {
                answers[n] = authorizers->answers[i];
            }
        }
    }
    memory_free(authorizers->answers);
    authorizers->answers = answers;
    authorizers->count = image_broker_count(image);
    authorizers->offset = image_offset(image);
}

static enum authorizer_state state_of(const struct authorizers *authorizers)
{
    enum authorizer_state state = AUTHORIZER_UNKNOWN;

    for (size_t i = 0; i < authorizers->count; i++) {
        state = authorizers->answers[i].state > state ? authorizers->answers[i].state : state;
    }
    return state;
}

/* A node without an authorizer refuses any DescribeAcls. This one selects next to nothing. */
static void ask_nodes(struct authorizers *authorizers, const struct image *image)
{
    const struct describe_acls_request body = {.resource_type_filter = ACL_CLUSTER,
                                               .pattern_type_filter = ACL_LITERAL,
                                               .principal_filter = STRING(""),
                                               .operation = ACL_DESCRIBE,
                                               .permission_type = ACL_ALLOW};
    const int64_t pause_ms = state_of(authorizers) == AUTHORIZER_UNKNOWN ? RETRY_SOON_MS : RETRY_LATER_MS;
    struct answer *const end = authorizers->answers + authorizers->count;
    struct link *link = NULL;

    for (struct answer *answer = authorizers->answers; answer < end; answer++) {
        const struct broker_image *node = image_broker(image, answer->node);

        if (answer->state != AUTHORIZER_UNKNOWN || node == NULL || node->fenced || node->epoch != answer->epoch ||
            (answer->asked_ms != 0 && clock_now_ms() - answer->asked_ms < pause_ms)) {
            continue;
        }
        if (link == NULL) {
            link = link_create(authorizers->links);
            link_begin(link, image, NULL);
        }
        answer->call = link_add(link, node_server(answer->node), API_DESCRIBE_ACLS, 3, &body);
    }
    if (link == NULL) {
        return;
    }
    link_wait(link, TIMEOUT_MS);
    for (struct answer *answer = authorizers->answers; answer < end; answer++) {
        const struct describe_acls_response *response = answer->call != NULL ? answer->call->response : NULL;

        if (response != NULL) {
            answer->state = response->error_code == ERROR_SECURITY_DISABLED ? AUTHORIZER_ABSENT : AUTHORIZER_PRESENT;
        } else if (answer->call != NULL && answer->call->status == STATUS_UNSUPPORTED) {
            answer->state = AUTHORIZER_ABSENT; /* a release without ACLs */
        }
        answer->asked_ms = answer->call != NULL ? clock_now_ms() : answer->asked_ms;
        answer->call = NULL;
    }
    link_end(link);
    link_destroy(link);
}

enum authorizer_state authorizers_of_nodes(struct authorizers *authorizers, const struct image *image)
{
    enum authorizer_state state;

    pthread_mutex_lock(&authorizers->lock);
    if (image_offset(image) > authorizers->offset) {
        follow_image(authorizers, image);
    }
    ask_nodes(authorizers, image);
    /* A new cluster has no node that could have an authorizer. */
    state = authorizers->count + acl_set_count(image_acls(image)) == 0 ? AUTHORIZER_ABSENT : state_of(authorizers);
    pthread_mutex_unlock(&authorizers->lock);
    return state;
}
