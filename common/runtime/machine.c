/* Finds this machine's reachable address from its interfaces, routes and host name. The only network traffic is the
 * lookup of that name, if the system uses a name server. */
#include "common/runtime/machine.h"

#include "common/base/bytes.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ADDRESSES_MAX 64
#define ROUTE_LINE_MAX 512

static bool address_leads_here(const struct address *address)
{
    if (address->as.any.sa_family == AF_INET) {
        const uint32_t v4 = ntohl(address->as.v4.sin_addr.s_addr);

        return v4 >> 24 != 127 && v4 >> 16 != 0xa9fe && v4 != 0;
    }
    return address->as.any.sa_family == AF_INET6 && !IN6_IS_ADDR_LOOPBACK(&address->as.v6.sin6_addr) &&
           !IN6_IS_ADDR_LINKLOCAL(&address->as.v6.sin6_addr) && !IN6_IS_ADDR_UNSPECIFIED(&address->as.v6.sin6_addr);
}

/* The same host, whatever the port. */
static bool address_same_host(const struct address *a, const struct address *b)
{
    if (a->as.any.sa_family != b->as.any.sa_family) {
        return false;
    }
    return a->as.any.sa_family == AF_INET
               ? a->as.v4.sin_addr.s_addr == b->as.v4.sin_addr.s_addr
               : memcmp(&a->as.v6.sin6_addr, &b->as.v6.sin6_addr, sizeof(struct in6_addr)) == 0;
}

static bool machine_is_named(const struct machine *machine)
{
    for (size_t i = 0; i < machine->named_count; i++) {
        for (size_t k = 0; k < machine->address_count; k++) {
            if (address_leads_here(&machine->named[i]) &&
                address_same_host(&machine->named[i], &machine->addresses[k].address)) {
                return true;
            }
        }
    }
    return false;
}

static void host_format(const struct address *address, char host[RUNTIME_HOST_MAX])
{
    const void *digits = address->as.any.sa_family == AF_INET ? (const void *)&address->as.v4.sin_addr
                                                              : (const void *)&address->as.v6.sin6_addr;

    (void)inet_ntop(address->as.any.sa_family, digits, host, RUNTIME_HOST_MAX);
}

bool machine_reach(const struct machine *machine, char host[RUNTIME_HOST_MAX])
{
    const struct machine_address *found = NULL;

    if (machine_is_named(machine)) {
        snprintf(host, RUNTIME_HOST_MAX, "%s", machine->name);
        return true;
    }
    for (size_t i = 0; i < machine->address_count; i++) {
        const struct machine_address *next = &machine->addresses[i];
        const bool routed = strcmp(next->interface, machine->route) == 0;

        if (address_leads_here(&next->address) &&
            (found == NULL || (routed && strcmp(found->interface, machine->route) != 0))) {
            found = next;
        }
    }
    if (found != NULL) {
        host_format(&found->address, host);
    }
    return found != NULL;
}

static size_t machine_addresses(struct machine_address *addresses)
{
    struct ifaddrs *interfaces;
    size_t count = 0;

    if (getifaddrs(&interfaces) != 0) {
        return 0;
    }
    for (const struct ifaddrs *next = interfaces; next != NULL && count < ADDRESSES_MAX; next = next->ifa_next) {
        struct machine_address *address = &addresses[count];

        if (next->ifa_addr == NULL || (next->ifa_flags & IFF_UP) == 0 ||
            (next->ifa_addr->sa_family != AF_INET && next->ifa_addr->sa_family != AF_INET6)) {
            continue;
        }
        memset(address, 0, sizeof(*address));
        address->address.size = next->ifa_addr->sa_family == AF_INET ? sizeof(struct sockaddr_in)
                                                                     : sizeof(struct sockaddr_in6);
        memcpy(&address->address.as, next->ifa_addr, address->address.size);
        snprintf(address->interface, sizeof(address->interface), "%s", next->ifa_name);
        count++;
    }
    freeifaddrs(interfaces);
    return count;
}

/* Columns of the system's table of routes. */
enum route_column { ROUTE_INTERFACE, ROUTE_DESTINATION = 1, ROUTE_METRIC = 6, ROUTE_MASK = 7, ROUTE_COLUMNS };

/* Splits a line at its blanks. False: it has fewer columns. */
static bool route_read(const char *line, struct string columns[ROUTE_COLUMNS])
{
    for (int i = 0; i < ROUTE_COLUMNS; i++) {
        line += strspn(line, " \t");
        columns[i] = (struct string){line, strcspn(line, " \t\n")};
        line += columns[i].size;
    }
    return columns[ROUTE_MASK].size > 0;
}

/* Whether the first of two numbers without leading zeros is smaller. */
static bool route_is_nearer(struct string metric, struct string other)
{
    return metric.size != other.size ? metric.size < other.size : string_compare(metric, other) < 0;
}

/* The interface of the default route of IPv4: the one with the smallest metric, if there are several. */
static void machine_route(char interface[IF_NAMESIZE])
{
    FILE *routes = fopen("/proc/net/route", "re");
    char line[ROUTE_LINE_MAX];
    char least[ROUTE_LINE_MAX] = "";

    interface[0] = '\0';
    while (routes != NULL && fgets(line, sizeof(line), routes) != NULL) {
        struct string columns[ROUTE_COLUMNS];

        if (route_read(line, columns) && string_is(columns[ROUTE_DESTINATION], "00000000") &&
            string_is(columns[ROUTE_MASK], "00000000") && columns[ROUTE_INTERFACE].size < IF_NAMESIZE &&
            (interface[0] == '\0' || route_is_nearer(columns[ROUTE_METRIC], string_of(least)))) {
            snprintf(interface, IF_NAMESIZE, "%.*s", STRING_ARGS(columns[ROUTE_INTERFACE]));
            snprintf(least, sizeof(least), "%.*s", STRING_ARGS(columns[ROUTE_METRIC]));
        }
    }
    if (routes != NULL) {
        fclose(routes);
    }
}

const char *runtime_host_name(char name[RUNTIME_HOST_MAX])
{
    name[RUNTIME_HOST_MAX - 1] = '\0';
    return gethostname(name, RUNTIME_HOST_MAX - 1) == 0 && name[0] != '\0' ? name : NULL;
}

bool runtime_reachable_host(char *host)
{
    struct machine_address addresses[ADDRESSES_MAX];
    struct address named[ADDRESSES_MAX];
    char name[RUNTIME_HOST_MAX] = "";
    char route[IF_NAMESIZE];
    struct machine machine = {.name = name, .named = named, .addresses = addresses, .route = route};

    machine.address_count = machine_addresses(addresses);
    machine_route(route);
    if (runtime_host_name(name) == NULL ||
        address_resolve(name, 0, named, ADDRESSES_MAX, &machine.named_count) != STATUS_OK) {
        machine.named_count = 0;
    }
    return machine_reach(&machine, host);
}
