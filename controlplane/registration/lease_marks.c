// SPDX-License-Identifier: BSD-3-Clause
// See lease_marks.h.
#include "controlplane/registration/lease_marks.h"

#include "lib/wire/native.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum { SWEEP_PARTS = 25, SWEEP_MS = 900 };

struct device_mark {
	uint32_t hash, until_s, restarts; // zeros: free
};

struct address_mark {
	struct keyed_node node;
	uint64_t hash;
	struct device_mark devices[NATIVE_DEVICES_MAX];
};

static uint64_t hash_of(
	const struct lease_marks *marks, const uint8_t *address, const uint8_t *device)
{
	uint8_t in[NATIVE_ADDRESS_SIZE + NATIVE_DEVICE_SIZE];
	uint64_t hash;

	memcpy(in, address, NATIVE_ADDRESS_SIZE);
	if (device != NULL)
		memcpy(in + NATIVE_ADDRESS_SIZE, device, NATIVE_DEVICE_SIZE);
	crypto_shorthash((uint8_t *)&hash, in, device != NULL ? sizeof(in) : NATIVE_ADDRESS_SIZE,
		marks->key);
	sodium_memzero(in, sizeof(in));
	return hash;
}

static struct address_mark *find(const struct lease_marks *marks, const uint8_t *address)
{
	return (struct address_mark *)keyed_set_find(
		&marks->set, &(uint64_t){hash_of(marks, address, NULL)});
}

static void destroy(struct keyed_node *node)
{
	sodium_memzero(node, sizeof(struct address_mark));
	free(node);
}

bool lease_marks_init(struct lease_marks *marks)
{
	*marks = (struct lease_marks){0};
	randombytes_buf(marks->key, sizeof(marks->key));
	return keyed_set_init(&marks->set, sizeof(uint64_t));
}

void lease_marks_free(struct lease_marks *marks)
{
	keyed_set_free(&marks->set, destroy);
}

// Wipes the expired devices, and the mark with its last one.
static void expire(struct lease_marks *marks, struct address_mark *mark, uint64_t now_ms)
{
	bool lives = false;

	for (struct device_mark *d = mark->devices; d < mark->devices + NATIVE_DEVICES_MAX; d++) {
		if (d->until_s <= now_ms / 1000)
			*d = (struct device_mark){0};
		lives |= d->until_s != 0;
	}
	if (lives)
		return;
	keyed_set_remove(&marks->set, &mark->node);
	destroy(&mark->node);
}

// Returns the device's place, or else that of the oldest dataplane's lease which ends first.
static struct device_mark *place_of(struct address_mark *mark, uint32_t hash)
{
	struct device_mark *least = mark->devices;

	for (struct device_mark *d = mark->devices; d < mark->devices + NATIVE_DEVICES_MAX; d++) {
		if (d->until_s != 0 && d->hash == hash)
			return d;
		if (d->restarts != least->restarts ? d->restarts < least->restarts
						   : d->until_s < least->until_s)
			least = d;
	}
	return least;
}

void lease_marks_note(struct lease_marks *marks, const struct api_lease *lease, uint64_t now_ms)
{
	const uint32_t hash = (uint32_t)hash_of(marks, lease->address, lease->device);
	struct address_mark *mark = find(marks, lease->address);

	if (mark == NULL) {
		if (lease->lifetime_ms == 0 || (mark = calloc(1, sizeof(*mark))) == NULL)
			return;
		mark->hash = hash_of(marks, lease->address, NULL);
		keyed_set_insert(&marks->set, &mark->node);
	}
	struct device_mark *device = place_of(mark, hash);
	if (lease->lifetime_ms != 0)
		*device = (struct device_mark){
			hash, (uint32_t)((now_ms + lease->lifetime_ms) / 1000), marks->restarts};
	else if (device->hash == hash)
		device->until_s = 0;
	expire(marks, mark, now_ms);
}

void lease_marks_lose_all(struct lease_marks *marks)
{
	marks->restarts++;
}

bool lease_marks_is_lost(const struct lease_marks *marks, const uint8_t *address,
	const uint8_t *device, uint64_t now_ms)
{
	const struct address_mark *mark = marks->restarts > 0 ? find(marks, address) : NULL;

	if (mark == NULL)
		return false;
	const uint32_t hash = (uint32_t)hash_of(marks, address, device);
	for (const struct device_mark *d = mark->devices; d < mark->devices + NATIVE_DEVICES_MAX;
		d++)
		if (d->until_s > now_ms / 1000 && d->restarts != marks->restarts &&
			(device == NULL || d->hash == hash))
			return true;
	return false;
}

static void sweep_one(void *context, struct keyed_node *node)
{
	struct lease_marks *marks = context;

	expire(marks, (struct address_mark *)node, marks->sweep_ms);
}

void lease_marks_sweep(struct lease_marks *marks, uint64_t now_ms)
{
	if (now_ms < marks->sweep_ms + SWEEP_MS)
		return;
	marks->sweep_ms = now_ms;
	if (keyed_set_for_each_in_part(&marks->set, &marks->cursor,
		    marks->set.size / SWEEP_PARTS + 1, sweep_one, marks))
		marks->cursor = 0;
}
