/* Requests that look at the metadata. */
#include "common/rpc/server/image_request.h"

struct look {
    struct image *image;
    void (*look)(struct rpc_request *request, const struct image *image);
};

static void look_forget(struct rpc_request *request)
{
    image_unref(((const struct look *)request->aside)->image);
}

static void look_aside(struct rpc_request *request)
{
    /* The request and its memory may be gone when `look` returns. */
    const struct look look = *(const struct look *)request->aside;

    request->forget = NULL;
    look.look(request, look.image);
    image_unref(look.image);
}

void rpc_request_look(struct rpc_request *request, const struct image *image, size_t things,
                      void (*look)(struct rpc_request *request, const struct image *image))
{
    struct look *later;

    if (things <= RPC_LOOK_AT_ONCE) {
        look(request, image);
        return;
    }
    later = arena_need(&request->arena, 1, sizeof(*later));
    *later = (struct look){.image = image_ref(image), .look = look};
    request->aside = later;
    request->forget = look_forget;
    request->large = true; /* a few bytes may ask for everything: it begins when there is room for that */
    rpc_request_run_aside(request, look_aside);
}
