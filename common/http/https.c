/* See https.h. */
#include "common/http/https.h"

#include "common/tls/identity.h"

#include <gnutls/gnutls.h>

struct https_keys https_keys_read(const struct http_options *options)
{
    struct https_keys keys = {.identity = tls_identity_pem(options->tls),
                              .authorities = options->asks_for_certificates ? tls_authorities_pem(options->tls) : NULL};

    if (keys.authorities != NULL && keys.authorities[0] == '\0') {
        tls_identity_free(keys.authorities);
        keys.authorities = NULL;
    }
    return keys;
}

bool https_keys_equal(const struct https_keys *a, const struct https_keys *b)
{
    return string_equal(string_of(a->identity), string_of(b->identity)) &&
           string_equal(string_of(a->authorities), string_of(b->authorities));
}

void https_keys_deinit(struct https_keys *keys)
{
    tls_identity_free(keys->identity);
    tls_identity_free(keys->authorities);
    *keys = (struct https_keys){0};
}

void https_write_priorities(const struct http_options *options, struct buffer *text)
{
    bool tls_1_2 = !options->tls_suites_listed;
    bool tls_1_3 = !options->tls_suites_listed;
    unsigned char id[2];
    gnutls_kx_algorithm_t exchange;
    gnutls_cipher_algorithm_t cipher;
    gnutls_mac_algorithm_t mac;
    gnutls_protocol_t version;

    buffer_append_format(text, "NORMAL:%s", options->tls_suites_listed ? "-KX-ALL:-CIPHER-ALL:-MAC-ALL" : "-RSA");
    for (size_t i = 0;
         options->tls_suites_listed && gnutls_cipher_suite_info(i, id, &exchange, &cipher, &mac, &version) != NULL;
         i++) {
        if (!tls_allows_suite(options->tls, (uint16_t)(id[0] << 8 | id[1]))) {
            continue;
        }
        buffer_append_format(text, ":+%s:+%s", gnutls_cipher_get_name(cipher), gnutls_mac_get_name(mac));
        if (version == GNUTLS_TLS1_3) {
            tls_1_3 = true;
        } else {
            tls_1_2 = true;
            buffer_append_format(text, ":+%s", gnutls_kx_get_name(exchange));
        }
    }
    buffer_append_format(text, ":-VERS-ALL%s%s", tls_1_3 && options->tls_1_3 ? ":+VERS-TLS1.3" : "",
                         tls_1_2 && options->tls_1_2 ? ":+VERS-TLS1.2" : "");
    buffer_append(text, "", 1);
}

void https_request_certificate(void *session)
{
    gnutls_certificate_server_set_request(session, GNUTLS_CERT_REQUEST);
}

size_t https_peer_certificates(void *session, struct bytes chain[HTTP_CERTIFICATES_MAX])
{
    unsigned sent = 0;
    const gnutls_datum_t *certificates = gnutls_certificate_get_peers(session, &sent);
    size_t count = 0;

    for (; certificates != NULL && count < sent && count < HTTP_CERTIFICATES_MAX; count++) {
        chain[count] = bytes_of(certificates[count].data, certificates[count].size);
    }
    return count;
}
