// SPDX-License-Identifier: BSD-3-Clause
// The relays: the unit tests' model for each mailbox, with expiry, backups and attacks.
#include "tests/sim/messages_sim.h"

#include "endpoint/account/identity.h"
#include "lib/wire/record.h"
#include "tests/unit/fixtures/mail_relay.h"

#include <sys/mman.h>

static struct mail_relay *mailboxes[MAILBOXES], *backups[MAILBOXES];
static struct person *bundle_forger;

static struct mail_relay *made(struct mail_relay **r)
{
	if (*r == NULL) // most pages are never touched
		*r = mmap(NULL, sizeof(**r), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
			-1, 0);
	require(*r != MAP_FAILED, "no memory");
	return *r;
}

static void remove_chunk(struct mail_relay *r, unsigned at)
{
	free(r->chunks[at].bytes);
	r->chunks[at] = r->chunks[--r->chunk_count];
}

static void expire(struct mail_relay *r)
{
	const uint32_t epoch = r->now / EPOCH_SECONDS;

	for (unsigned i = r->letter_count; i-- > 0;)
		if (r->letters[i].time / EPOCH_SECONDS + RELAY_EPOCHS < epoch)
			r->letters[i] = r->letters[--r->letter_count];
	for (unsigned i = r->bundle_count; i-- > 0;)
		if (r->bundles[i].month < services_month(epoch))
			r->bundles[i] = r->bundles[--r->bundle_count];
	for (unsigned i = r->chunk_count; i-- > 0;)
		if (r->chunks[i].epoch + RELAY_EPOCHS + SERVICES_CHUNK_EPOCHS < epoch)
			remove_chunk(r, i);
}

void site_make_all(void)
{
	for (unsigned i = 0; i < RELAYS; i++) {
		struct site *site = &sim.relays[i];
		struct record_signer signer;
		site->secret[1] = (uint8_t)(1 + i); // as name_relay_make has it
		crypto_scalarmult_base(site->key, site->secret);
		record_signer_make(&signer, site->secret);
		sealed_key_make(&site->sealing, &signer, UINT32_MAX);
	}
}

unsigned site_reach(const struct endpoint_transport *address)
{
	const struct person *p = sim.current;
	const uint8_t *own = p->card.relays[0].addresses[0].transport.address;
	const unsigned site = address->address[3] - 1U;

	require(site < RELAYS &&
			(p->privacy == PRIVACY_DIRECT || memcmp(address->address, own, 4) == 0),
		"exposure: person %u shows its address to a foreign host", p->number);
	return site;
}

void mailbox_node(unsigned site, uint8_t *node)
{
	static struct mail_relay front;

	front.offers = SERVICES_LETTERS | SERVICES_PREKEYS | SERVICES_BLOBS | SERVICES_WAKING |
		       SERVICES_NAMES;
	front.now = relay_clock(&sim.relays[site]);
	relay_node(&front, node);
}

void mailbox_connect(const struct person *owner)
{
	const struct site *relay = &sim.relays[owner->number % RELAYS];
	struct mail_relay *r = made(&mailboxes[owner->number]);

	memcpy(r->key, relay->key, sizeof(r->key));
	r->now = relay_clock(relay);
	r->disk_full = sim.day < relay->full_until;
	// The real store's numbers follow its clock, too.
	if (r->last_number < (uint64_t)r->now << 16)
		r->last_number = (uint64_t)r->now << 16;
	expire(r);
	for (unsigned i = 0; i < r->bundle_count; i++)
		r->bundles[i].taken = 0; // each connection has its own credit
}

// Answers with a bundle that the forger has signed, sealed as the owner's card says.
static size_t forge_bundle(struct mail_relay *r, const struct person *owner)
{
	static const uint8_t seed[MLKEM1024_SEED_SIZE] = {1};
	struct bundle bundle = {.time = r->now, .prekey_id = 1, .prekey = {9}, .last_resort_id = 2};
	uint8_t sealed[SERVICES_BUNDLE_SIZE], nonce[BUNDLE_NONCE_SIZE];
	struct mlkem1024_secret secret;
	struct bundle_month month;
	const struct br_storage storage = MEMORY_STORAGE(&bundle_forger->installed.memory);
	char error[IDENTITY_ERROR_SIZE];
	struct identity forger;

	require(identity_read(&forger, &storage, error) == 0, "%s", error);
	memcpy(bundle.identity, bundle_forger->card.identity_key, MAIL_KEY_SIZE);
	randombytes_buf(nonce, sizeof(nonce));
	require(mlkem1024_derive(bundle.last_resort, &secret, seed) == 0 &&
			bundle_month_make(&month, owner->card.peer.namespace_id,
				owner->card.peer.delivery_key,
				services_month(r->now / EPOCH_SECONDS)) == 0 &&
			bundle_seal(sealed, &bundle, &month, forger.identity_seed, nonce) == 0,
		"the forger cannot make a bundle");
	return services_taken_build(r->answer, sizeof(r->answer),
		&(struct services_taken){.version = 1, .bundle = sealed});
}

static size_t withhold_item(struct mail_relay *r, size_t size)
{
	uint8_t bundle[SERVICES_BUNDLE_SIZE];
	struct services_taken taken;

	require(services_taken_parse(r->answer, size, &taken) == 0, "prekeys are malformed");
	memcpy(bundle, taken.bundle, sizeof(bundle));
	return services_taken_build(r->answer, sizeof(r->answer),
		&(struct services_taken){.version = taken.version, .bundle = bundle});
}

