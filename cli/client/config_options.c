/* See config_options.h. */
#include "cli/client/config_options.h"

#include "common/base/memory.h"

bool config_options_take(const struct cli *cli, struct create_topics_request_topics_configs **configs, int32_t *count)
{
    size_t at = 0;

    *configs = memory_alloc_zero(cli->arguments.option_count + 1, sizeof(**configs));
    *count = 0;
    for (const char *pair; (pair = arguments_next(&cli->arguments, "config", &at)) != NULL;) {
        const char *equals = strchr(pair, '=');

        if (equals == NULL || equals == pair) {
            cli_error("--config: \"%s\" is not KEY=VALUE", pair);
            cli_hint("for example --config retention.ms=3600000");
            return false;
        }
        const struct string name = {pair, (size_t)(equals - pair)};
        int32_t slot = 0;

        /* The last value of a key counts, as the parser has warned; a server would refuse two. */
        while (slot < *count && !string_equal((*configs)[slot].name, name)) {
            slot++;
        }
        (*configs)[slot].name = name;
        (*configs)[slot].value = string_of(equals + 1);
        *count += slot == *count ? 1 : 0;
    }
    return true;
}
