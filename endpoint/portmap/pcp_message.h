// SPDX-License-Identifier: BSD-3-Clause
// Messages of the Port Control Protocol (RFC 6887) as far as a client of one UDP port needs them:
// MAP and ANNOUNCE out, their answers in. Pure functions. Numbers in host order.
#pragma once

#include "lib/net/address.h"

#include <stddef.h>

enum {
	PCP_SERVER_PORT = 5351,
	PCP_CLIENT_PORT = 5350, // what servers announce to, at 224.0.0.1
	PCP_VERSION = 2,
	PCP_ANNOUNCE = 0, // opcodes
	PCP_MAP = 1,
	PCP_MAP_SIZE = 60,
	PCP_MESSAGE_MAX = 1100,
	PCP_NONCE_SIZE = 12,
};

// RFC 6887 7.4
enum pcp_result {
	PCP_SUCCESS,
	PCP_UNSUPP_VERSION,
	PCP_NOT_AUTHORIZED,
	PCP_MALFORMED_REQUEST,
	PCP_UNSUPP_OPCODE,
	PCP_UNSUPP_OPTION,
	PCP_MALFORMED_OPTION,
	PCP_NETWORK_FAILURE,
	PCP_NO_RESOURCES,
	PCP_UNSUPP_PROTOCOL,
	PCP_USER_EX_QUOTA,
	PCP_CANNOT_PROVIDE_EXTERNAL,
	PCP_ADDRESS_MISMATCH,
	PCP_EXCESSIVE_REMOTE_PEERS,
};

struct pcp_map {
	uint8_t nonce[PCP_NONCE_SIZE];
	uint16_t internal_port;
	struct net_endpoint external; // suggested (port 0: any), or assigned. IPv4
};

struct pcp_answer {
	uint8_t opcode;
	uint8_t result;      // enum pcp_result, or one of a later time
	uint32_t lifetime_s; // of the mapping, or of the error
	uint32_t epoch_s;    // since the server has lost its state
	bool has_epoch;      // not in what servers of NAT-PMP alone say
	struct pcp_map map;  // PCP_MAP
};

// Asks for a UDP port; lifetime 0 gives it back.
void pcp_map_write(uint8_t out[static PCP_MAP_SIZE], const struct net_address *client,
	uint32_t lifetime_s, const struct pcp_map *map);

// 0; -EBADMSG: no answer, or to something that is not asked here. A server that knows another
// version only, NAT-PMP's included, is read as PCP_UNSUPP_VERSION.
int pcp_answer_read(const void *data, size_t size, struct pcp_answer *out);
