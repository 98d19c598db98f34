/* Issues the hosts' certificates or takes the team's, and verifies each as a client will: see setup.h. */
#include "cli/setup/setup.h"
#include "common/tls/authority.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <time.h>

#define DAY_S INT64_C(86400)
#define AUTHORITY_DAYS 3650
#define SERVER_DAYS 730

/* The caller frees them. */
static STACK_OF(X509) *read_certificates(const char *pem)
{
    STACK_OF(X509) *all = sk_X509_new_null();
    BIO *text = BIO_new_mem_buf(pem, -1);

    for (X509 *next; (next = PEM_read_bio_X509(text, NULL, NULL, NULL)) != NULL;) {
        if (sk_X509_push(all, next) <= 0) {
            X509_free(next);
        }
    }
    BIO_free(text);
    return all;
}

/* This and the next return a static text, or NULL if nothing is wrong. */
static const char *chain_problem(STACK_OF(X509) *chain, const char *authority, const char *host)
{
    STACK_OF(X509) *trusted = read_certificates(authority);
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    const char *problem = "OpenSSL cannot verify it";

    if (context != NULL && X509_STORE_CTX_init(context, NULL, sk_X509_value(chain, 0), chain) == 1) {
        X509_VERIFY_PARAM *rules = X509_STORE_CTX_get0_param(context);

        X509_STORE_CTX_set0_trusted_stack(context, trusted);
        X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
        if (X509_STORE_CTX_set_purpose(context, X509_PURPOSE_SSL_SERVER) == 1 &&
            (X509_VERIFY_PARAM_set1_ip_asc(rules, host) == 1 || X509_VERIFY_PARAM_set1_host(rules, host, 0) == 1)) {
            problem = X509_verify_cert(context) == 1 ? NULL
                                                     : X509_verify_cert_error_string(X509_STORE_CTX_get_error(context));
        }
    }
    X509_STORE_CTX_free(context);
    sk_X509_pop_free(trusted, X509_free);
    return problem;
}

static const char *identity_problem(const char *pem, const char *authority, const char *host)
{
    char no_password[] = ""; /* or OpenSSL would prompt for one */
    STACK_OF(X509) *chain = read_certificates(pem);
    BIO *text = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(text, NULL, NULL, no_password);
    const char *problem;

    if (sk_X509_num(chain) <= 0) {
        problem = "there is no certificate in PEM format";
    } else if (key == NULL) {
        problem = "there is no unencrypted private key";
    } else if (X509_check_private_key(sk_X509_value(chain, 0), key) != 1) {
        problem = "the private key does not belong to the first certificate";
    } else {
        problem = chain_problem(chain, authority, host);
    }
    EVP_PKEY_free(key);
    BIO_free(text);
    sk_X509_pop_free(chain, X509_free);
    ERR_clear_error();
    return problem;
}

struct pem_texts {
    const char *key; /* may be NULL */
    const char *certificate;
};

/* Creates an authority if `host` is NULL. The validity begins a day early, for hosts whose clocks are behind. */
static bool issue_pair(struct setup *setup, struct pem_texts authority, const char *host, struct pem_texts *issued)
{
    const char *const hosts[] = {host, NULL};
    const int64_t now_s = (int64_t)time(NULL);
    const struct certificate_request request = {host != NULL ? "millrace-server" : "millrace-ca", hosts, now_s - DAY_S,
                                                now_s + (host != NULL ? SERVER_DAYS : AUTHORITY_DAYS) * DAY_S};
    struct authority_pair signer;
    struct authority_pair pair;

    authority_pair_init(&signer);
    authority_pair_init(&pair);
    if (host != NULL) {
        buffer_append(&signer.key, authority.key, strlen(authority.key));
        buffer_append(&signer.certificate, authority.certificate, strlen(authority.certificate));
    }
    const bool done = authority_issue(host != NULL ? &signer : NULL, &request, &pair);

    *issued = (struct pem_texts){setup_take_text(setup, &pair.key), setup_take_text(setup, &pair.certificate)};
    authority_pair_deinit(&signer);
    if (!done) {
        cli_error("OpenSSL cannot create a certificate%s", host != NULL ? " with authority.pem and authority.key" : "");
    }
    return done;
}

