/* See token_user.h. */
#include "common/security/token_user.h"

#include "common/metadata/acls.h"
#include "common/metadata/logins.h"

void token_user_complete(struct jwt_verdict *verdict, const struct bearer_rules *rules, const struct image *image,
                         struct arena *arena)
{
    if (verdict->why == NULL && !rules->shares_names && image_has_user(image, verdict->subject)) {
        *verdict = (struct jwt_verdict){.why = BEARER_NAME_TAKEN};
    }
    jwt_read_groups(verdict, image_groups_claim(image), arena);
}
