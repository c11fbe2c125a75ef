// SPDX-License-Identifier: BSD-3-Clause
// Alters the proof of a sender's name, and passes any bytes as the names of another device. Held: a
// proof shows only its own name, for its own identity and week; no batch damages the name book.
//
// topic: mail
// inputs: 300
#include "endpoint/client/identity/naming.h"
#include "lib/wire/record.h"
#include "tests/fuzz/demand.h"
#include "tests/unit/fixtures/memory_storage.h"

#include <sodium.h>

enum { NOW = 1830000000 };

static struct name_proof valid = {.name = "alice"};
static uint8_t identity[32], stranger[32];

static void make_proof(void)
{
	static const uint8_t secret[32] = {0, 1}, seed[32] = {2};
	struct names_record *record = &valid.answer.record;
	struct names_find find = {0};
	struct voprf_pending pending = {0};
	struct record_signer signer;
	struct voprf_output output;
	struct names_keys keys;
	uint8_t input[32 + 5];

	device_key(seed, identity);
	device_key(secret, stranger);
	record_signer_make(&signer, secret);
	names_keys_derive(&keys, secret);
	names_certify(&valid.certificate, &keys, &signer);
	names_group(find.slot.group, 0);
	memcpy(input, find.slot.group, 32);
	memcpy(input + 32, valid.name, 5);
	DEMAND(voprf_blind(&pending, input, sizeof(input)) == 0);
	DEMAND(voprf_blind_evaluate(&valid.evaluated.element, valid.evaluated.proof, &keys.voprf,
		       &pending.blinded, 1) == 0);
	DEMAND(voprf_evaluate(&output, &keys.voprf, input, sizeof(input)) == 0);
	memcpy(valid.blind, pending.blind, sizeof(valid.blind));
	memcpy(find.slot.id, output.bytes, sizeof(find.slot.id));
	record->kind = NAMES_SET;
	names_set_number(record->time, NOW);
	names_set_number(valid.answer.time, NOW);
	crypto_scalarmult_base(record->relay_key, secret);
	name_owner_key(record->owner, identity, &output);
	names_stamp(&valid.answer, &find, sizeof(find), &keys);
}

static void try_batch(const uint8_t *data, size_t size)
{
	static struct memory_storage memory;
	const struct br_storage storage = MEMORY_STORAGE(&memory);
	struct operation op = {.storage = &storage};

	for (unsigned i = 0; i < 2; i++)
		DEMAND(names_merge(&op, data, size) == BR_OK);
	memory_clear(&memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct name_address name;

	DEMAND(sodium_init() >= 0);
	if (valid.answer.record.kind == 0) {
		make_proof();
		DEMAND(name_proof_check(&valid, identity, 0, NOW, &name));
		DEMAND(!name_proof_check(&valid, stranger, 0, NOW, &name));
		DEMAND(!name_proof_check(&valid, identity, 1, NOW, &name));
		DEMAND(!name_proof_check(&valid, identity, 0, NOW + NAMES_HOLD_S + 1, &name));
	}
	struct name_proof proof = valid;
	for (size_t i = 0; i + 3 <= size; i += 3)
		((uint8_t *)&proof)[(data[i] * 256U + data[i + 1]) % sizeof(proof)] = data[i + 2];
	if (name_proof_check(&proof, identity, 0, NOW, &name))
		DEMAND(strcmp(name.name, "alice") == 0 &&
			memcmp(&proof.answer, &valid.answer, sizeof(proof.answer)) == 0);
	try_batch(data, size);
	return 0;
}
