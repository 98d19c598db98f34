/* Issues the hosts' certificates or takes the team's, and verifies each as a client will: see setup.h.
 *
 * The CA changes in three runs, so that every party trusts every certificate that is in use:
 *
 *     step     authority.pem has    certificates are from
 *     trust    both                 the old CA
 *     issue    both                 the new CA
 *     finish   the new CA           the new CA
 *
 * Meanwhile ca-change/ holds old.pem, new.pem, new.key, and `step` with the name of the last step. That file changes
 * after the hosts' files, so an interrupted step can be repeated, but not skipped. */
#include "cli/setup/setup.h"
#include "common/tls/authority.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <inttypes.h>
#include <limits.h>
#include <time.h>

#define DAY_S INT64_C(86400)
#define AUTHORITY_DAYS 3650
#define SERVER_DAYS 730
#define OLD_CA "ca-change/old.pem"
#define NEW_CA_KEY "ca-change/new.key"
#define STEP_FILE "ca-change/step"
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define PEM_END "-----END CERTIFICATE-----"

const char *const SETUP_CA_STEP_NAMES[SETUP_CA_STEPS] = {"", "trust", "issue", "finish"};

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

/* Lowers *days to the whole days that any issuer has left, if that expires before the chain's first certificate. */
static void find_early_issuer(STACK_OF(X509) *verified, int *days)
{
    const ASN1_TIME *own_end = X509_get0_notAfter(sk_X509_value(verified, 0));

    for (int i = 1; i < sk_X509_num(verified); i++) {
        const ASN1_TIME *end = X509_get0_notAfter(sk_X509_value(verified, i));
        int left;
        int seconds;

        if (ASN1_TIME_compare(end, own_end) < 0 && ASN1_TIME_diff(&left, &seconds, NULL, end) == 1 && left < *days) {
            *days = left;
        }
    }
}

/* This and the next return a static text, or NULL if nothing is wrong. `issuer_days` is for find_early_issuer. */
static const char *chain_problem(STACK_OF(X509) *chain, const char *authority, const char *host, int *issuer_days)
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
    if (problem == NULL) {
        find_early_issuer(X509_STORE_CTX_get0_chain(context), issuer_days);
    }
    X509_STORE_CTX_free(context);
    sk_X509_pop_free(trusted, X509_free);
    return problem;
}

