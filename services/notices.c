// SPDX-License-Identifier: BSD-3-Clause
// Devices that are online learn of a letter for them: the control plane tells them. An address is
// told at once, and then at most once a second, so that many letters make few notices.
#include "services/server.h"

#include "services/control_link.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum { PLACES = 1 << 16, MOST = 1 << 15 }; // of addresses in a second; others are not told

struct notices {
	uint8_t key[crypto_shorthash_KEYBYTES];
	unsigned count;
	struct notice {
		uint8_t address[EPOCH_ADDRESS_SIZE];
		bool again; // another letter has come since
	} told[MOST];
	uint16_t places[PLACES]; // the number in `told` plus 1; 0: free
};

int notices_open(struct server *server)
{
	server->notices = calloc(1, sizeof(*server->notices));
	if (!server->notices)
		return -1;
	randombytes_buf(server->notices->key, sizeof(server->notices->key));
	return 0;
}

void notices_close(struct server *server)
{
	if (server->notices)
		sodium_memzero(
			server->notices->told, server->notices->count * sizeof(struct notice));
	free(server->notices);
	server->notices = NULL;
}

// The address's place, or the free one that it gets.
static uint16_t *find(struct notices *notices, const uint8_t *address)
{
	uint64_t at;
	crypto_shorthash((uint8_t *)&at, address, EPOCH_ADDRESS_SIZE, notices->key);
	while (notices->places[at % PLACES] != 0 &&
		memcmp(notices->told[notices->places[at % PLACES] - 1].address, address,
			EPOCH_ADDRESS_SIZE) != 0)
		at++;
	return &notices->places[at % PLACES];
}

void notices_add(struct server *server, const uint8_t address[static EPOCH_ADDRESS_SIZE])
{
	struct notices *notices = server->notices;
	uint16_t *place = find(notices, address);
	if (*place != 0) {
		notices->told[*place - 1].again = true;
	} else if (notices->count < MOST) {
		struct notice *notice = &notices->told[notices->count++];
		*place = (uint16_t)notices->count;
		notice->again = false;
		memmove(notice->address, address, sizeof(notice->address));
		control_link_mail(server->control, address);
	}
}

void notices_tick(struct server *server)
{
	struct notices *notices = server->notices;
	const unsigned count = notices->count;
	if (count == 0)
		return;
	memset(notices->places, 0, sizeof(notices->places));
	notices->count = 0;
	for (unsigned i = 0; i < count; i++)
		if (notices->told[i].again)
			notices_add(server, notices->told[i].address);
	sodium_memzero(
		notices->told + notices->count, (count - notices->count) * sizeof(*notices->told));
}
