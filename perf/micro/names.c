// SPDX-License-Identifier: BSD-3-Clause
// names FOLDER ROUNDS
//
// Scenario names: fills two stores in the folder. For each round and store it prints the us of
// processor time for reading a random name's record, and for a whole lookup without HTTPS.
#include "services/store/store.h"
#include "lib/wire/names.h"

#include <sodium.h>
#include <uv.h>

#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
	FEW = 100000,
	MANY = 1000000,
	GROUP = 50000,
	WARM_GROUP = 1000,
	AT_ONCE = 64,
	TURNS = 50,
	EPOCH = 500000
};

static struct names_keys keys;
static struct voprf_pending pending;
static unsigned waiting;

static struct store_key key_of(uint32_t number)
{
	struct store_key key = {.kind = STORE_NAME, .month = STORE_LASTING};
	names_set_number(key.id, number);
	return key;
}

static void demand(int result)
{
	if (result != 0)
		errx(1, "the store has failed: %s", strerror(-result));
}

static void on_done(void *context, int result)
{
	(void)context;
	demand(result);
	waiting--;
}

static void await(unsigned count)
{
	for (waiting = count; waiting > 0;)
		uv_run(uv_default_loop(), UV_RUN_ONCE);
}

static struct store *fill(const char *parent, uint32_t count)
{
	static const struct names_record record = {.version = NAMES_VERSION};
	static struct store_change changes[GROUP];
	char folder[256], error[STORE_ERROR_SIZE];
	struct store *store;

	snprintf(folder, sizeof(folder), "%s/%u", parent, count);
	if (store_open(&(struct store_config){.folder = folder, .epochs = 1}, uv_default_loop(),
		    EPOCH, &store, error) != 0)
		errx(1, "%s", error);
	for (uint32_t first = 0; first < count; first += GROUP) {
		for (uint32_t i = 0; i < GROUP; i++)
			changes[i] = (struct store_change){
				.key = key_of(first + i), .data = &record, .size = sizeof(record)};
		demand(store_swap(store, changes, GROUP, on_done, NULL));
		await(1);
	}
	return store;
}

static void on_got(void *is_whole, int result, const struct store_record *record)
{
	struct names_answer answer = {0};
	struct names_evaluated out;

	on_done(NULL, result);
	if (!*(const bool *)is_whole)
		return;
	memcpy(&answer.record, record->data, sizeof(answer.record));
	demand(voprf_blind_evaluate(&out.element, out.proof, &keys.voprf, &pending.blinded, 1));
	names_stamp(&answer, &out, sizeof(struct names_find), &keys);
}

// Reads each record, so that no round pays for mapping a page.
static void warm_up(struct store *store, uint32_t count)
{
	bool is_whole = false;

	for (uint32_t i = 0; i < count; i++) {
		const struct store_key key = key_of(i);
		demand(store_get(store, &key, on_got, &is_whole));
		if ((i + 1) % WARM_GROUP == 0)
			await(WARM_GROUP);
	}
}

static double look_up(struct store *store, uint32_t count, bool is_whole)
{
	struct store_key wanted[AT_ONCE];

	for (unsigned i = 0; i < AT_ONCE; i++)
		wanted[i] = key_of(randombytes_uniform(count));
	const clock_t begun = clock();
	for (unsigned i = 0; i < AT_ONCE; i++)
		demand(store_get(store, &wanted[i], on_got, &is_whole));
	await(AT_ONCE);
	return (double)(clock() - begun) * 1e6 / CLOCKS_PER_SEC / AT_ONCE;
}

int main(int argc, char **argv)
{
	if (argc != 3 || sodium_init() < 0)
		errx(2, "usage: names FOLDER ROUNDS");
	names_keys_derive(&keys, (const uint8_t[32]){1});
	demand(voprf_blind(&pending, "alice", 5));
	struct store *few = fill(argv[1], FEW), *many = fill(argv[1], MANY);
	warm_up(few, FEW);
	warm_up(many, MANY);
	for (long rounds = strtol(argv[2], NULL, 10); rounds > 0; rounds--) {
		double us[4] = {0};
		for (unsigned i = 0; i < 4 * TURNS; i++)
			us[i % 4] +=
				look_up(i % 2 ? many : few, i % 2 ? MANY : FEW, i % 4 >= 2) / TURNS;
		printf("%.3f %.3f %.3f %.3f\n", us[0], us[1], us[2], us[3]);
	}
	store_close(few);
	store_close(many);
	return 0;
}