static const char *identity_problem(const char *pem, const char *authority, const char *host, int *issuer_days)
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
        problem = chain_problem(chain, authority, host, issuer_days);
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
    /* Some clients find an issuer by its name alone, so a later CA has a name of its own. */
    const char *ca_name = setup->old_count > 0 ? SETUP_TEXT(setup, "millrace-ca-%" PRId64, now_s) : "millrace-ca";
    const struct certificate_request request = {host != NULL ? "millrace-server" : ca_name, hosts, now_s - DAY_S,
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

struct authorities {
    struct pem_texts signer; /* of the certificates of this run */
    const char *signer_path; /* for messages */
    const char *trusted;     /* authority.pem after this run */
    const char *retired;     /* the certificates that this run takes out of the hosts' files; may be empty */
    int days_left;           /* of a CA that expires before a certificate of this run; INT_MAX: there is none */
};

/* The first certificate in `text`, without the line break after it; null if there is none. */
static struct string first_block(const char *text)
{
    const char *begin = strstr(text, PEM_BEGIN);
    const char *end = begin != NULL ? strstr(begin, PEM_END) : NULL;

    return end != NULL ? (struct string){begin, (size_t)(end - begin) + strlen(PEM_END)} : STRING_NULL;
}

/* `text` without the certificates that `others` has. */
static const char *without(struct setup *setup, const char *text, const char *others)
{
    struct buffer out = {0};

    for (struct string block = first_block(text); block.data != NULL; block = first_block(text)) {
        const char *end = block.data + block.size + strspn(block.data + block.size, "\r\n");
        const bool dropped = memmem(others, strlen(others), block.data, block.size) != NULL;

        buffer_append(&out, text, (size_t)((dropped ? block.data : end) - text));
        text = end;
    }
    buffer_append(&out, text, strlen(text));
    return setup_take_text(setup, &out);
}

/* `text`, and then those certificates of `others` that it lacks. */
static const char *with(struct setup *setup, const char *text, const char *others)
{
    const char *missing = without(setup, others, text);
    const bool unended = *text != '\0' && text[strlen(text) - 1] != '\n';

    return first_block(missing).data == NULL ? text : SETUP_TEXT(setup, "%s%s%s", text, unended ? "\n" : "", missing);
}

/* `own` is the folder of --certificates, or NULL. */
static bool create_authority(struct setup *setup, const char *own, struct pem_texts *authority)
{
    *authority = (struct pem_texts){0};
    if (own == NULL) {
        return issue_pair(setup, *authority, NULL, authority);
    }
    if (!setup_read_path(setup, SETUP_TEXT(setup, "%s/authority.pem", own), true, &authority->certificate)) {
        return false;
    }
    STACK_OF(X509) *all = read_certificates(authority->certificate);
    const bool found = sk_X509_num(all) > 0;

    sk_X509_pop_free(all, X509_free);
    ERR_clear_error();
    if (!found) {
        cli_error("%s/authority.pem has no certificate in PEM format", own);
    }
    return found;
}

/* *last is the last step of the change that is in progress. A step may follow that one, or repeat it. */
static bool check_step(struct setup *setup, enum setup_ca_step *last)
{
    const char *text = NULL;

    if (!setup_read(setup, STEP_FILE, false, &text)) {
        return false;
    }
    *last = text == NULL ? SETUP_CA_NONE : strcmp(text, "issue\n") == 0 ? SETUP_CA_ISSUE : SETUP_CA_TRUST;
    if (setup->ca_step != SETUP_CA_NONE && setup->ca_step != *last && setup->ca_step != *last + 1) {
        cli_error("the next step is --change-ca %s", SETUP_CA_STEP_NAMES[*last + 1]);
        cli_hint("the order is trust, issue, finish; run the commands that each prints before the next");
        return false;
    }
    return true;
}

/* Repeating the step keeps the new CA, which some may trust already, unless the team brings another. */
static bool begin_change(struct setup *setup, const char *own, bool repeated, struct authorities *all)
{
    struct pem_texts next;

    if (repeated && own == NULL) {
        return true;
    }
    if (!create_authority(setup, own, &next)) {
        return false;
    }
    setup_plan(setup, OLD_CA, all->trusted);
    setup_plan(setup, SETUP_NEW_CA, next.certificate);
    setup_plan(setup, NEW_CA_KEY, next.key);
    all->trusted = with(setup, all->trusted, next.certificate);
    return true;
}

static bool use_new_authority(struct setup *setup, struct authorities *all)
{
    const char *old = NULL;

    all->signer_path = SETUP_TEXT(setup, "%s/" SETUP_NEW_CA, setup->folder);
    if (!setup_read(setup, SETUP_NEW_CA, true, &all->signer.certificate) ||
        !setup_read(setup, NEW_CA_KEY, false, &all->signer.key) || !setup_read(setup, OLD_CA, true, &old)) {
        return false;
    }
    if (setup->ca_step == SETUP_CA_FINISH) {
        all->retired = without(setup, old, all->signer.certificate);
        all->trusted = all->signer.certificate;
        setup_plan(setup, "authority.key", all->signer.key);
    }
    return true;
}

static bool find_authorities(struct setup *setup, const char *own, struct authorities *all)
{
    enum setup_ca_step last;

    all->retired = "";
    all->signer_path =
        SETUP_TEXT(setup, "%s/authority.pem", setup->old_count == 0 && own != NULL ? own : setup->folder);
    if (setup->old_count == 0) {
        if (!create_authority(setup, own, &all->signer)) {
            return false;
        }
        all->trusted = all->signer.certificate;
        setup_plan(setup, "authority.key", all->signer.key);
        return true;
    }
    if (!setup_read(setup, "authority.pem", true, &all->trusted) ||
        !setup_read(setup, "authority.key", false, &all->signer.key) || !check_step(setup, &last)) {
        return false;
    }
    all->signer.certificate = all->trusted;
    if (setup->ca_step == SETUP_CA_TRUST) {
        return begin_change(setup, own, last == SETUP_CA_TRUST, all);
    }
    return (setup->ca_step == SETUP_CA_NONE && last != SETUP_CA_ISSUE) || use_new_authority(setup, all);
}

static bool plan_identity(struct setup *setup, const char *own, struct authorities *all, const char *host)
{
    const struct pem_texts authority = all->signer;
    struct pem_texts pair;
    struct buffer text = {0};

    if (own == NULL && authority.key == NULL) {
        cli_error("cannot issue a certificate for %s: %s has no authority.key for this CA", host, setup->folder);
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
    const char *problem = identity_problem(pem, authority.certificate, host, &all->days_left);

    if (problem != NULL) {
        cli_error("the certificate for %s is not usable: %s", host, problem);
        cli_hint("it must name the host, be valid now, and lead to %s", all->signer_path);
        return false;
    }
    setup_plan(setup, SETUP_TEXT(setup, "hosts/%s/server.pem", host), pem);
    return true;
}

/* A team may have appended other CAs to a host's file. They stay, and an added host gets those of the first node. */
static bool plan_trust(struct setup *setup, const struct authorities *all, const struct setup_host *host)
{
    const struct setup_host *model = host->added && setup->old_count > 0 ? setup_model(setup, SETUP_NODE) : host;
    const char *present = NULL;

    if (!setup_read(setup, SETUP_TEXT(setup, "hosts/%s/authority.pem", model->name), false, &present)) {
        return false;
    }
    const char *text = present != NULL ? with(setup, without(setup, present, all->retired), all->trusted) : NULL;

    /* Outside a change, a file that lacks the folder's CA is from a time before the team exchanged that by hand. */
    if (text == NULL || (setup->ca_step == SETUP_CA_NONE && strcmp(text, present) != 0)) {
        text = all->trusted;
    }
    setup_plan(setup, SETUP_TEXT(setup, "hosts/%s/authority.pem", host->name), text);
    return true;
}

static void record_step(struct setup *setup)
{
    static const char *const files[] = {STEP_FILE, NEW_CA_KEY, SETUP_NEW_CA, OLD_CA};

    if (setup->ca_step == SETUP_CA_FINISH) {
        for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
            setup_plan(setup, files[i], NULL);
        }
    } else if (setup->ca_step != SETUP_CA_NONE) {
        setup_plan(setup, STEP_FILE, SETUP_TEXT(setup, "%s\n", SETUP_CA_STEP_NAMES[setup->ca_step]));
    }
}

bool setup_plan_certificates(struct setup *setup)
{
    const struct arguments *arguments = &setup->cli->arguments;
    const char *own = arguments_value(arguments, "certificates");
    const bool renews = arguments_has(arguments, "renew") || setup->ca_step == SETUP_CA_ISSUE;
    struct authorities all = {.days_left = INT_MAX};
    bool done = true;

    if (!find_authorities(setup, own, &all)) {
        return false;
    }
    if (strstr(all.trusted, "PRIVATE KEY") != NULL) {
        cli_error("authority.pem holds a private key, but every host and client gets this file");
        return false;
    }
    setup_plan(setup, "authority.pem", all.trusted);
    if (own != NULL && !renews && setup->ca_step == SETUP_CA_NONE && setup->host_count == setup->old_count) {
        cli_note("warning: the hosts keep their certificates; to replace them, add --renew");
    }
    for (const struct setup_host *host = setup->hosts; done && host < setup->hosts + setup->host_count; host++) {
        const bool issues = host->added || (renews && (host->named || arguments->value_count == 0));

        if (!host->leaves && (issues || setup->ca_step != SETUP_CA_NONE)) {
            done = (!issues || plan_identity(setup, own, &all, host->name)) && plan_trust(setup, &all, host);
        }
    }
    if (done && all.days_left != INT_MAX) {
        cli_note("warning: the CA expires in %d day%s, and the new certificates are not valid beyond that; replace it "
                 "in time with --change-ca", all.days_left, all.days_left == 1 ? "" : "s");
    }
    record_step(setup);
    return done;
}
