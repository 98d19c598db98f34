/* What endings need of part `admin`. */
#ifndef SIM_PART_ADMIN_H
#define SIM_PART_ADMIN_H

#include "tests/sim/scene.h"

/* For an ending that has stopped all clients: the operator removes the throttles and cordons that restored metadata has
 * brought back, if any. False: the world has failed. */
bool admin_clean_up_again(struct scene *scene);

#endif
