/* ApiVersions (KIP-35, KIP-584): what this controller offers, and the features that the cluster has finalized. */
#include "common/rpc/server/apis/api_versions.h"

#include "controller/api/api.h"
#include "controller/state/feature_table.h"

void api_api_versions(struct rpc_request *request)
{
    const struct machine *machine = api_machine(request);
    size_t feature_count;
    const struct feature_support *supported = features_supported(&feature_count);
    struct rpc_feature *features = arena_need(&request->arena, feature_count, sizeof(*features));
    size_t count;
    const struct rpc_route *routes = api_routes(&count);

    for (size_t i = 0; i < feature_count; i++) {
        features[i] = (struct rpc_feature){.name = supported[i].name,
                                           .level_min = supported[i].level_min,
                                           .level_max = supported[i].level_max,
                                           .finalized = image_feature(machine->image, string_of(supported[i].name))};
    }
    rpc_answer_api_versions(request, routes, count, features, feature_count, image_offset(machine->image),
                            string_of(machine->options.cluster_id), machine->options.quorum.id);
    rpc_request_complete(request);
}
