// SPDX-License-Identifier: BSD-3-Clause
// Scenario box: time that a relay's onion core takes for a box, from its arrival by a trunk to its
// leaving by another one; and opening the same bytes by HPKE, and nothing else. Rounds take turns.
#include "controlplane/onion/onion.h"
#include "lib/wire/box.h"
#include "tests/unit/fixtures/hpke_seal.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static struct {
	struct onion_core *core;
	struct config config;
	struct noise_key_pair key;
	uint64_t now_ms;
	unsigned left; // boxes that have gone on
	uint8_t (*boxes)[BOX_SIZE];
	// As much text for a key of our own: encapsulated key, ciphertext, tag.
	uint8_t secret[HPKE_KEY_SIZE], public_key[HPKE_KEY_SIZE];
	uint8_t (*alone)[HPKE_KEY_SIZE + BOX_TEXT_SIZE + HPKE_OVERHEAD];
	unsigned count;
} bench;

static const struct hpke_text info = {"Blindrelay box 1", 16};

static uint32_t install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	(void)context, (void)payload, (void)size;
	bench.left += type == API_TRUNK_SEND;
	return 1;
}

static unsigned reach(void *context, const uint8_t *relay, struct api_trunk_name *trunk)
{
	(void)context, (void)relay;
	*trunk = (struct api_trunk_name){.slot = 1, .generation = 1};
	return 0;
}

static uint64_t wall_ms(void *context)
{
	(void)context;
	return UINT64_C(1790000000000) + bench.now_ms;
}

static void make_boxes(void)
{
	struct box_relay relays[2];
	struct box_random random;
	uint8_t keys[ONION_BOX_TOLD], address[NATIVE_ADDRESS_SIZE] = {1};
	uint16_t day = 0;
	onion_core_box_keys(bench.core, bench.now_ms, &day, keys);
	const struct box_letter letter = {.address = address,
		.payload = keys,
		.size = sizeof(keys),
		.made = (uint32_t)(wall_ms(NULL) / 60000)};
	memset(relays, 9, sizeof(relays));
	memcpy(relays[0].key, keys, sizeof(relays[0].key));
	relays[0].day = (uint8_t)day;
	for (unsigned i = 0; i < bench.count; i++) {
		randombytes_buf(&random, sizeof(random));
		if (box_seal(relays, 2, 1, &letter, &random, bench.boxes[i]) != 0 ||
			hpke_seal(bench.public_key, info, (struct hpke_text){NULL, 0},
				(struct hpke_text){bench.boxes[i], BOX_TEXT_SIZE}, bench.alone[i],
				bench.alone[i] + HPKE_KEY_SIZE) != 0)
			abort();
	}
}

static double us(const struct timespec *from, unsigned count)
{
	struct timespec to;
	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &to);
	return ((double)(to.tv_sec - from->tv_sec) * 1e6 +
		       (double)(to.tv_nsec - from->tv_nsec) / 1e3) /
	       count;
}

static double timed(void)
{
	static const uint8_t before[NATIVE_RELAY_ID_SIZE] = {7};
	const struct api_trunk_name trunk = {.generation = 1};
	struct timespec start;
	bench.left = 0;
	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &start);
	for (unsigned i = 0; i < bench.count; i++)
		onion_core_relay(
			bench.core, before, true, &trunk, bench.boxes[i], BOX_SIZE, bench.now_ms);
	while (onion_core_wait(bench.core, bench.now_ms) != UINT64_MAX)
		onion_core_tick(bench.core, ++bench.now_ms);
	const double each = us(&start, bench.count);
	if (bench.left != bench.count) {
		fprintf(stderr, "box: %u of %u boxes went on\n", bench.left, bench.count);
		exit(1);
	}
	return each;
}

static double timed_alone(void)
{
	uint8_t out[BOX_TEXT_SIZE];
	struct timespec start;
	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &start);
	for (unsigned i = 0; i < bench.count; i++)
		if (hpke_open(bench.secret, bench.public_key, bench.alone[i], info,
			    (struct hpke_text){NULL, 0},
			    (struct hpke_text){
				    bench.alone[i] + HPKE_KEY_SIZE, BOX_TEXT_SIZE + HPKE_OVERHEAD},
			    out) != 0)
			abort();
	return us(&start, bench.count);
}

static int compare(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

int main(int argc, char **argv)
{
	enum { ROUNDS = 9 };
	double whole[ROUNDS], alone[ROUNDS];
	bench.count = argc == 2 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
	if (bench.count == 0 || bench.count > 5000) {
		fprintf(stderr, "usage: box BOXES (1 to 5000)\n");
		return 2;
	}
	const struct onion_output output = {.install = install, .reach = reach, .wall_ms = wall_ms};
	bench.config.federation.mode = CONFIG_FEDERATION_OPEN;
	bench.config.onion.circuits = 1;
	bench.config.onion.boxes = 5000;
	bench.boxes = calloc(bench.count, sizeof(*bench.boxes));
	bench.alone = calloc(bench.count, sizeof(*bench.alone));
	bench.core = sodium_init() < 0 ? NULL : onion_core_create(&output);
	if (!bench.core || !bench.boxes || !bench.alone)
		return 1;
	randombytes_buf(bench.secret, sizeof(bench.secret));
	crypto_scalarmult_base(bench.public_key, bench.secret);
	bench.now_ms = 1000;
	onion_core_reconfigure(bench.core, &bench.config, &bench.key);
	onion_core_connected(bench.core);
	for (unsigned r = 0; r < ROUNDS; r++) {
		bench.now_ms += 1000;
		make_boxes();
		whole[r] = timed();
		alone[r] = timed_alone();
	}
	qsort(whole, ROUNDS, sizeof(double), compare);
	qsort(alone, ROUNDS, sizeof(double), compare);
	printf("{\"box\":%.2f,\"alone\":%.2f}\n", whole[ROUNDS / 2], alone[ROUNDS / 2]);
	onion_core_free(bench.core);
	free(bench.boxes);
	free(bench.alone);
	return 0;
}
