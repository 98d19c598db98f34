/* Numeric IP addresses, and the one spelling in which the servers compare them: that of inet_ntop, with an IPv4-mapped
 * address written as IPv4. */
#ifndef ACL_IP_ADDRESS_H
#define ACL_IP_ADDRESS_H

#include "common/base/bytes.h"

#define IP_ADDRESS_TEXT_MAX 46 /* with the terminating zero */

struct ip_address {
    uint8_t data[16]; /* in network order */
    uint8_t size;     /* 4 or 16 */
};

/* False if `text` is not a numeric IPv4 or IPv6 address. */
bool ip_address_parse(struct string text, struct ip_address *address);
/* The result borrows `text`, which is also zero-terminated. */
struct string ip_address_format(const struct ip_address *address, char text[IP_ADDRESS_TEXT_MAX]);
/* The address in "ADDRESS:PORT" or "[ADDRESS]:PORT"; borrows `peer`. */
struct string ip_address_of_peer(const char *peer);

#endif
