/* The server side of PLAIN and SCRAM. */
#include "common/sasl/server.h"

#include "common/sasl/token.h"

/* Enough for the messages of an exchange, which are bounded themselves. */
#define ARENA_MAX ((size_t)256 * 1024)
/* The salt size of a decoy credential. */
#define SALT_SIZE 24
/* "NUL authorization NUL name NUL password" has three parts. */
#define PLAIN_PARTS 3

void sasl_server_init(struct sasl_server *server, enum sasl_mechanism mechanism, const uint64_t number[2])
{
    *server = (struct sasl_server){.mechanism = mechanism, .number = {number[0], number[1]}};
    arena_init(&server->arena, ARENA_MAX);
}

void sasl_server_deinit(struct sasl_server *server)
{
    scram_cleanse(&server->credential, sizeof(server->credential));
    arena_deinit(&server->arena);
}

static enum sasl_result refuse(struct sasl_server *server, const char *why)
{
    server->why = why;
    return SASL_REFUSED;
}

/* An HMAC of `text`, which cannot be computed without the process's secret. */
static void make_secret(const uint8_t *secret, struct bytes text, struct scram_key *out)
{
    scram_hmac(SASL_SCRAM_SHA_512, bytes_of(secret, SASL_SECRET_SIZE), text, out);
}

/* A real user has another salt for each mechanism. */
static struct bytes salt_of(const struct scram_key *salts, enum sasl_mechanism mechanism)
{
    return bytes_of(salts->data + (mechanism == SASL_SCRAM_SHA_256 ? SALT_SIZE : 0), SALT_SIZE);
}

void sasl_member_prepare(struct sasl_member *member, const uint8_t secret[SASL_SECRET_SIZE])
{
    make_secret(secret, bytes_of_string(member->name), &member->salt);
    for (int i = SASL_SCRAM_SHA_256; i < SASL_MECHANISMS; i++) {
        struct scram_credential *credential = &member->credentials[i];
        struct scram_key salted;

        credential->salt = salt_of(&member->salt, (enum sasl_mechanism)i);
        credential->iterations = SCRAM_ITERATIONS_MIN;
        scram_salt_password((enum sasl_mechanism)i, bytes_of_string(member->password), credential->salt,
                            credential->iterations, &salted);
        scram_make_keys((enum sasl_mechanism)i, &salted, credential);
        member->alternates[i] = *credential;
        if (member->alternate.size > 0) {
            scram_salt_password((enum sasl_mechanism)i, bytes_of_string(member->alternate), credential->salt,
                                credential->iterations, &salted);
            scram_make_keys((enum sasl_mechanism)i, &salted, &member->alternates[i]);
        }
        scram_cleanse(&salted, sizeof(salted));
    }
}

/* A credential for an unknown user. No password matches it, and like a real one it has a constant salt per name. */
static void make_decoy(struct sasl_server *server, const struct sasl_users *users, struct string name)
{
    struct scram_key *salts = arena_need(&server->arena, 1, sizeof(*salts));

    make_secret(users->salt_secret != NULL ? users->salt_secret : users->secret, bytes_of_string(name), salts);
    server->credential =
        (struct scram_credential){.salt = salt_of(salts, server->mechanism), .iterations = SCRAM_ITERATIONS_MIN};
    make_secret(users->secret, bytes_of(salts->data, sizeof(salts->data)), &server->credential.stored_key);
}

static bool is_member(const struct sasl_users *users, struct string name)
{
    return users->member != NULL && string_equal(users->member->name, name);
}

/* Selects the member's credential, the user's stored one, or a decoy. */
static void find_credential(struct sasl_server *server, const struct sasl_users *users, struct string name)
{
    struct scram_credential *credential = &server->credential;

    if (is_member(users, name)) {
        *credential = users->member->credentials[server->mechanism];
        server->known = true;
        return;
    }
    server->known = users->find(users->context, server->mechanism, name, credential);
    if (server->known) {
        /* The metadata may change before the exchange is over. */
        uint8_t *salt = arena_need(&server->arena, credential->salt.size + 1, 1);

        memcpy(salt, credential->salt.data, credential->salt.size);
        credential->salt.data = salt;
        server->basis = SASL_BY_CREDENTIAL;
        server->stored_mechanism = server->mechanism;
    } else {
        make_decoy(server, users, name);
    }
}

static bool acts_as_another(struct string authorization, struct string name)
{
    return authorization.size > 0 && !string_equal(authorization, name);
}

/* Tokens have no stored credential. Their challenge is a decoy's, and the keys are derived once the proof arrives,
 * whether the token exists or not. Returns the owner's name, or null. */
