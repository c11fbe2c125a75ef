// SPDX-License-Identifier: BSD-3-Clause
// See pcp_message.h.
//
//     0  1  version          request: 4  4  lifetime     answer: 4  4  lifetime
//     1  1  answer, opcode            8 16  client               8  4  epoch
//     2  2  answer: result                                      12 12  reserved
//
// MAP behind it: 12 nonce, 1 protocol, 3 reserved, 2 internal port, 2 external port, 16 external
// address. IPv4 addresses are IPv4-mapped.
#include "endpoint/portmap/pcp_message.h"

#include "lib/net/cursor.h"

#include <netinet/in.h>

#include <errno.h>

enum { ANSWER = 0x80, NATPMP_VERSION = 0, NATPMP_ERROR_SIZE = 8 };

static const uint8_t mapped_prefix[12] = {[10] = 0xff, [11] = 0xff};

static uint8_t *put_u16(uint8_t *at, uint16_t value)
{
	at[0] = (uint8_t)(value >> 8);
	at[1] = (uint8_t)value;
	return at + 2;
}

static uint8_t *put_u32(uint8_t *at, uint32_t value)
{
	return put_u16(put_u16(at, (uint16_t)(value >> 16)), (uint16_t)value);
}

static uint8_t *put_address(uint8_t *at, const struct net_address *address)
{
	memcpy(at, mapped_prefix, sizeof(mapped_prefix));
	memcpy(at + sizeof(mapped_prefix), address->bytes, 4);
	return at + 16;
}

static uint8_t *put_header(
	uint8_t *at, uint8_t opcode, uint32_t lifetime_s, const struct net_address *client)
{
	*at++ = PCP_VERSION;
	*at++ = opcode;
	return put_address(put_u32(put_u16(at, 0), lifetime_s), client);
}

void pcp_map_write(uint8_t out[static PCP_MAP_SIZE], const struct net_address *client,
	uint32_t lifetime_s, const struct pcp_map *map)
{
	uint8_t *at = put_header(out, PCP_MAP, lifetime_s, client);

	memcpy(at, map->nonce, PCP_NONCE_SIZE);
	at += PCP_NONCE_SIZE;
	at = put_u32(at, (uint32_t)IPPROTO_UDP << 24);
	at = put_u16(put_u16(at, map->internal_port), map->external.port);
	put_address(at, &map->external.address);
}

static int read_map(struct cursor *c, struct pcp_map *out)
{
	uint32_t protocol;
	const uint8_t *nonce = cursor_take(c, PCP_NONCE_SIZE), *address;

	if (nonce == NULL || !cursor_u32(c, &protocol) || protocol >> 24 != IPPROTO_UDP ||
		!cursor_u16(c, &out->internal_port) || !cursor_u16(c, &out->external.port))
		return -EBADMSG;
	address = cursor_take(c, 16);
	if (address == NULL)
		return -EBADMSG;
	memcpy(out->nonce, nonce, PCP_NONCE_SIZE);
	out->external.address = memcmp(address, mapped_prefix, sizeof(mapped_prefix)) == 0
					? net_address_v4(address + sizeof(mapped_prefix))
					: net_address_v6(address);
	return 0;
}

int pcp_answer_read(const void *data, size_t size, struct pcp_answer *out)
{
	struct cursor c = cursor_make(data, size);
	uint8_t version, opcode, reserved;

	memset(out, 0, sizeof(*out));
	if (size > PCP_MESSAGE_MAX || !cursor_u8(&c, &version) || !cursor_u8(&c, &opcode) ||
		(opcode & ANSWER) == 0)
		return -EBADMSG;
	out->opcode = opcode & (uint8_t)~ANSWER;
	if (version == NATPMP_VERSION) { // RFC 6886 3.5, RFC 6887 9: 16 bits of result, then time
		uint16_t result;
		if (size < NATPMP_ERROR_SIZE || !cursor_u16(&c, &result) ||
			result != PCP_UNSUPP_VERSION)
			return -EBADMSG;
		out->result = PCP_UNSUPP_VERSION;
		return 0;
	}
	if (!cursor_u8(&c, &reserved) || !cursor_u8(&c, &out->result) ||
		!cursor_u32(&c, &out->lifetime_s) || !cursor_u32(&c, &out->epoch_s) ||
		cursor_take(&c, 12) == NULL)
		return -EBADMSG;
	if (version != PCP_VERSION)
		return out->result == PCP_UNSUPP_VERSION ? 0 : -EBADMSG;
	out->has_epoch = true;
	if (out->opcode == PCP_ANNOUNCE)
		return 0;
	return out->opcode == PCP_MAP ? read_map(&c, &out->map) : -EBADMSG;
}