/* `own` is the folder of --certificates, or NULL. */
static bool find_authority(struct setup *setup, const char *own, struct pem_texts *authority)
{
    if (setup->old_count > 0) {
        return setup_read(setup, "authority.pem", true, &authority->certificate) &&
               setup_read(setup, "authority.key", false, &authority->key);
    }
    if (own != NULL ? !setup_read_path(setup, SETUP_TEXT(setup, "%s/authority.pem", own), true, &authority->certificate)
                    : !issue_pair(setup, *authority, NULL, authority)) {
        return false;
    }
    setup_plan(setup, "authority.pem", authority->certificate);
    if (authority->key != NULL) {
        setup_plan(setup, "authority.key", authority->key);
    }
    return true;
}

static bool plan_identity(struct setup *setup, const char *own, struct pem_texts authority, const char *host)
{
    struct pem_texts pair;
    struct buffer text = {0};

    if (own == NULL && authority.key == NULL) {
        cli_error("cannot issue a certificate for %s: %s has no authority.key", host, setup->folder);
        cli_hint("bring the certificate: --certificates FOLDER");
        return false;
    }
    if (own != NULL ? !setup_read_path(setup, SETUP_TEXT(setup, "%s/%s.pem", own, host), true, &pair.certificate) ||
                          !setup_read_path(setup, SETUP_TEXT(setup, "%s/%s.key", own, host), false, &pair.key)
                    : !issue_pair(setup, authority, host, &pair)) {
        return false;
    }
    if (pair.key != NULL) {
        buffer_append_format(&text, "%s\n", pair.key);
    }
    buffer_append(&text, pair.certificate, strlen(pair.certificate));
    const char *pem = setup_take_text(setup, &text);
    const char *problem = identity_problem(pem, authority.certificate, host);

    if (problem != NULL) {
        cli_error("the certificate for %s is not usable: %s", host, problem);
        cli_hint("it must name the host, be valid now, and lead to %s/authority.pem",
                 setup->old_count == 0 && own != NULL ? own : setup->folder);
        return false;
    }
    setup_plan(setup, SETUP_TEXT(setup, "hosts/%s/server.pem", host), pem);
    return true;
}

/* A team may have appended other CAs to a host's file. They stay, and an added host gets those of the first node. */
static bool plan_trust(struct setup *setup, const char *authority, const struct setup_host *host)
{
    const struct setup_host *model = host->added && setup->old_count > 0 ? setup_first_node(setup) : host;
    const char *present = NULL;

    if (!setup_read(setup, SETUP_TEXT(setup, "hosts/%s/authority.pem", model->name), false, &present)) {
        return false;
    }
    setup_plan(setup, SETUP_TEXT(setup, "hosts/%s/authority.pem", host->name),
               present != NULL && strstr(present, authority) != NULL ? present : authority);
    return true;
}

bool setup_plan_certificates(struct setup *setup)
{
    const struct arguments *arguments = &setup->cli->arguments;
    const char *own = arguments_value(arguments, "certificates");
    const bool renews = arguments_has(arguments, "renew");
    struct pem_texts authority = {0};
    bool done = find_authority(setup, own, &authority);

    if (done && strstr(authority.certificate, "PRIVATE KEY") != NULL) {
        cli_error("authority.pem holds a private key, but every host and client gets this file");
        return false;
    }
    if (own != NULL && !renews && setup->host_count == setup->old_count) {
        cli_note("warning: the hosts keep their certificates; to replace them, add --renew");
    }
    for (const struct setup_host *host = setup->hosts; done && host < setup->hosts + setup->host_count; host++) {
        if (host->added || (renews && (host->named || arguments->value_count == 0))) {
            done = plan_identity(setup, own, authority, host->name) && plan_trust(setup, authority.certificate, host);
        }
    }
    return done;
}
