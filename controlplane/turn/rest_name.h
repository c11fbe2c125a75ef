// SPDX-License-Identifier: BSD-3-Clause
// The user name of a time-limited REST credential (draft-uberti-behave-turn-rest): "EXPIRY:NAME",
// or "NAME:EXPIRY" as some applications write it; EXPIRY in UNIX seconds. NAME may be absent, and
// may consist of digits or hold colons.
//
// The first field is the expiry if it is a number of ten digits, as every time from 2001 to 2286
// is. So no NAME can turn an "EXPIRY:NAME" into the other order. Else the last field is the expiry
// if it is such a number. The same follows for milliseconds, which have 13 digits, and for
// microseconds, which have 16. Else the expiry is whichever of the two is a number.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REST_NAME_TIME_MAX UINT64_C(9999999999)

struct rest_name {
	uint64_t expiry;  // UNIX seconds
	const char *user; // borrows the name
	size_t user_length;
};

// Any bytes. False when no field is a number. Without a NAME the user is the whole name: then the
// credential is all that tells one user from another.
bool rest_name_parse(const char *name, size_t length, struct rest_name *out);
