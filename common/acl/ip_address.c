/* See ip_address.h. */
#include "common/acl/ip_address.h"

#include <arpa/inet.h>

#define IPV4_SIZE 4

/* The prefix of an IPv4-mapped address. */
static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};

static struct ip_address unmapped(struct ip_address address)
{
    if (address.size > IPV4_SIZE && memcmp(address.data, mapped, sizeof(mapped)) == 0) {
        memcpy(address.data, address.data + sizeof(mapped), IPV4_SIZE);
        address.size = IPV4_SIZE;
    }
    return address;
}

bool ip_address_parse(struct string text, struct ip_address *address)
{
    char terminated[IP_ADDRESS_TEXT_MAX] = "";

    if (text.size == 0 || text.size >= sizeof(terminated) || memchr(text.data, '\0', text.size) != NULL) {
        return false;
    }
    memcpy(terminated, text.data, text.size);
    *address = (struct ip_address){.size = IPV4_SIZE};
    if (inet_pton(AF_INET, terminated, address->data) == 1) {
        return true;
    }
    if (inet_pton(AF_INET6, terminated, address->data) != 1) {
        return false;
    }
    address->size = sizeof(address->data);
    *address = unmapped(*address);
    return true;
}

struct string ip_address_format(const struct ip_address *address, char text[IP_ADDRESS_TEXT_MAX])
{
    const struct ip_address plain = unmapped(*address);

    return string_of(inet_ntop(plain.size == IPV4_SIZE ? AF_INET : AF_INET6, plain.data, text, IP_ADDRESS_TEXT_MAX));
}

struct string ip_address_of_peer(const char *peer)
{
    const char *colon = strrchr(peer, ':');
    const size_t size = colon != NULL ? (size_t)(colon - peer) : strlen(peer);

    return peer[0] == '[' && size >= 2 ? (struct string){peer + 1, size - 2} : (struct string){peer, size};
}