struct mailbox_answer mailbox_ask(struct person *owner, const struct mail_request *request)
{
	struct mail_relay *r = mailboxes[owner->number];
	struct mailbox_answer answer = {.status = 200, .body = r->answer};
	const unsigned letters = r->letter_count;
	bool broken;

	if (strncmp(request->path, "/v1/wake", strlen("/v1/wake")) == 0 &&
		strcmp(request->path, "/v1/wake/remind") != 0)
		return waking_ask(owner, request);
	sim.prekey_uploads += strcmp(request->path, "/v1/prekeys") == 0;
	owner->takes += strcmp(request->path, "/v1/prekeys/take") == 0;
	r->queue_full = r->letter_count == RELAY_LETTERS;
	if (r->queue_full)
		sim.people[owner->number].disturbed = sim.day;
	if (bundle_forger != NULL && owner != sim.current &&
		strcmp(request->path, "/v1/prekeys/take") == 0)
		answer.size = forge_bundle(r, owner);
	else
		answer.status = relay_answer(r, request, &answer.size, &broken);
	if (sim.relays[owner->number % RELAYS].withholds_items && answer.status == 200 &&
		strcmp(request->path, "/v1/prekeys/take") == 0)
		answer.size = withhold_item(r, answer.size);
	for (unsigned i = letters; sim.plays_thief && i < r->letter_count; i++)
		thief_record(owner, r->letters[i].address, r->letters[i].size, r->letters[i].bytes);
	if (r->letter_count > letters)
		waking_note_letter(owner, request);
	return answer;
}

void mailbox_forge_bundles(struct person *forger)
{
	bundle_forger = forger;
}

void mailbox_lose(const struct person *owner)
{
	struct mail_relay *r = made(&mailboxes[owner->number]);

	r->last_number = r->letter_count = r->bundle_count = 0;
	while (r->chunk_count > 0)
		remove_chunk(r, 0);
}

static void copy_store(struct mail_relay *to, const struct mail_relay *from)
{
	to->letter_count = from->letter_count;
	to->bundle_count = from->bundle_count;
	to->last_number = from->last_number;
	memcpy(to->letters, from->letters, from->letter_count * sizeof(from->letters[0]));
	memcpy(to->bundles, from->bundles, from->bundle_count * sizeof(from->bundles[0]));
}

void mailbox_back_up(const struct person *owner)
{
	copy_store(made(&backups[owner->number]), made(&mailboxes[owner->number]));
}

void mailbox_restore(const struct person *owner)
{
	copy_store(made(&mailboxes[owner->number]), made(&backups[owner->number]));
}

void mailbox_raise_versions(const struct person *owner, uint32_t by)
{
	struct mail_relay *r = made(&mailboxes[owner->number]);

	for (unsigned i = 0; i < r->bundle_count; i++)
		r->bundles[i].version += by;
}

void mailbox_tamper(struct person *owner)
{
	struct mail_relay *r = made(&mailboxes[owner->number]);

	if (r->letter_count == 0 || r->letter_count == RELAY_LETTERS)
		return;
	struct relay_letter *letter = &r->letters[dice_below(&sim.dice, r->letter_count)];
	if (one_in(3)) {
		*letter = r->letters[--r->letter_count];
	} else if (one_in(2)) {
		letter->bytes[dice_below(&sim.dice, services_letter_size[letter->size])] ^= 1;
	} else {
		r->letters[r->letter_count] = *letter;
		r->letters[r->letter_count++].number = ++r->last_number;
	}
}

void mailbox_drop(const struct person *owner, unsigned times)
{
	struct mail_relay *r = made(&mailboxes[owner->number]);

	for (unsigned i = r->letter_count; i-- > 0;)
		if (one_in(times))
			r->letters[i] = r->letters[--r->letter_count];
}

void mailbox_replay(const struct person *owner, const uint8_t *address, uint8_t size_class,
	const uint8_t *bytes)
{
	struct mail_relay *r = made(&mailboxes[owner->number]);
	const uint32_t epoch = sim.now / EPOCH_SECONDS;

	if (r->letter_count > RELAY_LETTERS / 2)
		return;
	struct relay_letter *letter = &r->letters[r->letter_count++];
	memcpy(letter->address, address, sizeof(letter->address));
	if (!sim.real_crypto) // as messages_crypto.c blinds an address
		memcpy(letter->address, &epoch, sizeof(epoch));
	letter->size = size_class;
	letter->number = ++r->last_number;
	letter->time = sim.now;
	memcpy(letter->bytes, bytes, services_letter_size[size_class]);
}

unsigned mailbox_count(const struct person *owner)
{
	return made(&mailboxes[owner->number])->letter_count;
}

bool mailbox_peek(const struct person *owner, struct services_pulled_letter *out)
{
	const struct mail_relay *r = made(&mailboxes[owner->number]);

	*out = (struct services_pulled_letter){
		.size = r->letters[0].size, .bytes = r->letters[0].bytes};
	return r->letter_count > 0;
}

void mailbox_free_all(void)
{
	for (unsigned i = 0; i < MAILBOXES; i++)
		while (mailboxes[i] != NULL && mailboxes[i]->chunk_count > 0)
			remove_chunk(mailboxes[i], 0);
}
