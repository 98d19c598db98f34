/* The balance.* settings: the value set for the whole cluster at run time, or else the controller's own. */
#ifndef BALANCER_SETTINGS_H
#define BALANCER_SETTINGS_H

#include "common/config/config.h"
#include "common/metadata/image.h"

enum balancer_mode { BALANCER_OFF, BALANCER_HEAL, BALANCER_FULL };

struct balancer_settings {
    enum balancer_mode mode;
    bool paused;
    uint64_t heal_delay_ns;
    uint64_t interval_ns;
    uint64_t window_ns;
    uint64_t cooldown_ns;
    int64_t load_min;  /* bytes per second */
    int64_t move_rate; /* bytes per second */
    int32_t disk_percent;
    int32_t moves_per_node;
};

struct balancer_settings balancer_settings_read(const struct image *image, const struct config *config);
/* The text of any of the settings, borrowed from the image or the config; null for a list that is not set. */
struct string balancer_setting(const struct image *image, const struct config *config, const char *key);

#endif
