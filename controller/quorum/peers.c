/* Which controllers this one has links to, where they are, and what it tells them about itself.
 *
 * Every member is a peer. So is a controller that has sent a hello: one that wants to join, or a leader that was added
 * while this controller was down. A peer's address comes from the file, from the log and from its hello, and the link
 * tries the newest two in turn.
 *
 * A controller without a list of voters greets its bootstrap addresses. Whoever listens there greets back and names the
 * leader, which makes it an observer (changes.c). */
#include "controller/quorum/quorum_state.h"

#include "common/base/memory.h"
#include "common/trace/trace.h"

#include <stdio.h>

/* In election timeouts. A controller that looks for the quorum repeats its hello once in each. */
#define STRANGER_SILENCE 10

static void describe_members(struct quorum *quorum);

struct quorum_peer *quorum_peer_of(const struct quorum *quorum, int32_t id)
{
    for (int i = 0; i < quorum->peer_count; i++) {
        if (quorum->peers[i]->id == id) {
            return quorum->peers[i];
        }
    }
    return NULL;
}

uint64_t quorum_match_index(const struct quorum *quorum, int32_t id)
{
    const struct quorum_peer *peer = quorum_peer_of(quorum, id);
    const uint64_t index = core_match_index(&quorum->core, id);

    return peer != NULL && peer->confirmed_index < index ? peer->confirmed_index : index;
}

const struct quorum_members *quorum_current_members(const struct quorum *quorum)
{
    return &quorum->members;
}

const struct quorum_voter *quorum_reach(const struct quorum *quorum, int32_t id)
{
    const struct quorum_peer *peer = quorum_peer_of(quorum, id);

    return peer != NULL ? &peer->link.voter : NULL;
}

static bool link_showed(const struct link *link, struct string subject)
{
    return link->subject != NULL && string_is(subject, link->subject);
}

bool quorum_knows(const struct quorum *quorum, struct string subject)
{
    bool known = false;

    for (int i = 0; i < quorum->peer_count; i++) {
        known = known || link_showed(&quorum->peers[i]->link, subject);
    }
    for (int i = 0; quorum->seekers != NULL && i < quorum->options.bootstrap_count; i++) {
        known = known || link_showed(&quorum->seekers[i], subject);
    }
    return known;
}

static const struct quorum_voter *listed_voter(const struct quorum *quorum, int32_t id)
{
    for (int i = 0; i < quorum->options.voter_count; i++) {
        if (quorum->options.voters[i].id == id) {
            return &quorum->options.voters[i];
        }
    }
    return NULL;
}

static struct quorum_member member_at(int32_t id, struct bytes host, uint16_t port)
{
    struct quorum_member member = {.id = id, .port = port};

    if (host.size > 0) {
        memcpy(member.host, host.data, host.size);
    }
    return member;
}

static struct bytes host_of(const char *host)
{
    return bytes_of(host, strlen(host));
}

struct quorum_member quorum_self(const struct quorum *quorum)
{
    const struct quorum_voter *listed = listed_voter(quorum, quorum->options.id);
    const struct quorum_voter *address = listed != NULL ? listed : &quorum->options.self;
    struct quorum_member self = member_at(quorum->options.id, host_of(address->host), address->port);

    self.votes = true;
    self.directory_id = quorum->options.directory_id;
    return self;
}

static void start_link(struct quorum *quorum, struct link *link, const struct quorum_voter *voter)
{
    link_init(link, quorum->env, quorum->core.options.identity, voter, quorum_met, quorum);
    link_durable(link, quorum->wal.durable_ticket);
    link_retry_now(link);
}

static void end_link(struct quorum *quorum, struct link *link)
{
    quorum->bytes_out += link->bytes_out;
    quorum->frames_out += link->frames_out;
    link_deinit(link);
}

/* Starts with the file's address, so that an operator who moves all controllers can say where to. */
static struct quorum_peer *peer_add(struct quorum *quorum, const struct quorum_member *member)
{
    const struct quorum_voter *listed = listed_voter(quorum, member->id);
    struct quorum_peer *peer = memory_alloc_zero(1, sizeof(*peer));
    struct quorum_voter voter = listed != NULL ? *listed : quorum->options.self;

