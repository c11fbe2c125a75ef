// SPDX-License-Identifier: BSD-3-Clause
// A thief records each letter at the relays, and copies a device's disk after each of its fetches.
// It tries all secrets on that disk, whatever the client says about them.
//
// wrap: mail_accept
// wrap: mail_acknowledge
#include "tests/sim/messages_sim.h"

#include "endpoint/account/identity.h"

#include <sodium.h>

#include <sys/param.h>

enum { RECORDED_MAX = 1 << 16, KEYS_MAX = 256 };
enum { TRIED = 60 }; // a theft tries so many new letters, and some older

static struct recorded {
	unsigned owner; // the recipient's number
	uint8_t hash[BLAKE3_HASH_LENGTH], address[EPOCH_ADDRESS_SIZE], size_class, *bytes;
	size_t size;
	const struct person *reader; // has read a message in it; NULL: none
	bool is_stored;              // the reader's disk knows that
	bool lacks_file;             // a file's letter gets no receipt before the download
	bool is_receipt;             // and it has been read
	uint8_t message[MAIL_ID_SIZE];
} recording[RECORDED_MAX];
static unsigned recorded_count, promised_from = RECORDED_MAX;

// ---- the recording ----

void thief_record(const struct person *owner, const uint8_t *address, uint8_t size_class,
	const uint8_t *bytes)
{
	const size_t size = services_letter_size[size_class];

	require(recorded_count < RECORDED_MAX, "the recording is full: take fewer days");
	struct recorded *letter = &recording[recorded_count++];
	*letter = (struct recorded){.owner = owner->number,
		.bytes = sim_allocate(size),
		.size = size,
		.size_class = size_class};
	memcpy(letter->address, address, EPOCH_ADDRESS_SIZE);
	memcpy(letter->bytes, bytes, size);
	blake3_hash(bytes, size, letter->hash);
}

void thief_set_promise(bool holds)
{
	promised_from = holds ? recorded_count : RECORDED_MAX;
}

static bool owes_receipt(const struct mail_state *state, const uint8_t *message)
{
	for (uint32_t i = 0; i < state->owed_count; i++)
		if (memcmp(state->oweds[i].id, message, MAIL_ID_SIZE) == 0)
			return true;
	return false;
}

__typeof__(mail_accept) __real_mail_accept;
bool __wrap_mail_accept(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *letter_id, const struct letter_content *content)
{
	const bool is_taken = __real_mail_accept(m, state, from, letter_id, content);

	for (unsigned i = recorded_count; is_taken && i-- > 0;) {
		if (memcmp(recording[i].hash, letter_id, MAIL_ID_SIZE) != 0)
			continue;
		recording[i].is_receipt = content->kind == 'r';
		if (letter_is_message(content->kind)) {
			recording[i].reader = sim.current;
			recording[i].lacks_file =
				content->kind == 'f' && !owes_receipt(state, content->id);
			memcpy(recording[i].message, content->id, MAIL_ID_SIZE);
		}
		break;
	}
	return is_taken;
}

// The client calls this after a download.
__typeof__(mail_acknowledge) __real_mail_acknowledge;
void __wrap_mail_acknowledge(
	struct mail *m, struct mail_state *state, const struct mail_person *from, const uint8_t *id)
{
	__real_mail_acknowledge(m, state, from, id);
	for (unsigned i = 0; i < recorded_count; i++)
		if (recording[i].reader == sim.current &&
			memcmp(recording[i].message, id, MAIL_ID_SIZE) == 0)
			recording[i].lacks_file = false;
}

void thief_replay_receipt(const struct person *owner)
{
	unsigned skipped = (unsigned)dice_below(&sim.dice, 16);

	for (unsigned i = recorded_count; i-- > 0;)
		if (recording[i].owner == owner->number && recording[i].is_receipt &&
			skipped-- == 0) {
			mailbox_replay(owner, recording[i].address, recording[i].size_class,
				recording[i].bytes);
			return;
		}
}

void thief_end_program(const struct person *p)
{
	for (unsigned i = 0; i < recorded_count; i++) {
		struct recorded *letter = &recording[i];
		if (letter->reader != p || letter->is_stored)
			continue;
		letter->is_stored = !p->run.stopped;
		if (p->run.stopped)
			letter->reader = NULL;
	}
}

// ---- the theft ----

struct loot {
	struct br_storage storage;
	struct mail_store store;
	struct mail_state state;
	struct identity identity;
	struct letter_owner owner;
	struct reply_key keys[KEYS_MAX];
	unsigned key_count;
	uint8_t message[MAIL_ID_SIZE]; // of the letter that has opened last
};

static bool try_secrets(struct loot *loot, const struct recorded *letter, struct pqxdh agreement,
	struct pqxdh_secrets secrets, const uint8_t *kem_seed)
{
	static uint8_t plain[SERVICES_LETTER_MAX], public_key[MLKEM1024_PUBLIC_SIZE];
	static struct thread_reader thread;
	static struct mlkem1024_secret kem;
	struct letter_sender sender;
	struct letter_content content;

	secrets.kem = &kem;
	if (mlkem1024_derive(public_key, &kem, kem_seed) != 0 ||
		letter_read_first(letter->bytes, letter->size, &loot->owner, &agreement, &secrets,
			plain, &sender, &content, &thread) != 0 ||
		!letter_is_message(content.kind))
		return false;
	memcpy(loot->message, content.id, MAIL_ID_SIZE);
	return true;
}

