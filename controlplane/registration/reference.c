// SPDX-License-Identifier: BSD-3-Clause
// Sealing and opening of reference.h.
#include "controlplane/registration/reference.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>
#include <string.h>

enum {
	NONCE_SIZE = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
	TAG_SIZE = crypto_aead_xchacha20poly1305_ietf_ABYTES,
	PLAIN_SIZE = TRUNK_REFERENCE_SIZE - NONCE_SIZE - TAG_SIZE,
	BOUND_SIZE = NATIVE_OPEN_ID_SIZE + NATIVE_RELAY_ID_SIZE,

	AT_SERVER = 1,
	AT_PORT = 2,
	AT_ADDRESS = 4,
	AT_PATH_KEY = AT_ADDRESS + 16,
	AT_TRANSACTION = AT_PATH_KEY + NATIVE_PATH_KEY_SIZE,
	AT_UNTIL = AT_TRANSACTION + NATIVE_TRANSACTION_SIZE,

	ENTERS = 0x80,
	ALTERNATE_PORT = 0x80,
	WAY_SHIFT = 4, // dataplane/api/messages.h
	WAY_MASK = 7,
	INDEX_MASK = 15,
};
static_assert(PLAIN_SIZE == 48 && AT_UNTIL + 4 == PLAIN_SIZE, "layout");
static_assert(CONFIG_LISTEN_MAX - 1 <= (int)INDEX_MASK, "a number of 4 bits");

static int server_number(const struct config *config, const struct net_endpoint *server)
{
	unsigned port = server->port == config->address.port ? 0u : ALTERNATE_PORT;
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (net_address_equal(&config->address.listen[i], &server->address) &&
			(port == 0 || server->port == config->address.alternate_port))
			return (int)(i | port | (unsigned)server->reserved << WAY_SHIFT);
	return -ENOENT;
}

static bool server_of(const struct config *config, uint8_t number, struct net_endpoint *server)
{
	unsigned index = number & INDEX_MASK;
	if (index >= config->address.listen_count)
		return false;
	*server = (struct net_endpoint){.address = config->address.listen[index],
		.port = number & ALTERNATE_PORT ? config->address.alternate_port
						: config->address.port,
		.reserved = number >> WAY_SHIFT & WAY_MASK};
	return true;
}

static void bind(uint8_t bound[static BOUND_SIZE], const uint8_t *open_id, const uint8_t *relay)
{
	memcpy(bound, open_id, NATIVE_OPEN_ID_SIZE);
	memcpy(bound + NATIVE_OPEN_ID_SIZE, relay, NATIVE_RELAY_ID_SIZE);
}

int registration_reference_seal(uint8_t out[static TRUNK_REFERENCE_SIZE],
	const struct registration_reference *reference, const struct config *config,
	const uint8_t key[static REGISTRATION_TICKET_KEY_SIZE],
	const uint8_t open_id[static NATIVE_OPEN_ID_SIZE],
	const uint8_t relay[static NATIVE_RELAY_ID_SIZE], uint64_t now_ms)
{
	const struct net_endpoint *client = &reference->caller.client;
	const uint32_t until = (uint32_t)(now_ms + NATIVE_TICKET_S * 1000);
	uint8_t plain[PLAIN_SIZE], bound[BOUND_SIZE];
	int server = server_number(config, &reference->caller.server);
	if (server < 0)
		return server;
	plain[0] = (uint8_t)(client->address.family | (reference->enters ? ENTERS : 0));
	plain[AT_SERVER] = (uint8_t)server;
	memcpy(plain + AT_PORT, &client->port, sizeof(client->port));
	memcpy(plain + AT_ADDRESS, client->address.bytes, sizeof(client->address.bytes));
	memcpy(plain + AT_PATH_KEY, reference->path_key, NATIVE_PATH_KEY_SIZE);
	memcpy(plain + AT_TRANSACTION, reference->caller.transaction, NATIVE_TRANSACTION_SIZE);
	memcpy(plain + AT_UNTIL, &until, sizeof(until));
	bind(bound, open_id, relay);
	randombytes_buf(out, NONCE_SIZE);
	crypto_aead_xchacha20poly1305_ietf_encrypt(
		out + NONCE_SIZE, NULL, plain, sizeof(plain), bound, sizeof(bound), NULL, out, key);
	sodium_memzero(plain, sizeof(plain));
	return 0;
}

int registration_reference_open(struct registration_reference *reference,
	const uint8_t in[static TRUNK_REFERENCE_SIZE], const struct config *config,
	const uint8_t key[static REGISTRATION_TICKET_KEY_SIZE],
	const uint8_t open_id[static NATIVE_OPEN_ID_SIZE],
	const uint8_t relay[static NATIVE_RELAY_ID_SIZE], uint64_t now_ms)
{
	uint8_t plain[PLAIN_SIZE], bound[BOUND_SIZE];
	uint32_t until;
	bind(bound, open_id, relay);
	if (crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, in + NONCE_SIZE,
		    TRUNK_REFERENCE_SIZE - NONCE_SIZE, bound, sizeof(bound), in, key) != 0)
		return -EBADMSG;
	*reference = (struct registration_reference){
		.caller.client.address.family = plain[0] & (ENTERS - 1),
		.enters = plain[0] & ENTERS};
	struct net_endpoint *client = &reference->caller.client;
	memcpy(&client->port, plain + AT_PORT, sizeof(client->port));
	memcpy(client->address.bytes, plain + AT_ADDRESS, sizeof(client->address.bytes));
	memcpy(reference->path_key, plain + AT_PATH_KEY, NATIVE_PATH_KEY_SIZE);
	memcpy(reference->caller.transaction, plain + AT_TRANSACTION, NATIVE_TRANSACTION_SIZE);
	memcpy(&until, plain + AT_UNTIL, sizeof(until));
	bool ours = server_of(config, plain[AT_SERVER], &reference->caller.server);
	sodium_memzero(plain, sizeof(plain));
	// Of a run before this one's clock began, it may be good for far too long.
	const uint32_t left = until - (uint32_t)now_ms;
	if (ours && left > 0 && left <= NATIVE_TICKET_S * 1000)
		return 0;
	sodium_memzero(reference, sizeof(*reference));
	return -ETIME;
}