    voter.id = member->id;
    voter.port = member->port;
    memcpy(voter.host, member->host, sizeof(voter.host));
    peer->id = member->id;
    peer->known_ns = env_now_ns(quorum->env);
    peer->said.id = QUORUM_ID_UNKNOWN;
    start_link(quorum, &peer->link, &voter);
    if (listed != NULL) {
        link_aim(&peer->link, listed->host, listed->port);
    }
    quorum->peers[quorum->peer_count++] = peer;
    return peer;
}

static void peer_remove(struct quorum *quorum, int index)
{
    struct quorum_peer *peer = quorum->peers[index];

    quorum->peers[index] = quorum->peers[--quorum->peer_count];
    if (peer->inbound != NULL && !quorum->failed) {
        quorum_inbound_shut(peer->inbound);
    }
    end_link(quorum, &peer->link);
    memory_free(peer);
}

static void close_seekers(struct quorum *quorum)
{
    for (int i = 0; quorum->seekers != NULL && i < quorum->options.bootstrap_count; i++) {
        end_link(quorum, &quorum->seekers[i]);
    }
    memory_free(quorum->seekers);
    quorum->seekers = NULL;
}

void peers_close(struct quorum *quorum)
{
    while (quorum->peer_count > 0) {
        peer_remove(quorum, 0);
    }
    close_seekers(quorum);
}

bool peer_is_silent(const struct quorum *quorum, const struct quorum_peer *peer, uint32_t timeouts)
{
    const uint64_t since_ns = peer->last_contact_ns > peer->known_ns ? peer->last_contact_ns : peer->known_ns;

    return env_now_ns(quorum->env) - since_ns >= (uint64_t)timeouts * quorum->options.election_timeout_ms * NS_PER_MS;
}

/* A static quorum's log has no addresses, so bootstrap addresses stay in use there. */
static void keep_seekers(struct quorum *quorum)
{
    const struct quorum_options *options = &quorum->options;
    const bool needed = options->voter_count == 0 && options->bootstrap_count > 0 &&
                        (quorum->core.members.lineage == 0 || quorum->core.role_leader_id == QUORUM_ID_UNKNOWN);

    if (!needed) {
        close_seekers(quorum);
    } else if (quorum->seekers == NULL) {
        quorum->seekers = memory_alloc_zero((size_t)options->bootstrap_count, sizeof(*quorum->seekers));
        for (int i = 0; i < options->bootstrap_count; i++) {
            start_link(quorum, &quorum->seekers[i], &options->bootstrap[i]);
            quorum->seekers[i].voter.id = quorum->seekers[i].other.id = QUORUM_ID_UNKNOWN;
        }
    }
}

void peers_prune(struct quorum *quorum)
{
    for (int i = quorum->peer_count - 1; i >= 0; i--) {
        const struct quorum_peer *peer = quorum->peers[i];

        if (members_find(&quorum->core.members, peer->id) == NULL && peer->id != quorum->core.role_leader_id &&
            peer_is_silent(quorum, peer, STRANGER_SILENCE)) {
            peer_remove(quorum, i);
        }
    }
    keep_seekers(quorum);
    describe_members(quorum); /* there may be room for another member's peer now */
}

static void encode_hello(const struct quorum *quorum, int32_t receiver, bool name_leader, struct buffer *into)
{
    const struct quorum_member self = quorum_self(quorum);
    const struct quorum_voter *leader = name_leader ? quorum_reach(quorum, quorum->core.role_leader_id) : NULL;
    struct edge_message message = {.kind = EDGE_HELLO, .term = 1, .receiver = receiver};

    message.hello = (struct edge_hello){.lineage = quorum->core.lineage,
                                        .dynamic = quorum->core.members.lineage != 0,
                                        .directory_id = self.directory_id,
                                        .port = self.port,
                                        .host = host_of(self.host),
                                        .leader_id = leader != NULL ? leader->id : QUORUM_ID_UNKNOWN,
                                        .leader_port = leader != NULL ? leader->port : 0,
                                        .leader_host = host_of(leader != NULL ? leader->host : "")};
    edge_encode(quorum->core.options.identity, &message, into);
}

