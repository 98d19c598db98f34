/* See dev_options.h. */
#include "cli/dev/dev_options.h"

#define DIR_OPTION {"dir", 0, "PATH", "directory of the cluster (default .local)"}

const struct option dev_up_options[] = {
    {"controllers", 0, "N", "number of controllers (default 3)"},
    {"nodes", 0, "N", "number of storage nodes (default 3)"},
    {"port", 0, "PORT", "port of the first node (default 9092); further nodes add 1000 each, controllers add 1"},
    {"secure", 0, NULL, "enable TLS, SASL and ACLs, with a generated certificate authority and administrator"},
    {"tiered", 0, NULL, "enable tiered storage, with a folder in the cluster's directory as the object store"},
    {"store", 0, "PATH|URL", "like --tiered, with this folder or s3:// URL; its objects outlive the cluster"},
    {"registry", 0, NULL, "serve a schema registry, by default on port 8081; also for an existing cluster"},
    {"restore-from-store", 0, "CLUSTER-ID",
     "begin with one controller and the contents of this cluster, which has written to --store"},
    {"set", 0, "KEY=VALUE", "a setting for the nodes" MAY_BE_REPEATED},
    {"set-controller", 0, "KEY=VALUE", "a setting for the controllers" MAY_BE_REPEATED},
    DIR_OPTION,
    NO_OPTION,
};
const struct example dev_up_examples[] = {
    {"dev up", "start three controllers and three nodes in ./.local, or those that have stopped"},
    {"dev up --secure", "start with TLS, SASL and ACLs; the administrator's settings are in .local/client.properties"},
    {"dev up --tiered", "start with tiered storage; topics then accept remote.storage.enable=true"},
    {"dev up --controllers 1 --nodes 1 --dir /srv/try --port 19092",
     "start a small cluster with its own directory and ports"},
    NO_EXAMPLE,
};
const struct option dev_run_options[] = {
    {"controllers", 0, "N", "number of controllers (default 1)"},
    {"nodes", 0, "N", "number of storage nodes (default 1)"},
    {"secure", 0, NULL, "enable TLS, SASL and ACLs, with a generated certificate authority and administrator"},
    {"tiered", 0, NULL, "enable tiered storage, with a folder in the cluster's directory as the object store"},
    {"store", 0, "PATH|URL", "like --tiered, with this folder or s3:// URL; its objects outlive the cluster"},
    {"set", 0, "KEY=VALUE", "a setting for the nodes" MAY_BE_REPEATED},
    {"set-controller", 0, "KEY=VALUE", "a setting for the controllers" MAY_BE_REPEATED},
    {"registry", 0, NULL, "serve a schema registry"},
    {"dir", 0, "PATH", "directory of the cluster (default: a temporary one, in memory if space allows)"},
    NO_OPTION,
};
const struct example dev_run_examples[] = {
    {"dev run", "run until Ctrl-C"},
    {"dev run --nodes 3 -o json",
     "in a test: read the first output line, then keep standard input open while using the cluster"},
    NO_EXAMPLE,
};
const struct option dev_add_options[] = {
    {"observer", 0, NULL, "do not make the controller a voter"},
    DIR_OPTION,
    NO_OPTION,
};
const struct option dev_down_options[] = {
    {"purge", 0, NULL, "also remove data, logs and settings"},
    YES_OPTION,
    DIR_OPTION,
    NO_OPTION,
};
const struct option dev_options[] = {DIR_OPTION, NO_OPTION};
const struct option dev_logs_options[] = {
    {"lines", 'n', "N", "number of lines per log (default 20)"},
    DIR_OPTION,
    NO_OPTION,
};
const struct example dev_kill_examples[] = {
    {"dev kill node 2", "simulate a crash of node 2; follow the failover with millrace status --watch"},
    NO_EXAMPLE,
};
const struct example dev_restart_examples[] = {
    {"dev restart node 2", "stop node 2 if it is running, start it, and wait until it is ready"},
    {"dev restart", "restart all servers, one at a time"},
    NO_EXAMPLE,
};
const struct example dev_logs_examples[] = {
    {"dev logs", "show the last lines of every log"},
    {"dev logs controller 101 -n 100", "show the last 100 lines of one controller's log"},
    NO_EXAMPLE,
};
