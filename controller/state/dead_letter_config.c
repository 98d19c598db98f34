/* See dead_letter_config.h. */
#include "controller/state/dead_letter_config.h"

#include "common/client/resolved_letters.h"
#include "common/metadata/dead_letter_owner.h"

struct string dead_letter_config_denial(const struct decision *decision, struct string group_id, struct string topic)
{
    const struct string denial = decision_denial(decision, ACL_WRITE, ACL_TOPIC, topic);
    const struct acl_view *rights = decision->rights;

    if (denial.data != NULL || rights == NULL || rights->groups.size == 0 ||
        dead_letter_topic_is_own(group_id, topic)) {
        return denial;
    }
    const struct acl_view own = acl_view_of(rights->set, rights->principal, rights->address, rights->allow_if_no_acl);

    if (acl_view_allows(&own, ACL_WRITE, ACL_TOPIC, topic)) {
        return STRING_NULL;
    }
    const struct string lacking = decision->deny(decision->request, ACL_WRITE, ACL_TOPIC, topic);

    return arena_format(decision->arena,
                        "%.*s The ACL of a group is not enough, because dead letters are written without the token.",
                        STRING_ARGS(lacking));
}

static void store_if_changed(const struct decision *decision, struct string group_id, struct string key,
                             struct string value)
{
    if (!string_equal(image_config(decision->image, CONFIG_GROUP, group_id, key), value)) {
        decision_set_config(decision, CONFIG_GROUP, group_id, key, value);
    }
}

bool dead_letter_config_change(const struct decision *decision, struct string group_id,
                               const struct config_image *change)
{
    const struct string key = STRING(GROUP_CONFIG_DEAD_LETTER_OWNER);
    const struct string verified_key = STRING(GROUP_CONFIG_DEAD_LETTER_VERIFIED);
    const struct acl_view *rights = decision->rights;
    struct string value = STRING_NULL;

    if (!string_is(change->name, GROUP_CONFIG_DEAD_LETTER_TOPIC)) {
        return !string_equal(change->name, key) && !string_equal(change->name, verified_key);
    }
    if (change->value.size > 0 && rights != NULL) {
        const struct dead_letter_owner owner = {change->value, rights->address, rights->principal};

        value = dead_letter_owner_format(&owner, decision->arena);
    }
    const bool verified = value.data != NULL && dead_letter_topic_is_own(group_id, change->value) &&
                          acl_view_allows(rights, ACL_DESCRIBE, ACL_TOPIC, group_id);

    store_if_changed(decision, group_id, key, value);
    store_if_changed(decision, group_id, verified_key, verified ? value : STRING_NULL);
    return true;
}

void dead_letter_config_undelete(const struct decision *decision, struct uuid from, struct uuid to)
{
    const struct string key = STRING(GROUP_CONFIG_RESOLVED_LETTERS);
    char old_id[UUID_TEXT_SIZE + 1];

    (void)uuid_format(from, old_id);
    for (size_t i = 0; i < image_config_resource_count(decision->image, CONFIG_GROUP); i++) {
        const struct string group_id = image_config_resource_at(decision->image, CONFIG_GROUP, i);
        const struct string list = image_config(decision->image, CONFIG_GROUP, group_id, key);

        if (list.size == 0 || memmem(list.data, list.size, old_id, UUID_TEXT_SIZE) == NULL ||
            !decision_has_room(decision, list.size + group_id.size)) {
            continue;
        }
        decision_set_config(decision, CONFIG_GROUP, arena_copy_string(decision->arena, group_id), key,
                            resolved_letters_for_copy(&(struct resolved_letters){list, from}, to, decision->arena));
    }
}

static bool letter_list_fits(struct string list, size_t entries_max)
{
    size_t entries = 1;

    for (size_t i = 0; i < list.size; i++) {
        entries += list.data[i] == ',' ? 1 : 0;
    }
    return entries <= entries_max && list.size <= CONFIG_VALUE_MAX;
}

struct string dead_letter_config_fit(const struct decision *decision, struct string group_id, struct string list)
{
    const struct image *image = decision->image;
    const struct string name = image_config(image, CONFIG_GROUP, group_id, STRING(GROUP_CONFIG_DEAD_LETTER_TOPIC));
    const struct topic_image *topic = name.size > 0 ? image_topic_by_name(image, name) : NULL;

    if (!letter_list_fits(list, RESOLVED_UNFOLDED_MAX) && topic != NULL) {
        list = resolved_letters_fold(&(struct resolved_letters){list, topic_image_id(topic)}, decision->arena);
    }
    return letter_list_fits(list, CONFIG_ITEMS_MAX) ? list : STRING_NULL;
}
