// SPDX-License-Identifier: BSD-3-Clause
// Makes and checks the cookies and path tokens of the relay's own ("native") protocol
// (docs/protocol/native.md). Any worker may call these functions.
// - A cookie proves that a client can receive at its IP address and port. The relay stores nothing.
// - A path token is like a cookie, but is valid only for one end of one call (a "handle").
// - A tick is the unit of time here. It lasts 1 to 4 ms (table/ticks.h).
//
// Cookies and path tokens have 12 bytes: a 4-byte timestamp and an 8-byte keyed hash. They use
// different keys, so neither is valid as the other. All workers share the keys, which are new at
// each start.
#pragma once

#include "dataplane/table/cookie_mac.h"
#include "dataplane/table/native_settings.h"
#include "dataplane/table/ticks.h"
#include "lib/wire/native.h"

#include <string.h>

enum {
	// A cookie's time of issue may lie this far in the future, because the TSCs of two cores
	// differ slightly.
	COOKIE_AHEAD_TICKS = 64,
};

// Returns the cookie's timestamp, in ticks. It wraps after 50 days or more, so compare two
// timestamps by their signed difference.
//
// The relay uses the timestamp to refuse replays. To register again, or to move a call to another
// address, a client must present a newer cookie than last time.
static inline uint32_t cookie_issued(const uint8_t *cookie)
{
	uint32_t word;
	memcpy(&word, cookie, 4);
	return __builtin_bswap32(word);
}

// Converts a cookie's lifetime from seconds to ticks. hz: TSC frequency.
static inline uint32_t cookie_ticks(unsigned seconds, uint64_t hz)
{
	return (uint32_t)((seconds * hz) >> TICKS_SHIFT);
}

// Writes a cookie or a path token to `out`: the 32-bit timestamp `tick` + `offset`, then `hash`.
// - `tick` is the time of issue.
// - `offset` is a random value that hides the machine's uptime.
// - `hash` is the keyed hash. It must cover more than the low 32 bits of `tick`, so that an expired
//   cookie does not become valid again when the timestamp wraps.
static inline void cookie_write(
	uint8_t out[static NATIVE_COOKIE_SIZE], uint32_t offset, uint64_t tick, uint64_t hash)
{
	uint32_t issued = __builtin_bswap32((uint32_t)tick + offset);
	memcpy(out, &issued, 4);
	memcpy(out + 4, &hash, 8);
}

// Returns the 64-bit tick at which the cookie was issued, and sets *age to its age in ticks. Does
// not verify the cookie. `now` is the TSC, and `offset` is the value that was passed to
// cookie_write.
static inline uint64_t cookie_tick(
	const uint8_t *cookie, uint32_t offset, uint64_t now, int32_t *age)
{
	uint64_t tick = now >> TICKS_SHIFT;
	// A slightly negative age means that a core whose clock is ahead has issued the cookie.
	*age = (int32_t)((uint32_t)tick + offset - cookie_issued(cookie));
	return tick - (uint64_t)(int64_t)*age;
}

static inline bool cookie_good(const uint8_t *cookie, uint64_t hash, int32_t age, uint32_t oldest)
{
	uint64_t have;
	memcpy(&have, cookie + 4, 8);
	return (hash == have) & ((uint32_t)age + COOKIE_AHEAD_TICKS <= oldest + COOKIE_AHEAD_TICKS);
}

// ---- cookies. `now` is the TSC; `oldest` is the highest valid age, from cookie_ticks ----

static inline void cookie_make(const struct native_settings *native,
	const struct cookie_holder *holder, uint64_t now, uint8_t out[static NATIVE_COOKIE_SIZE])
{
	struct cookie_mac mac;
	uint64_t tick = now >> TICKS_SHIFT;
	cookie_mac_expand_key(&mac, native->cookie_key);
	cookie_write(out, native->tick_offset, tick, cookie_mac_of(&mac, holder, tick));
}

// Returns true if `cookie` was issued to the IP address and port in `holder`, at most `oldest`
// ticks ago. `mac` is the expanded key for cookies. Compute it once from native->cookie_key with
// cookie_mac_expand_key, and reuse it for many packets.
static inline __attribute__((always_inline)) bool cookie_check_by(const struct cookie_mac *mac,
	const struct native_settings *native, const struct cookie_holder *holder, uint64_t now,
	uint32_t oldest, const uint8_t *cookie)
{
	int32_t age;
	uint64_t tick = cookie_tick(cookie, native->tick_offset, now, &age);
	return cookie_good(cookie, cookie_mac_of(mac, holder, tick), age, oldest);
}

static inline bool cookie_check(const struct native_settings *native,
	const struct cookie_holder *holder, uint64_t now, uint32_t oldest, const uint8_t *cookie)
{
	struct cookie_mac mac;
	cookie_mac_expand_key(&mac, native->cookie_key);
	return cookie_check_by(&mac, native, holder, now, oldest, cookie);
}

// ---- path tokens: each is valid for one handle at one source address ----

// Returns the keyed hash of a path token. IPv4 and IPv6 inputs cannot collide, because their
// lengths differ and SipHash hashes the length too.
static inline uint64_t path_token_hash(const struct native_settings *native,
	const struct cookie_holder *holder, const struct native_handle *handle, uint64_t tick)
{
	const unsigned words = holder->family == NET_IPV4 ? 2 : 3;
	uint64_t input[4] = {0};
	memcpy(input, holder->address, holder->family == NET_IPV4 ? 4 : 16);
	input[words - 1] = handle->index | (uint64_t)handle->generation << 32;
	struct siphash_key key;
	memcpy(&key, native->path_key, sizeof(key));
	// Only 40 bits of the tick count are hashed. They cover 50 years.
	const uint64_t last = (holder->port | tick << 16) & 0xFFFFFFFFFFFFFF;
	return siphash_bytes(&key, input, words, last | (uint64_t)(words * 8 + 7) << 56, 2, 4);
}

static inline void path_token_make(const struct native_settings *native,
	const struct cookie_holder *holder, const struct native_handle *handle, uint64_t now,
	uint8_t out[static NATIVE_PATH_TOKEN_SIZE])
{
	uint64_t tick = now >> TICKS_SHIFT;
	cookie_write(out, native->tick_offset, tick, path_token_hash(native, holder, handle, tick));
}

static inline bool path_token_check(const struct native_settings *native,
	const struct cookie_holder *holder, const struct native_handle *handle, uint64_t now,
	uint32_t oldest, const uint8_t *token)
{
	int32_t age;
	uint64_t tick = cookie_tick(token, native->tick_offset, now, &age);
	return cookie_good(token, path_token_hash(native, holder, handle, tick), age, oldest);
}
static_assert(NATIVE_PATH_TOKEN_SIZE == NATIVE_COOKIE_SIZE, "written by one function");
