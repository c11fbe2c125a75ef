// SPDX-License-Identifier: BSD-3-Clause
// See loan.h.
#include "endpoint/lan/loan.h"

#include "endpoint/core/transport.h"
#include "endpoint/lan/lan_sockets.h"
#include "lib/wire/native.h"

#include <sodium.h>

#include <stdlib.h>

enum {
	LOANS_EACH = 4, // two relays in two families
	LOANS = LOAN_NEIGHBOURS * LOANS_EACH,
	FLOWS = 15,
	HEADERS = 48,
	SWEEP_MS = 1000,
	FIXED_PORTS = 4,       // from LAN_PORT on
	DYNAMIC_PORTS = 32768, // a borrower cannot ask for the port of a service
};

struct loan {
	uint64_t until_ms; // 0: free
	unsigned socket;   // on the LAN; below LOANS
	struct lan_path path;
	struct endpoint_transport relay;
	struct loan_flow {
		uint16_t port; // the neighbour's
		uint64_t used_ms;
	} flows[FLOWS];
};

struct loans {
	struct core_io *io;
	struct borrower {
		uint8_t identity_key[ENDPOINT_KEY_SIZE];
		uint64_t until_ms; // of its last loan
		struct token_bucket up, down;
	} borrowers[LOAN_NEIGHBOURS];
	struct loan all[LOANS]; // LOANS_EACH for each borrower
};

static unsigned socket_of(unsigned loan, unsigned flow)
{
	return LOANS + loan * FLOWS + flow;
}

// Returns the loan that a socket on the LAN serves for this host, or for any if that is NULL.
// Returns LOANS if there is none.
static unsigned loan_at(
	const struct loans *loans, unsigned socket, const struct endpoint_transport *host)
{
	for (unsigned n = 0; n < LOANS; n++) {
		const struct loan *loan = &loans->all[n];
		if (loan->until_ms != 0 && loan->socket == socket &&
			(host == NULL || transport_same_host(&loan->path.remote, host)))
			return n;
	}
	return LOANS;
}

// ---- datagrams ----

static bool is_affordable(struct token_bucket *bucket, size_t size)
{
	return token_bucket_take(bucket, core_io_now().monotonic_ms * 1000,
		(size + HEADERS) * 1000000 / LOAN_BYTES_A_SECOND, 1000000);
}

// Admits the native protocol alone, because TURN would lead to any host.
static bool is_admitted(const uint8_t *data, size_t size)
{
	return size > 0 && data[0] >= NATIVE_FIRST_CONTROL && data[0] <= NATIVE_FIRST_HANDLE;
}

// Returns the flow of a port. A new one replaces the one that was idle longest.
static unsigned flow_of(struct loans *loans, unsigned n, uint16_t port)
{
	struct loan *loan = &loans->all[n];
	const struct udp_socket_options options = {.family = loan->relay.family};
	unsigned oldest = 0;

	for (unsigned i = 0; i < FLOWS; i++) {
		if (loan->flows[i].port == port)
			return i;
		if (loan->flows[i].used_ms < loan->flows[oldest].used_ms)
			oldest = i;
	}
	core_io_close_socket(loans->io, socket_of(n, oldest));
	const int result = core_io_open(loans->io, (int)socket_of(n, oldest), &options);
	loan->flows[oldest].port = result >= 0 ? port : 0;
	return oldest;
}

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct loans *loans = context;
	const unsigned n =
		socket < LOANS ? loan_at(loans, socket, source) : (socket - LOANS) / FLOWS;

	if (n == LOANS)
		return;
	struct borrower *borrower = &loans->borrowers[n / LOANS_EACH];
	struct loan *loan = &loans->all[n];
	if (socket >= LOANS) {
		struct endpoint_transport neighbour = loan->path.remote;
		neighbour.port = loan->flows[socket - socket_of(n, 0)].port;
		if (transport_same(source, &loan->relay) && is_affordable(&borrower->down, size))
			(void)core_io_send(loans->io, loan->socket, &neighbour, data, size, 0);
	} else if (is_admitted(data, size) && is_affordable(&borrower->up, size)) {
		const unsigned flow = flow_of(loans, n, source->port);
		loan->flows[flow].used_ms = core_io_now().monotonic_ms;
		(void)core_io_send(loans->io, socket_of(n, flow), &loan->relay, data, size, 0);
	}
}

// ---- the table ----