void peers_greet(struct quorum *quorum, bool again)
{
    const struct history_announcement own = {guard_history(quorum), .unlisted = quorum->options.voter_count == 0};
    struct buffer frames = {0};

    again = again && quorum->core.role_leader_id == QUORUM_ID_UNKNOWN;
    for (int i = 0; i < quorum->peer_count; i++) {
        struct quorum_peer *peer = quorum->peers[i];
        const struct edge_message announcement = history_announcement_encode(own, peer->id);

        buffer_clear(&frames);
        encode_hello(quorum, peer->id, members_find(&quorum->core.members, peer->id) == NULL, &frames);
        edge_encode(quorum->core.options.identity, &announcement, &frames);
        link_greet(&peer->link, buffer_bytes(&frames), again);
    }
    for (int i = 0; quorum->seekers != NULL && i < quorum->options.bootstrap_count; i++) {
        buffer_clear(&frames);
        encode_hello(quorum, QUORUM_ID_UNKNOWN, false, &frames);
        link_greet(&quorum->seekers[i], buffer_bytes(&frames), again);
    }
    buffer_deinit(&frames);
}

/* Fills in what a static quorum's log does not say about a member. False: its address is not known. */
static bool describe_static(const struct quorum *quorum, struct quorum_member *member)
{
    const struct quorum_voter *listed = listed_voter(quorum, member->id);
    const struct quorum_peer *peer = quorum_peer_of(quorum, member->id);
    const bool said = peer != NULL && peer->said.id == member->id;

    if (member->id == quorum->options.id) {
        *member = quorum_self(quorum);
        return true;
    }
    if (listed != NULL && !(said && peer->announcement.unlisted)) {
        *member = member_at(member->id, host_of(listed->host), listed->port);
    } else if (said) {
        *member = peer->said;
    }
    member->votes = true;
    member->directory_id = said ? peer->said.directory_id : UUID_ZERO;
    return listed != NULL || said;
}

static void describe_members(struct quorum *quorum)
{
    const struct quorum_members before = quorum->members;

    quorum->members = quorum->core.members;
    for (int i = 0; i < quorum->members.count; i++) {
        struct quorum_member *member = &quorum->members.list[i];
        const struct quorum_member *earlier = members_find(&before, member->id);
        struct quorum_peer *peer = quorum_peer_of(quorum, member->id);
        const bool reachable = quorum->members.lineage != 0 ? member->host[0] != '\0' : describe_static(quorum, member);

        if (member->id == quorum->options.id || !reachable) {
            continue;
        }
        if (peer == NULL && quorum->peer_count < QUORUM_PEERS_MAX) {
            (void)peer_add(quorum, member);
        } else if (peer != NULL && peer->greeted_ns == 0 &&
                   (earlier == NULL || earlier->port != member->port || strcmp(earlier->host, member->host) != 0)) {
            link_aim(&peer->link, member->host, member->port);
        }
    }
}

bool quorum_locate(const struct quorum *quorum, struct quorum_member *member)
{
    const struct quorum_peer *peer = quorum_peer_of(quorum, member->id);
    const bool own = member->id == quorum->options.id;

    if (quorum->members.lineage == 0) {
        return describe_static(quorum, member);
    }
    if (!own && (peer == NULL || peer->said.id != member->id)) {
        return false;
    }
    const struct quorum_member said = own ? quorum_self(quorum) : peer->said;

    memcpy(member->host, said.host, sizeof(member->host));
    member->port = said.port;
    return true;
}

void peers_follow_members(struct quorum *quorum)
{
    if (quorum->members_version != quorum->core.members_version || quorum->lineage != quorum->core.lineage) {
        quorum->members_version = quorum->core.members_version;
        quorum->lineage = quorum->core.lineage;
        describe_members(quorum);
        peers_greet(quorum, false);
    }
}

bool peers_admit(struct quorum *quorum, int32_t id, uint64_t lineage)
{
    if (lineage == 0 || quorum->core.lineage == 0 || lineage == quorum->core.lineage) {
        return true;
    }
    guard_report_foreign(quorum, id);
    return false;
}

/* NULL: there is no room. */
static struct quorum_peer *peer_meet(struct quorum *quorum, const struct quorum_member *member)
{
    struct quorum_peer *peer = quorum_peer_of(quorum, member->id);
    int strangers = 0;

    for (int i = 0; i < quorum->peer_count; i++) {
        strangers += members_find(&quorum->core.members, quorum->peers[i]->id) == NULL;
    }
    if (peer == NULL && quorum->peer_count < QUORUM_PEERS_MAX &&
        strangers < QUORUM_PEERS_MAX - quorum->core.members.count) {
        peer = peer_add(quorum, member);
    }
    return peer;
}

