// SPDX-License-Identifier: BSD-3-Clause
// Which field of a REST user name is the expiry; see rest_name.h.
#include "controlplane/turn/rest_name.h"

enum { DIGITS_MAX = 18, SOON_S = 31 * 86400 };

static bool read_number(const char *text, size_t length, uint64_t *out)
{
	*out = 0;
	for (size_t i = 0; i < length; i++) {
		if (text[i] < '0' || text[i] > '9')
			return false;
		*out = *out * 10 + (uint64_t)(text[i] - '0');
	}
	return length > 0 && length <= DIGITS_MAX;
}

// Returns the number of the units in a second, for a time from 2001 to 2286. Else UINT64_MAX.
static uint64_t unit_of(uint64_t number)
{
	for (uint64_t unit = 1; unit <= 1000000; unit *= 1000)
		if (number / unit >= UINT64_C(1000000000) && number / unit <= REST_NAME_TIME_MAX)
			return unit;
	return UINT64_MAX;
}

// Ranks a time as a credential's expiry; the lowest is the likeliest. The coming month is first,
// then the past from today backwards, then the rest of the future.
static uint64_t rank_of(uint64_t time_s, uint64_t now_s)
{
	if (time_s <= now_s)
		return SOON_S + (now_s - time_s);
	return time_s - now_s < SOON_S ? time_s - now_s : SOON_S + time_s;
}

static bool is_first_the_expiry(uint64_t first, uint64_t last, uint64_t now_s)
{
	if (unit_of(first) <= unit_of(last))
		return true;
	return unit_of(first) != UINT64_MAX &&
	       rank_of(first / unit_of(first), now_s) < rank_of(last / unit_of(last), now_s);
}

bool rest_name_parse(const char *name, size_t length, uint64_t now_s, struct rest_name *out)
{
	size_t first_length = 0, last = length;
	while (first_length < length && name[first_length] != ':')
		first_length++;
	while (last > 0 && name[last - 1] != ':')
		last--;
	uint64_t first_number, last_number;
	bool has_first = read_number(name, first_length, &first_number);
	bool has_last = last > 0 && read_number(name + last, length - last, &last_number);
	if (has_first && (!has_last || is_first_the_expiry(first_number, last_number, now_s))) {
		size_t behind = first_length < length ? first_length + 1 : length;
		*out = (struct rest_name){first_number, name + behind, length - behind};
	} else if (has_last) {
		*out = (struct rest_name){last_number, name, last - 1};
	} else {
		return false;
	}
	if (unit_of(out->expiry) != UINT64_MAX)
		out->expiry /= unit_of(out->expiry);
	if (out->user_length == 0) {
		out->user = name;
		out->user_length = length;
	}
	return true;
}
