// SPDX-License-Identifier: BSD-3-Clause
// Does only the sender's cryptography of a letter, as the baseline of perf/scenarios/client. It
// derives both addresses, checks the prekeys, and seals. It caches as an open client does. TLS and
// checksums are left out.
//
//     seal_peer COUNT      prints the CPU time of one letter in ms
//
// In WebAssembly, JavaScript calls and times seal_letters.
#include "endpoint/mail/bundle.h"
#include "endpoint/mail/private.h"
#include "endpoint/web/wasm/imports.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const uint8_t seed[MLKEM1024_SEED_SIZE] = {1};
static uint8_t sealed_bundle[SERVICES_BUNDLE_SIZE], sealed_item[SERVICES_ITEM_SIZE];
static struct letter_sender self;
static struct memo memo;

static bool publish(void)
{
	struct bundle bundle = {.prekey_id = 1, .last_resort_id = 2};
	struct bundle_item item = {.id = 3};
	struct bundle_month month;
	struct mlkem1024_secret secret;
	uint8_t expanded[crypto_sign_SECRETKEYBYTES];

	crypto_sign_seed_keypair(self.identity, expanded, seed);
	memcpy(self.delivery, self.identity, sizeof(self.delivery));
	memcpy(bundle.identity, self.identity, sizeof(bundle.identity));
	crypto_scalarmult_base(bundle.prekey, seed);
	crypto_scalarmult_base(item.one_time, expanded + 1);
	return mlkem1024_derive(bundle.last_resort, &secret, seed) == 0 &&
	       mlkem1024_derive(item.kem, &secret, seed) == 0 &&
	       bundle_month_make(&month, seed, self.delivery, 1) == 0 &&
	       bundle_seal(sealed_bundle, &bundle, &month, seed, seed) == 0 &&
	       bundle_item_seal(sealed_item, &item, &month, seed, seed) == 0;
}

static bool seal(void)
{
	const struct letter_content text = {.kind = 't', .data = seed, .size = 5, .id = seed};
	uint8_t letter[SERVICES_LETTER_MAX], address[EPOCH_ADDRESS_SIZE];
	struct bundle_month month;
	struct bundle bundle;
	struct bundle_item item;
	struct pqxdh_bundle keys;
	struct letter_ids ids;
	struct pqxdh_fresh fresh;
	struct thread_writer thread;

	if (bundle_month_make(&month, seed, self.delivery, 1) != 0 ||
		bundle_open(&bundle, sealed_bundle, &month, self.identity, &memo) != 0 ||
		bundle_item_open(&item, sealed_item, &month, self.identity, &memo) != 0)
		return false;
	bundle_choose(&bundle, &item, &keys, &ids);
	keys.memo = &memo;
	ids.format = LETTER_FORMAT_2;
	randombytes_buf(&fresh, sizeof(fresh));
	return letter_write_first(letter, services_letter_size[1], &text, &keys, &ids, &self, seed,
		       &fresh, &thread) == 0 &&
	       mail_address_at(address, seed, self.delivery, 1, &memo);
}

bool EXPORT(seal_letters)(unsigned count);

bool seal_letters(unsigned count)
{
	bool good = publish();

	while (good && count-- > 0)
		good = seal();
	return good;
}

#ifndef __wasm__
int main(int argc, char **argv)
{
	const unsigned count = argc == 2 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;

	if (count == 0 || sodium_init() < 0)
		return 2;
	const clock_t began = clock();
	if (!seal_letters(count))
		return 1;
	printf("%f\n", (double)(clock() - began) * 1000 / CLOCKS_PER_SEC / count);
	return 0;
}
#endif
