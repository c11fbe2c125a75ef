// SPDX-License-Identifier: BSD-3-Clause
// See nearby.h.
#include "endpoint/client/relay/nearby.h"

#include "endpoint/account/lan_card.h"
#include "endpoint/lan/lan_sockets.h"
#include "endpoint/phone/interfaces.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

// The pauses between the SEEKs of one search. Wi-Fi does not repeat a lost multicast frame.
static const uint16_t pauses_ms[] = {120, 380, 500, 1000, 2000, 4000};

struct nearby {
	struct operation *op;
	struct lan lan;
	struct lan_sockets sockets;
	struct handshake_identity self;
	uint64_t book_version; // that lan.contacts were made of
	int socket_error;      // that was reported
	struct phone *phone;   // NULL: none yet
	struct phone_lan_callee callee;
	unsigned seeks;
	uint64_t seek_ms;
	nearby_loan_fn *loan;
	nearby_found_fn *each;              // of a survey
	void (*done)(struct operation *op); // while a stage runs
};

// ---- contacts ----

static bool make_room(struct nearby *n, size_t count)
{
	record_free(n->lan.contacts, n->lan.contact_count * sizeof(*n->lan.contacts));
	n->lan.contact_count = 0;
	n->lan.contacts = calloc(count + 1, sizeof(*n->lan.contacts));
	return n->lan.contacts != NULL;
}

// known: the contact's earlier place, with its pair key, or NULL.
static void add_contact(struct nearby *n, const uint8_t *identity_key,
	const struct endpoint_peer *peer, const struct lan_contact *known)
{
	struct lan_contact *contact = &n->lan.contacts[n->lan.contact_count];

	if (known != NULL)
		*contact = *known;
	contact->peer = *peer;
	memcpy(contact->identity_key, identity_key, ENDPOINT_KEY_SIZE);
	if (known != NULL || lan_pair_key(&n->self, identity_key, contact->pair_key))
		n->lan.contact_count++;
}

// Lists the contacts that may find us. Reuses the pair keys of the earlier list, which has the
// book's order too, because deriving 1,000 keys would stall a call.
static void list_contacts(struct nearby *n, const struct contacts *book)
{
	struct lan_contact *old = n->lan.contacts;
	const size_t count = n->lan.contact_count;

	n->lan.contacts = NULL;
	const bool on = make_room(n, book->count) && lan_is_on(book);
	for (size_t i = 0, at = 0; on && i < book->count; i++) {
		const struct contacts_entry *entry = &book->entries[i], *was = NULL;
		while (at < count &&
			((was = contacts_find_identity(book, old[at].identity_key)) == NULL ||
				was < entry))
			at++;
		if (!entry->blocked &&
			exposure_allows(operation_privacy(n->op, entry), EXPOSURE_CONTACT))
			add_contact(n, entry->identity_key, &entry->peer,
				was == entry ? &old[at] : NULL);
	}
	record_free(old, count * sizeof(*old));
}

// Reads the contacts if they have changed. Returns false if none may find us, or the LAN is off.
static bool refresh(void *context)
{
	struct nearby *n = context;
	const uint64_t version = contacts_version(n->op->contacts);
	const struct contacts *book;

	if (version == n->book_version)
		return n->lan.contact_count > 0;
	n->book_version = version;
	if (operation_contacts(n->op, &book) == BR_OK)
		list_contacts(n, book);
	else
		(void)make_room(n, 0);
	contacts_release(book);
	return n->lan.contact_count > 0;
}

// ---- the core's output ----

static void send_datagram(
	void *context, const struct lan_path *path, const uint8_t *data, size_t size)
{
	lan_sockets_send(&((struct nearby *)context)->sockets, path, data, size);
}

static void on_waited(void *context)
{
	struct operation *op = context;
	void (*done)(struct operation * op) = op->nearby->done;

	op->nearby->done = NULL;
	done(op);
}