static uint64_t sweep(void *context)
{
	struct loans *loans = context;
	const uint64_t now_ms = core_io_now().monotonic_ms;
	uint64_t next = ENDPOINT_NEVER;

	for (unsigned n = 0; n < LOANS; n++) {
		if (loans->all[n].until_ms > now_ms) {
			next = now_ms + SWEEP_MS;
			continue;
		}
		for (unsigned i = 0; i < FLOWS; i++)
			core_io_close_socket(loans->io, socket_of(n, i));
		loans->all[n] = (struct loan){0};
	}
	for (unsigned socket = 0; socket < LOANS; socket++)
		if (loan_at(loans, socket, NULL) == LOANS)
			core_io_close_socket(loans->io, socket);
	return next;
}

// Returns the index of this contact, or else a free one, or else -1.
static int borrower_of(const struct loans *loans, const uint8_t *identity_key, uint64_t now_ms)
{
	int found = -1;

	for (int i = 0; i < LOAN_NEIGHBOURS; i++) {
		if (memcmp(loans->borrowers[i].identity_key, identity_key, ENDPOINT_KEY_SIZE) == 0)
			return i;
		if (loans->borrowers[i].until_ms <= now_ms)
			found = i;
	}
	return found;
}

// Does the same for a loan of that borrower.
static int loan_of(const struct loans *loans, int borrower, const struct lan_path *path,
	const struct endpoint_transport *relay)
{
	int found = -1;

	for (int n = borrower * LOANS_EACH; n < (borrower + 1) * LOANS_EACH; n++) {
		const struct loan *loan = &loans->all[n];
		if (transport_same_host(&loan->path.remote, &path->remote) &&
			transport_same_host(&loan->path.local, &path->local) &&
			transport_same(&loan->relay, relay))
			return n;
		if (loan->until_ms == 0)
			found = n;
	}
	return found;
}

// Gives a new loan its socket on the LAN. The port is bound exclusively, so that no other user's
// program can take the loan's datagrams.
static bool open_port(struct loans *loans, struct loan *loan, uint16_t port)
{
	struct udp_socket_options options = {
		.family = loan->path.local.family, .from = loan->path.local};

	for (const struct loan *other = loans->all; other < loans->all + LOANS; other++)
		if (other->until_ms != 0 && core_io_port(loans->io, other->socket) == port &&
			transport_same_host(&other->path.local, &loan->path.local)) {
			loan->socket = other->socket;
			return loan_at(loans, loan->socket, &loan->path.remote) == LOANS;
		}
	options.from.port = port;
	const int socket = core_io_open(loans->io, CORE_IO_ANY, &options);
	if (socket < 0)
		return false;
	loan->socket = (unsigned)socket;
	if (lan_sockets_stay_on_link(core_io_descriptor(loans->io, loan->socket)) == 0)
		return true;
	core_io_close_socket(loans->io, loan->socket);
	return false;
}

// Tries the wanted port, then the fixed ports that a firewall can name, and then any port.
static bool choose_port(struct loans *loans, struct loan *loan, uint16_t wanted)
{
	const bool fixed = wanted >= LAN_PORT && wanted < LAN_PORT + FIXED_PORTS;

	if ((fixed || wanted >= DYNAMIC_PORTS) && open_port(loans, loan, wanted))
		return true;
	for (unsigned i = 0; i < FIXED_PORTS; i++)
		if (open_port(loans, loan, (uint16_t)(LAN_PORT + i)))
			return true;
	return open_port(loans, loan, 0);
}

uint16_t loans_grant(struct loans *loans, const uint8_t *identity_key, const struct lan_path *path,
	const struct endpoint_transport *relay, uint16_t wanted_port)
{
	const uint64_t now_ms = core_io_now().monotonic_ms;

	(void)sweep(loans);
	const int borrower = borrower_of(loans, identity_key, now_ms);
	const int n = borrower < 0 ? -1 : loan_of(loans, borrower, path, relay);
	if (n < 0)
		return 0;
	struct loan *loan = &loans->all[n];
	loan->path = *path;
	if (loan->until_ms == 0 && !choose_port(loans, loan, wanted_port))
		return 0;
	memcpy(loans->borrowers[borrower].identity_key, identity_key, ENDPOINT_KEY_SIZE);
	loans->borrowers[borrower].until_ms = loan->until_ms = now_ms + LOAN_LIFETIME_MS;
	loan->relay = *relay;
	core_io_deadline(loans->io, now_ms + SWEEP_MS);
	return core_io_port(loans->io, loan->socket);
}

struct loans *loans_open(struct uv_loop_s *loop)
{
	static const struct core_io_calls calls = {.receive = receive, .tick = sweep};
	struct loans *loans = calloc(1, sizeof(*loans));

	if (loans != NULL && (loans->io = core_io_create(loop, &calls, loans)) != NULL)
		return loans;
	free(loans);
	return NULL;
}

static void destroy(void *loans)
{
	sodium_memzero(loans, sizeof(struct loans));
	free(loans);
}

void loans_close(struct loans *loans)
{
	core_io_close(loans->io, destroy);
}