static bool opens(struct loot *loot, const struct recorded *letter)
{
	uint8_t derived[MAIL_KEY_SIZE];
	struct pqxdh agreement;
	struct letter_ids ids;

	if (letter_read_ids(letter->bytes, letter->size, &loot->owner, &agreement, &ids) != 0)
		return false;
	const struct mail_secret *prekey = mail_find_secret(&loot->state, MAIL_PREKEY, ids.prekey);
	if (prekey == NULL)
		return false;
	const struct mail_secret *secret = mail_find_kem(&loot->state, &ids);
	if (secret == NULL)
		return false;
	struct pqxdh_secrets secrets = {.prekey = prekey->x25519,
		.one_time = secret->kind == MAIL_ONE_TIME ? secret->x25519 : NULL};
	if (try_secrets(loot, letter, agreement, secrets, secret->kem_seed))
		return true;
	secrets.reply_secret = derived;
	for (unsigned i = 0; letter_has_reply_key(&ids) && i < loot->key_count; i++) {
		const struct reply_key *key = &loot->keys[i];
		// A key that has moved on may still have the letter's secret.
		if (reply_key_secret(
			    key, MAX(letter_reply_position(&ids), key->position), derived) &&
			try_secrets(loot, letter, agreement, secrets, secret->kem_seed))
			return true;
	}
	return false;
}

static struct reply_key *add_key(struct loot *loot)
{
	require(loot->key_count < KEYS_MAX, "bounds: reply keys accumulate");
	return &loot->keys[loot->key_count++];
}

// Takes the peer's key anew from a tree, if the tree still gives it.
static void derive_again(
	struct loot *loot, const struct seed_tree *tree, const struct reply_peer *peer)
{
	const struct mail_person pair[] = {peer->self, peer->other};
	uint8_t leaves[BLAKE3_HASH_LENGTH], seed[SEED_TREE_SEED_SIZE];

	blake3_hash(pair, sizeof(pair), leaves);
	if (seed_tree_derive(tree, (uint16_t)(leaves[0] << 8 | leaves[1]), seed))
		reply_key_start(add_key(loot), seed);
}

static void copy_book(struct loot *loot, uint16_t number)
{
	uint8_t seed[SEED_TREE_SEED_SIZE];
	struct seed_tree from_root = {0};

	if (seed_tree_derive(&mail_store_replies(&loot->store, REPLY_ROOT)->tree, number, seed))
		(void)seed_tree_start(&from_root, seed);
	const struct reply_book *book = mail_store_replies(&loot->store, number);
	for (const struct reply_peer *peer = book->peers; peer != NULL; peer = peer->next) {
		*add_key(loot) = peer->own;
		derive_again(loot, &book->tree, peer);
		derive_again(loot, &from_root, peer);
	}
	seed_tree_free(&from_root);
}

static void copy_disk(struct loot *loot, struct person *p)
{
	char error[IDENTITY_ERROR_SIZE];

	loot->storage = (struct br_storage)MEMORY_STORAGE(&p->disk.memory);
	loot->store = (struct mail_store){.storage = &loot->storage};
	require(mail_store_read(&loot->store, &loot->state) == 0, "%s", loot->store.message);
	require(identity_read(&loot->identity, &loot->storage, error) == 0, "%s", error);
	loot->owner =
		(struct letter_owner){loot->identity.identity_seed, p->card.identity_key, NULL};
	loot->key_count = 0;
	for (uint16_t number = 0; number < REPLY_BOOKS; number++)
		if (mail_store_replies(&loot->store, number)->peers != NULL)
			copy_book(loot, number);
}

// Returns true if the device has answered this letter, or a later one with the same message.
static bool was_answered(const struct person *p, unsigned at, const uint8_t *message)
{
	for (; at < recorded_count; at++)
		if (recording[at].reader == p && !recording[at].lacks_file &&
			memcmp(recording[at].message, message, MAIL_ID_SIZE) == 0)
			return true;
	return false;
}

static struct loot stolen;

unsigned thief_steal_unread(struct person *p)
{
	unsigned opened = 0;

	copy_disk(&stolen, p);
	for (unsigned i = recorded_count; i-- > 0 && recorded_count - i <= TRIED;)
		opened += recording[i].owner == p->number && recording[i].reader == NULL &&
			  opens(&stolen, &recording[i]);
	(void)mail_store_close(&stolen.state);
	return opened;
}

void thief_steal(struct person *p)
{
	unsigned tried = 0;

	copy_disk(&stolen, p);
	for (unsigned i = recorded_count; i-- > promised_from;) {
		const struct recorded *letter = &recording[i];
		const bool was_lost = letter->reader == NULL;
		if (letter->owner != p->number || letter->is_receipt ||
			(!was_lost && letter->reader != p) ||
			(tried++ >= TRIED && !one_in(was_lost ? 4 : 16)) || !opens(&stolen, letter))
			continue;
		require(!was_answered(p, i, stolen.message),
			"theft: the disk of person %u opens the %s letter %u of an answered "
			"message",
			p->number, was_lost ? "lost" : "read", i);
	}
	(void)mail_store_close(&stolen.state);
}

void thief_free(void)
{
	while (recorded_count > 0)
		free(recording[--recorded_count].bytes);
}
