// SPDX-License-Identifier: BSD-3-Clause
// Refusals and ends in words, for users. A refusal reads on from "the relay refuses: ".
#include "endpoint/endpoint.h"

#include <stddef.h>

const char *endpoint_refusal_text(enum endpoint_refusal reason)
{
	switch (reason) {
	case ENDPOINT_REFUSED_EPOCH:
		return "its clock and this host's differ too much: correct the clocks";
	case ENDPOINT_REFUSED_DEVICES:
		return "this identity is already in use on the maximum number of devices";
	case ENDPOINT_REFUSED_PUZZLE:
		return "it is overloaded and demands a proof of work that is too hard";
	case ENDPOINT_REFUSED_TOKEN_WANTED:
		return "it requires a token";
	case ENDPOINT_REFUSED_TOKEN_BAD:
		return "the token was not issued by that relay's operator";
	case ENDPOINT_REFUSED_TOKEN_SPENT:
		return "the token has already been used";
	case ENDPOINT_REFUSED_FULL:
		return "it is full";
	case ENDPOINT_REFUSED_BUSY:
		return "it is busy";
	case ENDPOINT_REFUSED_DRAINING:
		return "it is draining and accepts no new clients";
	case ENDPOINT_REFUSED_EPOCH_SECONDS:
		return "it uses a different epoch length";
	case ENDPOINT_REFUSED_RELAY_KEY:
		return "its key is not the one that is expected; is it the right relay?";
	case ENDPOINT_REFUSED_VERSION:
		return "it uses a different protocol version; upgrade the relay or this program";
	default:
		return "it gives a reason that this program does not know";
	}
}

const char *endpoint_end_text(enum endpoint_end why)
{
	static const char *const texts[] = {
		[ENDPOINT_END_BY_PEER] = "the other side has ended the call",
		[ENDPOINT_END_BY_SELF] = "this side has ended the call",
		[ENDPOINT_END_PEER_SILENT] = "the contact has stopped answering",
		[ENDPOINT_END_DRAINING] = "the relay is draining",
		[ENDPOINT_END_SELF_SILENT] = "the relay has not heard from this host for too long",
		[ENDPOINT_END_LOST] = "the relay was restarted and does not know the call any more",
		[ENDPOINT_END_NO_ANSWER] = "the contact does not answer",
		[ENDPOINT_END_DECLINED] = "the contact has declined",
		[ENDPOINT_END_NO_ADDRESS] = "the contact is not registered at its relay now",
		[ENDPOINT_END_TAKEN] = "another device of this user has accepted the call",
		[ENDPOINT_END_NOT_SEALED] = "somebody other than the contact has answered",
		[ENDPOINT_END_CANCELLED] = "the caller has given up",
		[ENDPOINT_END_REFUSED] = "the relay refuses the call",
	};

	return why >= ENDPOINT_END_BY_PEER && why <= ENDPOINT_END_REFUSED
		       ? texts[why]
		       : "the call has ended for a reason that this program does not know";
}
