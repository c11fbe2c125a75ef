// SPDX-License-Identifier: BSD-3-Clause
// The user name of a time-limited REST credential (draft-uberti-behave-turn-rest): "EXPIRY:NAME",
// or "NAME:EXPIRY" as some applications write it; EXPIRY in UNIX seconds. NAME may be absent, and
// may consist of digits or hold colons.
//
// The first field is the expiry if it is a number of ten digits, as every time from 2001 to 2286
// is. So no NAME can turn an "EXPIRY:NAME" in seconds into the other order. Milliseconds have 13
// digits, and microseconds 16.
//
// If both fields are times and the first has more digits, either may be a NAME: compare
// "1800000000000:2125551234" with "4915112345678:1800000000". Then today's date decides. In all
// other cases the expiry is the first field that is a time, or else the first that is a number.
#pragma once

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
[[nodiscard]] bool rest_name_parse(
	const char *name, size_t length, uint64_t now_s, struct rest_name *out);