static void on_found(void *context, const struct lan_contact *contact, enum lan_role role,
	const struct lan_path *path)
{
	struct nearby *n = context;

	if (n->each != NULL) {
		n->each(n->op, contact, role, path);
		return;
	}
	if (contact == NULL || role != n->lan.role)
		return;
	phone_lan_callee_add(&n->callee, path);
	n->seek_ms = ENDPOINT_NEVER;
	if (n->done != NULL)
		timer_start(&n->op->timer, on_waited, 0);
}

static void on_setup(void *context, const struct lan_contact *contact, const struct lan_path *path,
	const struct lan_message *message)
{
	const struct nearby *n = context;

	if (n->loan != NULL)
		n->loan(n->op, contact, path, message);
	else if (n->phone != NULL)
		phone_lan_receive(n->phone, contact, path, message, core_io_now());
}

// ---- the loop ----

static uint64_t tick(void *context)
{
	struct nearby *n = context;
	const uint64_t now_ms = core_io_now().monotonic_ms;

	if (n->lan.listens)
		return lan_tick(&n->lan, now_ms);
	if (now_ms < n->seek_ms)
		return n->seek_ms;
	for (size_t i = 0; i < LAN_LINKS_MAX; i++)
		if (n->sockets.links[i].address.family != 0)
			lan_seek(&n->lan, &n->sockets.links[i].address);
	n->seek_ms = n->seeks < sizeof(pauses_ms) / sizeof(pauses_ms[0])
			     ? now_ms + pauses_ms[n->seeks++]
			     : ENDPOINT_NEVER;
	return n->seek_ms;
}

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct nearby *n = context;

	lan_sockets_deliver(&n->sockets, &n->lan, socket, source, data, size);
	core_io_deadline(n->sockets.io, tick(n));
}

static void report_links(const struct nearby *n)
{
	const bool lends = n->lan.role == LAN_LOANS;
	const char *ready = lends ? "lending the uplink to contacts on this network"
				  : "reachable for contacts on this network";

	operation_emit(n->op,
		(struct br_event){.type = BR_LAN,
			.fields = json_pack("{s:s,s:b}", "event", lends ? "lending" : "lan",
				"reachable", n->sockets.count > 0),
			.description = n->sockets.count > 0
					       ? ready
					       : "no local network is connected; waiting for one"});
}

static void open_links(struct nearby *n)
{
	struct phone_host hosts[PHONE_HOSTS_MAX];
	struct lan_link links[PHONE_HOSTS_MAX] = {0};
	struct interfaces interfaces;
	int result = interfaces_read(&interfaces);
	const size_t count = interfaces_lan(&interfaces, hosts);

	for (size_t i = 0; i < count; i++)
		links[i] = (struct lan_link){hosts[i].transport, hosts[i].interface};
	if (result == 0)
		result = lan_sockets_set(&n->sockets, links, count, n->lan.listens);
	if (result != 0 && result != n->socket_error)
		operation_warn(n->op, REASON(LAN_UNUSABLE, strerror(-result)));
	n->socket_error = result;
}

static void network_changed(void *context)
{
	struct nearby *n = context;
	const bool had_links = n->sockets.count > 0;

	open_links(n);
	if (n->lan.listens && had_links != (n->sockets.count > 0))
		report_links(n);
}

// ---- the beginning and the end ----

static void destroy(void *context)
{
	struct nearby *n = context;

	record_free(n->lan.contacts, n->lan.contact_count * sizeof(*n->lan.contacts));
	record_free(n, sizeof(*n));
}

void nearby_close(struct operation *op)
{
	if (op->nearby != NULL)
		core_io_close(op->nearby->sockets.io, destroy);
	op->nearby = NULL;
}

static struct nearby *create(struct operation *op, enum lan_role role, bool listens)
{
	static const struct core_io_calls calls = {
		.receive = receive, .tick = tick, .network_changed = network_changed};
	struct identity identity;

