// SPDX-License-Identifier: BSD-3-Clause
#include "lib/wire/turn_client.h"

#include <netinet/in.h>
#include <string.h>

static uint16_t method_of(const struct turn_request *request)
{
	if (request->step == TURN_STEP_BIND)
		return request->channel ? STUN_CHANNEL_BIND : STUN_CREATE_PERMISSION;
	return request->step <= TURN_STEP_ALLOCATE ? STUN_ALLOCATE : STUN_REFRESH;
}

size_t turn_request_write(uint8_t *to, size_t room, const struct turn_request *request,
	const struct turn_credentials *credentials)
{
	const uint16_t method = method_of(request);
	struct stun_builder b = stun_begin(to, room, method, STUN_REQUEST, request->transaction);
	if (method == STUN_ALLOCATE)
		stun_add_u32(&b, STUN_REQUESTED_TRANSPORT, (uint32_t)IPPROTO_UDP << 24);
	if (method == STUN_ALLOCATE && request->family)
		stun_add_u32(&b, STUN_REQUESTED_ADDRESS_FAMILY, (uint32_t)request->family << 24);
	if (method == STUN_CHANNEL_BIND)
		stun_add_u32(&b, STUN_CHANNEL_NUMBER, (uint32_t)request->channel << 16);
	if (request->step == TURN_STEP_BIND)
		stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, request->peer);
	if (method == STUN_REFRESH)
		stun_add_u32(
			&b, STUN_LIFETIME, request->step == TURN_STEP_DELETE ? 0 : TURN_LIFETIME);
	if (request->step != TURN_STEP_CHALLENGE && credentials->nonce_length) {
		stun_add(&b, STUN_USERNAME, credentials->user, strlen(credentials->user));
		stun_add(&b, STUN_REALM, credentials->realm, strlen(credentials->realm));
		stun_add(&b, STUN_NONCE, credentials->nonce, credentials->nonce_length);
		stun_add_integrity(&b, &credentials->key);
	}
	if (request->fingerprint)
		stun_add_fingerprint(&b);
	return stun_finish(&b);
}

unsigned turn_request_error(const struct stun_message *answer)
{
	struct stun_attribute a;
	unsigned code;
	return stun_find(answer, STUN_ERROR_CODE, &a) && stun_read_error(&a, &code) == 0 ? code : 0;
}

bool turn_request_take_challenge(struct turn_credentials *credentials, const char *password,
	char realm[static TURN_REALM_SIZE], const struct stun_message *answer)
{
	struct stun_attribute nonce, name;
	if (!stun_find(answer, STUN_NONCE, &nonce) || nonce.length > TURN_NONCE_MAX ||
		!stun_find(answer, STUN_REALM, &name) || name.length >= TURN_REALM_SIZE)
		return false;
	memcpy(credentials->nonce, nonce.value, nonce.length);
	credentials->nonce_length = nonce.length;
	memcpy(realm, name.value, name.length);
	realm[name.length] = 0;
	credentials->realm = realm;
	return stun_key_long_term(STUN_PASSWORD_MD5, credentials->user, strlen(credentials->user),
		       realm, password, strlen(password), &credentials->key) == 0;
}
