// SPDX-License-Identifier: BSD-3-Clause
// The datagrams by which a site's machines forward a client's packets to the machine that has the
// client's allocation (controlplane/site/README.md). Any thread.
//
//     9 | kind | zero 2 | tag 8 | the client's IP packet, unless the kind is SITE_CLAIM
//
// The machine that forwards chooses the tag. The other machine only repeats it in its claim.
#pragma once

#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

constexpr uint8_t SITE_DATAGRAM_FIRST = 9;
constexpr uint16_t SITE_DATAGRAM_HEADER = 12;

enum site_datagram_kind : uint8_t {
	SITE_PACKET = 1, // a client's packet
	SITE_QUESTION,   // the same; the machine with the client's allocation answers with a claim
	SITE_CLAIM,      // the sender has the allocation of the client with this tag
};

struct site_datagram {
	enum site_datagram_kind kind;
	uint64_t tag;
};

// Reads the header of a datagram of `length` bytes. Returns 0 or -EBADMSG.
[[nodiscard]] static inline int site_datagram_parse(
	const uint8_t *bytes, size_t length, struct site_datagram *out)
{
	if (length < SITE_DATAGRAM_HEADER || bytes[0] != SITE_DATAGRAM_FIRST ||
		bytes[1] < SITE_PACKET || bytes[1] > SITE_CLAIM || bytes[2] != 0 || bytes[3] != 0 ||
		(bytes[1] == SITE_CLAIM) != (length == SITE_DATAGRAM_HEADER))
		return -EBADMSG;
	out->kind = (enum site_datagram_kind)bytes[1];
	memcpy(&out->tag, bytes + 4, sizeof(out->tag));
	return 0;
}

static inline void site_datagram_write(
	uint8_t out[static SITE_DATAGRAM_HEADER], struct site_datagram header)
{
	out[0] = SITE_DATAGRAM_FIRST;
	out[1] = header.kind;
	out[2] = out[3] = 0;
	memcpy(out + 4, &header.tag, sizeof(header.tag));
}