static struct string derive_token_credential(struct sasl_server *server, const struct sasl_users *users)
{
    const struct string id = server->first.name;
    const struct string password = scram_base64(token_hmac(users->token_key, id, &server->arena), &server->arena);
    const struct string owner = users->find_token_owner(users->context, id);
    struct scram_credential *credential = &server->credential;
    struct scram_key salted;

    scram_salt_password(server->mechanism, bytes_of_string(password), credential->salt, credential->iterations,
                        &salted);
    scram_make_keys(server->mechanism, &salted, credential);
    scram_cleanse(&salted, sizeof(salted));
    server->known = owner.size > 0;
    server->basis = SASL_BY_TOKEN;
    return owner;
}

static enum sasl_result handle_first(struct sasl_server *server, const struct sasl_users *users, struct string message,
                                     struct bytes *answer)
{
    struct scram_first *first = &server->first;
    struct scram_challenge challenge;

    if (scram_read_first(message, &server->arena, first) != STATUS_OK ||
        acts_as_another(first->authorization, first->name) || (first->token && users->token_key.size == 0)) {
        return refuse(server, NULL);
    }
    if (first->token) {
        make_decoy(server, users, first->name);
    } else {
        find_credential(server, users, first->name);
    }
    server->nonce = arena_format(&server->arena, "%.*s%.*s", STRING_ARGS(first->nonce),
                                 STRING_ARGS(scram_make_nonce(users->secret, server->number, &server->arena)));
    challenge = (struct scram_challenge){
        .nonce = server->nonce, .salt = server->credential.salt, .iterations = server->credential.iterations};
    server->challenge = scram_write_challenge(&challenge, &server->arena);
    server->challenged = true;
    *answer = bytes_of_string(server->challenge);
    return SASL_CONTINUE;
}

/* librdkafka before 2.6.1 repeats its own nonce in front of the combined one. The proof covers the nonce as it was
 * sent, our random part included, so that form cannot be replayed either. */
static bool nonce_matches(const struct sasl_server *server, struct string nonce)
{
    const struct string client = server->first.nonce;

    if (nonce.size == client.size + server->nonce.size && memcmp(nonce.data, client.data, client.size) == 0) {
        nonce = (struct string){nonce.data + client.size, server->nonce.size};
    }
    return string_equal(nonce, server->nonce);
}

static enum sasl_result handle_final(struct sasl_server *server, const struct sasl_users *users, struct string message,
                                     struct bytes *answer)
{
    const enum sasl_mechanism mechanism = server->mechanism;
    const struct string header =
        scram_write_bytes('c', bytes_of_string(server->first.header), &server->arena);
    const struct bytes server_key = bytes_of(server->credential.server_key.data, scram_key_size(mechanism));
    struct string user = server->first.name;
    struct scram_final final;
    struct scram_key signature;
    struct string text;

    if (scram_read_final(message, &server->arena, &final) != STATUS_OK || !nonce_matches(server, final.nonce) ||
        !string_equal(final.binding, (struct string){header.data + 2, header.size - 2})) {
        return refuse(server, NULL);
    }
    if (server->first.token) {
        user = derive_token_credential(server, users);
    }
    text = scram_signed_text(server->first.bare, server->challenge, final.without_proof, &server->arena);
    /* The proof is checked for every name, so that the time does not reveal the member's. */
    if (users->member != NULL && users->member->alternate.size > 0 &&
        scram_check(mechanism, &users->member->alternates[mechanism], text, final.proof) && !server->first.token &&
        is_member(users, user)) {
        server->credential = users->member->alternates[mechanism];
    }
    if (!scram_check(mechanism, &server->credential, text, final.proof) || !server->known) {
        return refuse(server, NULL);
    }
    scram_hmac(mechanism, server_key, bytes_of_string(text), &signature);
    *answer = bytes_of_string(
        scram_write_bytes('v', bytes_of(signature.data, scram_key_size(mechanism)), &server->arena));
    server->user = arena_copy_string(&server->arena, user);
    return SASL_DONE;
}

/* Checks a password against the stored credential or a decoy, so that timing does not reveal which users exist. */
static bool check_stored(struct sasl_server *server, const struct sasl_users *users, struct string name,
                         struct string password)
{
    struct scram_credential *credential = &server->credential;
    enum sasl_mechanism mechanism = SASL_SCRAM_SHA_512;
    bool known = users->find(users->context, mechanism, name, credential);
    struct scram_credential made;
    struct scram_key salted;