	nearby_close(op);
	if (operation_keys(op, &identity) != BR_OK)
		return NULL;
	struct nearby *n = calloc(1, sizeof(*n));
	if (n != NULL)
		handshake_identity_make(&n->self, identity.identity_seed);
	identity_wipe(&identity);
	if (n == NULL || (n->sockets.io = core_io_create(op->host->loop, &calls, n)) == NULL) {
		record_free(n, sizeof(*n));
		operation_warn(op, REASON(NO_MEMORY));
		return NULL;
	}
	n->op = op;
	n->lan.output = (struct lan_output){n, send_datagram, refresh, on_found, on_setup};
	n->lan.role = role;
	n->lan.listens = listens;
	memcpy(n->lan.identity_key, n->self.public_key, ENDPOINT_KEY_SIZE);
	lan_begin(&n->lan);
	open_links(n);
	op->nearby = n;
	return n;
}

bool nearby_listen(struct operation *op, enum lan_role role)
{
	struct nearby *n = create(op, role, true);

	if (n == NULL)
		return false;
	(void)refresh(n);
	report_links(n);
	return true;
}

static void stop(void *stage)
{
	nearby_close(stage);
	operation_resume(stage, BR_STOPPED);
}

static void run_stage(struct operation *op, uint64_t wait_ms, void (*done)(struct operation *op))
{
	if (op->nearby == NULL) {
		operation_resume(op, BR_ERROR);
		return;
	}
	if (op->nearby->each == NULL)
		handshake_identity_wipe(&op->nearby->self);
	op->nearby->done = done;
	op->stop = stop;
	op->stage = op;
	nearby_seek_again(op);
	const uint64_t end_ms =
		core_io_now().monotonic_ms + (nearby_link_count(op) > 0 ? wait_ms : 0);
	timer_start_at(&op->timer, on_waited, end_ms);
}

void nearby_find(struct operation *op, enum lan_role role, uint64_t wait_ms,
	void (*done)(struct operation *op))
{
	struct nearby *n = create(op, role, false);

	if (n != NULL && make_room(n, 1))
		add_contact(n, op->contact.identity_key, &op->contact.peer, NULL);
	run_stage(op, wait_ms, done);
}

void nearby_survey(struct operation *op, uint64_t wait_ms, nearby_found_fn *each,
	void (*done)(struct operation *op))
{
	struct nearby *n = create(op, LAN_LOANS, false);

	if (n != NULL)
		n->each = each;
	run_stage(op, wait_ms, done);
}

void nearby_take_loans(struct operation *op, nearby_loan_fn *take)
{
	op->nearby->loan = take;
}

void nearby_stop_seeking(struct operation *op)
{
	op->nearby->seek_ms = ENDPOINT_NEVER;
}

const struct lan *nearby_lan(const struct operation *op)
{
	return &op->nearby->lan;
}

bool nearby_is_found(const struct operation *op)
{
	return op->nearby != NULL && op->nearby->callee.count > 0;
}

size_t nearby_link_count(const struct operation *op)
{
	return op->nearby != NULL ? op->nearby->sockets.count : 0;
}

struct reason nearby_failure(const struct operation *op)
{
	if (nearby_is_found(op))
		return REASON(LAN_BLOCKED);
	if (op->nearby != NULL && nearby_link_count(op) == 0)
		return REASON(LAN_NO_NETWORK);
	return REASON(LAN_CONTACT_ABSENT);
}

void nearby_seek_again(struct operation *op)
{
	struct nearby *n = op->nearby;

	if (n == NULL)
		return;
	if (n->each != NULL)
		(void)refresh(n);
	n->callee.count = n->seek_ms = n->seeks = 0;
	core_io_deadline(n->sockets.io, tick(n));
}

void nearby_attach(struct operation *op, struct phone *phone)
{
	if (op->nearby == NULL)
		return;
	op->nearby->phone = phone;
	phone_use_lan(phone, &op->nearby->lan, &op->nearby->callee);
}
