// SPDX-License-Identifier: BSD-3-Clause
// Any fields as a bundle and as a one-time item, rightly signed and sealed by a hostile owner.
// Held: what is accepted is the same bytes when it is sealed again. inputs: 500
//
// topic: mail
#include "endpoint/mail/bundle.h"
#include "tests/fuzz/demand.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>

enum { OVERHEAD = 40, BUNDLE_FIELDS = 1872, ITEM_FIELDS = 1604 };

static const uint8_t seed[32], nonce[BUNDLE_NONCE_SIZE];
static struct bundle_month month;
static uint8_t identity[32], secret[crypto_sign_SECRETKEYBYTES];

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	if (sodium_init() < 0)
		return 1;
	crypto_sign_seed_keypair(identity, secret, seed);
	return bundle_month_make(&month, seed, identity, 1);
}

static void seal(uint8_t *sealed, size_t size, const char *name, size_t fields, const uint8_t *data,
	size_t data_size)
{
	uint8_t message[24 + 32 + BUNDLE_FIELDS], plain[SERVICES_BUNDLE_SIZE] = {0};

	if (data_size > 0)
		memcpy(plain, data, data_size < fields ? data_size : fields);
	memcpy(message, name, 24);
	memcpy(message + 24, month.address, 32);
	memcpy(message + 56, plain, fields);
	crypto_sign_detached(plain + fields, NULL, message, 56 + fields, secret);
	memcpy(sealed, nonce, sizeof(nonce));
	crypto_aead_xchacha20poly1305_ietf_encrypt(sealed + sizeof(nonce), NULL, plain,
		size - OVERHEAD, NULL, 0, NULL, nonce, month.key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t sealed[SERVICES_BUNDLE_SIZE], again[SERVICES_BUNDLE_SIZE];
	struct bundle bundle;
	struct bundle_item item;

	seal(sealed, SERVICES_BUNDLE_SIZE, "Blindrelay key bundle 1", BUNDLE_FIELDS, data, size);
	int result = bundle_open(&bundle, sealed, &month, identity, NULL);
	DEMAND(result == 0 || result == -EBADMSG);
	if (result == 0) {
		DEMAND(bundle_seal(again, &bundle, &month, seed, nonce) == 0);
		DEMAND(memcmp(again, sealed, SERVICES_BUNDLE_SIZE) == 0);
	}
	seal(sealed, SERVICES_ITEM_SIZE, "Blindrelay single key 1", ITEM_FIELDS, data, size);
	result = bundle_item_open(&item, sealed, &month, identity, NULL);
	DEMAND(result == 0 || result == -EBADMSG);
	if (result == 0) {
		DEMAND(bundle_item_seal(again, &item, &month, seed, nonce) == 0);
		DEMAND(memcmp(again, sealed, SERVICES_ITEM_SIZE) == 0);
	}
	return 0;
}