    if (!known) {
        known = users->find(users->context, SASL_SCRAM_SHA_256, name, credential);
        mechanism = known ? SASL_SCRAM_SHA_256 : mechanism;
    }
    if (!known) {
        make_decoy(server, users, name);
    }
    server->basis = SASL_BY_CREDENTIAL;
    server->stored_mechanism = mechanism;
    scram_salt_password(mechanism, bytes_of_string(password), credential->salt, credential->iterations, &salted);
    scram_make_keys(mechanism, &salted, &made);
    scram_cleanse(&salted, sizeof(salted));
    return scram_equal(made.stored_key.data, credential->stored_key.data, scram_key_size(mechanism)) && known;
}

/* Compares plaintext passwords by their hashes, so that timing does not reveal their length. */
static bool passwords_equal(const struct sasl_users *users, struct string a, struct string b)
{
    struct scram_key x;
    struct scram_key y;

    make_secret(users->secret, bytes_of_string(a), &x);
    make_secret(users->secret, bytes_of_string(b), &y);
    return scram_equal(x.data, y.data, sizeof(x.data));
}

static bool check_plain(struct sasl_server *server, const struct sasl_users *users, struct string name,
                        struct string password)
{
    const struct jaas_user *user = users->plain != NULL ? jaas_find(users->plain, name) : NULL;

    if (is_member(users, name) &&
        (passwords_equal(users, users->member->password, password) ||
         (users->member->alternate.size > 0 && passwords_equal(users, users->member->alternate, password)))) {
        return true;
    }
    /* A stored credential replaces the entry in the JAAS text, so that a changed password ends the old one. */
    if (user != NULL && passwords_equal(users, user->password, password) &&
        !users->find(users->context, SASL_SCRAM_SHA_512, name, &server->credential) &&
        !users->find(users->context, SASL_SCRAM_SHA_256, name, &server->credential)) {
        return true;
    }
    /* A stored credential never stands in for the member's configured password. It is still checked, so that the time
     * does not reveal the member's name. */
    return check_stored(server, users, name, password) && !is_member(users, name);
}

/* How many parts; the first three of them. */
static size_t split(struct string message, struct string parts[PLAIN_PARTS])
{
    const char *end = message.data + message.size;
    const char *at = message.data;
    size_t count = 0;

    for (;;) {
        const char *zero = at < end ? memchr(at, '\0', (size_t)(end - at)) : NULL;

        if (count < PLAIN_PARTS) {
            parts[count] = (struct string){at, (size_t)((zero != NULL ? zero : end) - at)};
        }
        count++;
        if (zero == NULL) {
            return count;
        }
        at = zero + 1;
    }
}

static enum sasl_result step_plain(struct sasl_server *server, const struct sasl_users *users, struct string message)
{
    struct string parts[PLAIN_PARTS];
    const size_t count = split(message, parts);

    if (count != PLAIN_PARTS) {
        return refuse(server, arena_format(&server->arena, "Invalid SASL/PLAIN response: expected 3 tokens, got %u",
                                           (unsigned)count)
                                  .data);
    }
    if (parts[1].size == 0) {
        return refuse(server, "Authentication failed: username not specified");
    }
    if (parts[2].size == 0) {
        return refuse(server, "Authentication failed: password not specified");
    }
    if (!check_plain(server, users, parts[1], parts[2])) {
        return refuse(server, "Authentication failed: Invalid username or password");
    }
    if (acts_as_another(parts[0], parts[1])) {
        return refuse(server, "Authentication failed: Client requested an authorization id that is different from "
                              "username");
    }
    server->user = arena_copy_string(&server->arena, parts[1]);
    return SASL_DONE;
}

bool sasl_server_will_hash(const struct sasl_server *server)
{
    return server->mechanism == SASL_PLAIN || (server->challenged && server->first.token);
}

enum sasl_result sasl_server_step(struct sasl_server *server, const struct sasl_users *users, struct bytes message,
                                  struct bytes *answer)
{
    /* The exchange keeps parts of it. */
    const struct string text = message.size <= SASL_MESSAGE_MAX
                                   ? arena_copy_string(&server->arena, (struct string){(const char *)message.data,
                                                                                       message.size})
                                   : STRING_NULL;
    enum sasl_result result;

    *answer = bytes_of("", 0);
    if (text.data == NULL) {
        return refuse(server, NULL);
    }
    if (server->mechanism == SASL_PLAIN) {
        result = step_plain(server, users, text);
        scram_cleanse((char *)(uintptr_t)text.data, text.size);
        return result;
    }
    return server->challenged ? handle_final(server, users, text, answer) : handle_first(server, users, text, answer);
}
