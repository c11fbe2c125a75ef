// SPDX-License-Identifier: BSD-3-Clause
// Any content that a contact seals in a letter of format 2, with one byte altered or none. Held: a
// text is handed over once and unchanged, and an altered letter causes no request.
//
// topic: mail
// inputs: 100
#include "endpoint/mail/private.h"
#include "tests/fuzz/demand.h"

#include <sodium.h>

#include <string.h>

enum { SIZE = 4032, HEAD = 4 }; // of an input: kind, place 2, bits to flip

static const uint8_t seed[MLKEM1024_SEED_SIZE] = {1};
static struct bundle bundle = {.prekey_id = 1, .last_resort_id = 2};
static struct letter_content content;
static struct letter_sender sender;
static struct mail *mail;
static unsigned texts;

static enum mail_trust on_trust(void *context, const struct mail_person *from)
{
	(void)context, (void)from;
	return MAIL_TRUST_CONTACT;
}

static bool on_text(void *context, const struct mail_person *from, const uint8_t *text, size_t size,
	uint32_t written, const uint8_t id[static MAIL_ID_SIZE])
{
	(void)context, (void)from, (void)written;
	DEMAND(size == content.size && memcmp(text, content.data, size) == 0);
	DEMAND(memcmp(id, content.id, MAIL_ID_SIZE) == 0);
	texts++;
	return true;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	struct mlkem1024_secret unused;

	(void)argc, (void)argv;
	DEMAND(sodium_init() >= 0);
	mail = mail_create(&(struct mail_owner){seed, seed, seed},
		&(struct mail_calls){.trust = on_trust, .text = on_text});
	mail->epoch_seconds = EPOCH_SECONDS;
	memcpy(bundle.identity, mail->self.identity, MAIL_KEY_SIZE);
	memcpy(&sender, &mail->self, sizeof(sender));
	crypto_scalarmult_base(bundle.prekey, seed);
	return mlkem1024_derive(bundle.last_resort, &unused, seed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t letter[SIZE];
	struct mail_state state = {0};
	struct thread_writer thread;
	struct pqxdh_bundle keys;
	struct letter_ids ids;

	if (size < HEAD || size - HEAD > SIZE - LETTER_FORMAT_2_OVERHEAD)
		return 0;
	content = (struct letter_content){.kind = (uint8_t) "tfrad"[data[0] % 5],
		.data = data + HEAD,
		.size = size - HEAD,
		.id = seed};
	bundle_choose(&bundle, NULL, &keys, &ids);
	ids.format = LETTER_FORMAT_2;
	DEMAND(letter_write_first(letter, SIZE, &content, &keys, &ids, &sender, seed,
		       &(struct pqxdh_fresh){0}, &thread) == 0);
	const size_t place = (data[1] * 256U + data[2]) % (2 * SIZE);
	if (place < SIZE)
		letter[place] ^= data[3];
	const bool opens = data[3] == 0 || place >= SIZE;
	*mail_add_secret(&state) =
		(struct mail_secret){.kind = MAIL_PREKEY, .id = 1, .x25519 = {1}};
	*mail_add_secret(&state) =
		(struct mail_secret){.kind = MAIL_LAST_RESORT, .id = 2, .kem_seed = {1}};
	mail_add_sent(&state)->to = mail->self;
	texts = 0;
	for (unsigned i = 0; i < 2; i++)
		DEMAND(mail_open_letter(mail, &state,
			&(struct services_pulled_letter){.size = 1, .bytes = letter}));
	DEMAND(texts == (opens && content.kind == 't' ? 1U : 0U));
	DEMAND(state.owed_count == texts);
	mail_state_free(&state);
	return 0;
}