static bool same_address(const struct quorum_member *a, const struct quorum_member *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

int32_t peers_find_moved(const struct quorum *quorum)
{
    for (int i = 0; i < quorum->peer_count && quorum->members.lineage == 0; i++) {
        const struct quorum_peer *peer = quorum->peers[i];
        const struct quorum_voter *listed = listed_voter(quorum, peer->id);

        if (listed != NULL && peer->greeted_ns != 0 &&
            (listed->port != peer->said.port || strcmp(listed->host, peer->said.host) != 0)) {
            return peer->id;
        }
    }
    return QUORUM_ID_UNKNOWN;
}

enum status peers_find_own_address(struct quorum *quorum, const struct log *log)
{
    struct quorum_options *options = &quorum->options;
    struct quorum_members members;
    int kept = 0;

    if (options->voter_count > 0 || options->self.host[0] != '\0') {
        return STATUS_OK;
    }
    const bool stored = core_stored_members(log, quorum->snapshot != NULL ? &quorum->snapshot->about : NULL, &members);
    const struct quorum_member *self = stored ? members_find(&members, options->id) : NULL;

    if (self == NULL || self->host[0] == '\0') {
        snprintf(quorum->error, sizeof(quorum->error),
                 "the log holds no address of this controller: without controller.quorum.voters, set "
                 "advertised.listeners to the host and port at which the other servers reach it");
        return STATUS_INVALID;
    }
    memcpy(options->self.host, self->host, sizeof(options->self.host));
    options->self.port = self->port;
    for (int i = 0; i < options->bootstrap_count; i++) {
        if (options->bootstrap[i].port != self->port || strcmp(options->bootstrap[i].host, self->host) != 0) {
            options->bootstrap[kept++] = options->bootstrap[i];
        }
    }
    options->bootstrap_count = kept;
    return STATUS_OK;
}

/* A voter may get a new disk or a new address. An empty controller with both is another one that was given its id: the
 * two would take turns as that voter, each with its own votes and acknowledgements.
 *
 * The files of a static quorum may spell an address differently. So where the directory id is not known, only a
 * controller without a list of voters is judged, by its hello to a bootstrap address. */
static bool takes_a_voters_id(const struct quorum *quorum, const struct edge_message *message,
                              const struct quorum_member *said)
{
    const struct quorum_member *member = members_find(&quorum->members, said->id);
    const struct quorum_peer *peer = quorum_peer_of(quorum, said->id);

    if (member == NULL || !member->votes || member->host[0] == '\0' || message->hello.lineage != 0 ||
        same_address(member, said) || (peer != NULL && same_address(&peer->said, said))) {
        return false;
    }
    return uuid_is_zero(member->directory_id) ? message->receiver == QUORUM_ID_UNKNOWN
                                              : !uuid_equal(member->directory_id, said->directory_id);
}

static void warn_of_id(struct quorum *quorum, const struct quorum_member *said)
{
    const uint64_t now_ns = env_now_ns(quorum->env);

    if (now_ns >= quorum->stranger_warn_ns) {
        trace_warn("controller_id_in_use", T_INT("controller", said->id), T_TEXT("host", said->host),
                   T_INT("port", said->port),
                   T_TEXT("to_do", "give the new controller another node.id, or first remove the voter with this id"));
        quorum->stranger_warn_ns = now_ns + QUORUM_WARN_INTERVAL_NS;
    }
}

bool peers_greeted(struct quorum *quorum, const struct edge_message *message)
{
    const struct edge_hello *hello = &message->hello;
    const struct quorum_member leader = member_at(hello->leader_id, hello->leader_host, hello->leader_port);
    struct quorum_member said = member_at(message->sender, hello->host, hello->port);
    struct quorum_peer *peer;

    said.directory_id = hello->directory_id;
    if (takes_a_voters_id(quorum, message, &said)) {
        warn_of_id(quorum, &said);
        return false;
    }
    peer = peer_meet(quorum, &said);
    if (peer == NULL) {
        return false;
    }
    peer->said = said;
    peer->applies = true;
    peer->greeted_ns = peer->known_ns = env_now_ns(quorum->env);
    link_aim(&peer->link, said.host, said.port);
    link_retry_now(&peer->link);
    if (leader.id != QUORUM_ID_UNKNOWN && leader.id != quorum->options.id) {
        (void)peer_meet(quorum, &leader);
    }
    describe_members(quorum);
    peers_greet(quorum, false);
    if (quorum->core.role_leader) {
        env_timer_start(quorum->env, &quorum->tend_timer, 1);
    }
    return true;
}
