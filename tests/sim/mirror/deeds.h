/* What happens to the sites while one copies the other. The functions run the world, as those of trial.h do. */
#ifndef SIM_DEEDS_H
#define SIM_DEEDS_H

#include "common/acl/acl.h"

#define TRIAL_ACLS 4

struct trial;

/* Creates the topics and ACLs that the deeds need. */
bool deeds_install(struct trial *trial);
/* Does the deeds of the plan in a random order, with a look at the status after each. */
bool deeds_do(struct trial *trial);
/* Ends the limits and the revocation again, because a request that began one may have arrived a second time. */
bool deeds_lift(struct trial *trial);
/* Creates or deletes each of the ACLs below at random. */
bool deeds_change_acls(struct trial *trial);
/* The ACLs that come and go at the source; the last is one of the cluster. */
struct acl deeds_acl(unsigned index);
/* Without faults or writers: two unclean elections at the source, of which the second brings back the first leader's
 * log. The copy has followed the leader in between, and its last batch differs only by a higher leader epoch. */
bool deeds_return_to_former_leader(struct trial *trial);

#endif
