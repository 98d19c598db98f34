/* See settings.h. */
#include "controller/balancer/settings.h"

#include "common/config/cluster/topic_config.h"
#include "common/env/env.h"

struct string balancer_setting(const struct image *image, const struct config *config, const char *key)
{
    const struct string text = image_config(image, CONFIG_BROKER, STRING(""), string_of(key));

    return text.data != NULL ? text : config_find(config, string_of(key))->value.text;
}

struct balancer_settings balancer_settings_read(const struct image *image, const struct config *config)
{
    const struct topic_config_sources sources = {.image = image, .config = config, .broker_id = -1};
    const struct string mode = balancer_setting(image, config, "balance.mode");

    return (struct balancer_settings){
        .mode = string_is(mode, "full") ? BALANCER_FULL : string_is(mode, "heal") ? BALANCER_HEAL : BALANCER_OFF,
        .paused = string_is(balancer_setting(image, config, "balance.paused"), "true"),
        .heal_delay_ns = (uint64_t)node_config_number(&sources, "balance.heal.delay.ms") * NS_PER_MS,
        .interval_ns = (uint64_t)node_config_number(&sources, "balance.interval.ms") * NS_PER_MS,
        .window_ns = (uint64_t)node_config_number(&sources, "balance.load.window.ms") * NS_PER_MS,
        .cooldown_ns = (uint64_t)node_config_number(&sources, "balance.cooldown.ms") * NS_PER_MS,
        .load_min = node_config_number(&sources, "balance.load.min.rate"),
        .move_rate = node_config_number(&sources, "balance.move.rate"),
        .disk_percent = (int32_t)node_config_number(&sources, "balance.disk.max.percent"),
        .moves_per_node = (int32_t)node_config_number(&sources, "balance.moves.per.node"),
    };
}
