// SPDX-License-Identifier: BSD-3-Clause
// Candidates as the lines of SDP, in which libnice and aioice take and give them.
#pragma once

#include "endpoint/agent/agent.h"

enum { AGENT_CANDIDATE_TEXT_MAX = 256 }; // with the final zero

// RFC 8839 5.1: "candidate:FOUNDATION 1 UDP PRIORITY ADDRESS PORT typ TYPE ...", without "a=" and
// end of line. out: AGENT_CANDIDATE_TEXT_MAX bytes. Returns the length.
size_t agent_candidate_format(
	const struct agent_candidate *candidate, char out[static AGENT_CANDIDATE_TEXT_MAX]);
// With or without "a=", and blanks at the end. 0; -EBADMSG: no candidate; -ENOTSUP: one that is not
// for us (TCP, another component than 1, a name instead of an address): to be skipped.
int agent_candidate_parse(const char *text, size_t length, struct agent_candidate *out);
