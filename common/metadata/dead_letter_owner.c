/* See dead_letter_owner.h. The value is "TOPIC ADDRESS PRINCIPAL"; only the principal may contain a space. */
#include "common/metadata/dead_letter_owner.h"

#include "common/sasl/membership.h"

struct string dead_letter_owner_format(const struct dead_letter_owner *owner, struct arena *arena)
{
    const struct string head =
        arena_format(arena, "%.*s %.*s ", STRING_ARGS(owner->topic), STRING_ARGS(owner->address));
    char *text = arena_need(arena, head.size + owner->principal.size, 1);

    /* A format would cut the principal at a zero byte, and so name another user. */
    memcpy(text, head.data, head.size);
    memcpy(text + head.size, owner->principal.data, owner->principal.size);
    return (struct string){text, head.size + owner->principal.size};
}

static bool take_word(struct string *rest, struct string *word)
{
    const char *space = rest->size > 0 ? memchr(rest->data, ' ', rest->size) : NULL;

    if (space == NULL) {
        return false;
    }
    *word = (struct string){rest->data, (size_t)(space - rest->data)};
    *rest = (struct string){space + 1, rest->size - word->size - 1};
    return true;
}

bool dead_letter_owner_parse(struct string value, struct dead_letter_owner *owner)
{
    owner->principal = value;
    return take_word(&owner->principal, &owner->topic) && take_word(&owner->principal, &owner->address) &&
           string_starts_with(owner->principal, STRING(PRINCIPAL_PREFIX));
}

static struct string group_setting(const struct image *image, struct string group_id, const char *key)
{
    return image_config(image, CONFIG_GROUP, group_id, string_of(key));
}

bool dead_letter_owner_find(const struct image *image, struct string group_id, struct dead_letter_owner *owner)
{
    return dead_letter_owner_parse(group_setting(image, group_id, GROUP_CONFIG_DEAD_LETTER_OWNER), owner) &&
           string_equal(owner->topic, group_setting(image, group_id, GROUP_CONFIG_DEAD_LETTER_TOPIC));
}

bool dead_letter_topic_is_own(struct string group_id, struct string topic)
{
    const struct string prefix = STRING("dlq.");

    return string_starts_with(topic, prefix) &&
           string_equal(group_id, (struct string){topic.data + prefix.size, topic.size - prefix.size});
}

bool dead_letters_are_readable(const struct image *image, const struct acl_view *reader, struct string topic)
{
    const struct string letters = group_setting(image, topic, GROUP_CONFIG_DEAD_LETTER_TOPIC);
    const struct string mark = group_setting(image, topic, GROUP_CONFIG_DEAD_LETTER_VERIFIED);
    struct dead_letter_owner owner;

    if (letters.size == 0 || !dead_letter_topic_is_own(topic, letters) || string_is(mark, DEAD_LETTER_UNPROVEN) ||
        !string_is(group_setting(image, topic, "errors.deadletterqueue.copy.record.enable"), "true") ||
        !acl_view_allows(reader, ACL_READ, ACL_TOPIC, letters)) {
        return false;
    }
    if (!dead_letter_owner_find(image, topic, &owner) ||
        string_equal(mark, group_setting(image, topic, GROUP_CONFIG_DEAD_LETTER_OWNER))) {
        return true;
    }
    /* Controllers before 0.7.0 did not check this right at the set-up, so the owner must have it now. */
    const struct acl_view rights = acl_view_of(reader->set, owner.principal, owner.address, reader->allow_if_no_acl);

    return acl_view_allows(&rights, ACL_DESCRIBE, ACL_TOPIC, topic);
}
