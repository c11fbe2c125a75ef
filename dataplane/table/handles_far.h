// SPDX-License-Identifier: BSD-3-Clause
// Calls between a client of this relay and a client of another relay.
//
// Terms:
// - handle: the id of one end of a call. Each of the two ends has an entry in the table of handles.
// - trunk: an encrypted link to another relay, identified by its table slot and that slot's
//   generation.
// - far end: the end of a call whose client is at the other relay.
// - far handle: the other relay's own handle for the call.
//
//    client C -- relay A ==== trunk ==== relay B -- client D
//
//    entries at A:  C's address  |  trunk to B, far handle
//    entries at B:  D's address  |  trunk to A, far handle
//
// The far end's entry holds a trunk instead of a client's address and key. So only the relay behind
// that trunk can use its handle, and only while the trunk lasts.
//
// After a call is closed, the relay remembers its far end for HANDLES_CLOSED_S seconds. It can thus
// repeat its CLOSED message if the other relay has missed it.
//
// The main lcore keeps a list of each trunk's calls. When a trunk ends, all its calls are marked as
// lost at once, and are then ended a few at a time.
#pragma once

#include "dataplane/table/handles.h"

struct api_handles_join;

static_assert(sizeof(struct api_trunk_place) == sizeof(((struct handle_fields *)NULL)->client) &&
		      sizeof(struct api_trunk_place) == NATIVE_PROOF_SIZE,
	"it takes the place of a client's address, and of a proof");

// Packs a trunk's slot and generation into one word. A handle's entry stores that word instead of a
// client's address if its end is at another relay.
static inline uint64_t handles_far_word(uint32_t slot, uint16_t generation)
{
	return slot | (uint64_t)generation << 32;
}

// Parses a handle from its 8-byte wire format. The bytes must not be all zero, which stands for a
// handle that is not known yet.
static inline struct native_handle handles_far_decode(const uint8_t far_handle[static 8])
{
	uint64_t word;
	memcpy(&word, far_handle, sizeof(word));
	word = __builtin_bswap64(word);
	return (struct native_handle){(uint16_t)(word >> 32), (uint32_t)word};
}

// ---- any worker ----

// Looks up the handle in a message from another relay, and copies its table entry to *out. `trunk`
// is the trunk on which the message arrived, packed by handles_far_word. Returns:
// - HANDLE_HERE: success.
// - HANDLE_ELSEWHERE: the handle belongs to another trunk.
// - HANDLE_NONE: no live call has this handle as its far end.
// - HANDLE_BUSY: another thread is writing the entry.
enum handle_verdict handles_far_read(const struct handles *handles, struct native_handle handle,
	uint64_t trunk, uint32_t tick, struct handle_fields *out, uint32_t *sequence);
enum handle_verdict handles_far_keepalive(
	struct handles *handles, struct native_handle handle, uint64_t trunk, uint32_t tick);
// Ends a call because the other relay has sent CLOSE (a request) or CLOSED (a notice). For CLOSE,
// `reason` is 0. For CLOSED, it is the message's enum native_close_reason, which is passed on to
// the local client.
enum handle_verdict handles_far_end_pair(struct handles *handles, struct native_handle handle,
	uint64_t trunk, uint8_t reason, uint32_t tick, struct handles_ended *out);
// Returns true if `handle` belongs to a recently closed call through `trunk`. In that case, it
// writes the trunk and the far handle to *place, and the reason for closing to *reason.
bool handles_far_closed(const struct handles *handles, struct native_handle handle, uint64_t trunk,
	uint32_t tick, struct api_trunk_place *place, uint8_t *reason);

// ---- for main ----

// Allocates the lists of calls for up to `trunks` trunks. It must run before the first call to a
// client of another relay is set up. Returns false if out of memory.
bool handles_far_open(struct handles *handles, uint32_t trunks);
// Frees the lists of calls that handles_far_open has allocated.
void handles_far_close(struct handles *handles);
// Returns true if any call goes through the trunk in `slot`.
bool handles_far_has(const struct handles *handles, uint32_t slot);
// Stores the far handle of a call that was set up before that handle was known. Returns 0, -EINVAL
// for a malformed handle, or -EALREADY if the call has a different far handle. Returns -ENOENT if
// the call has ended; the caller then sends the other relay a CLOSED message with *reason.
int handles_far_join(struct handles *handles, const struct api_handles_join *join, uint8_t *reason);
// Marks all calls through the trunk in `slot` as lost, because the trunk has ended or its relay has
// restarted. handles_far_end_lost then ends them.
void handles_far_lost(struct handles *handles, uint32_t slot);
// Ends one call whose trunk was lost, describes the call in *out, and returns true. *budget limits
// the work: it is decremented for each call that is examined. Returns false if no lost call is
// left, or if *budget has reached 0.
bool handles_far_end_lost(
	struct handles *handles, uint64_t now, unsigned *budget, struct handles_ended *out);

// ---- for handles.c ----

// Finds the far end in `in`, a request to set up a call, and returns its index (0 or 1). Returns
// -ENOENT if both ends are local, or -EINVAL if the far end is invalid. Returns -EOPNOTSUPP if
// handles_far_open has not been called.
int handles_far_which_end(const struct handles *handles, const struct api_handles_install *in);
// Makes the entry at `index` the far end of its call. `client` holds the trunk and the far handle
// (struct api_trunk_place) instead of an IP address. The caller must have locked both entries of
// the call.
void handles_far_bind(struct handles *handles, uint32_t index, const struct net_endpoint *client);
// Checks that a repeated request to set up a call matches the existing call. Returns true if
// `client` holds the same trunk and far handle as the entry at `index`. A far handle that is still
// unknown matches any, and the entry then takes it from `client`. The caller must have locked both
// entries of the call.
bool handles_far_again(struct handles *handles, uint32_t index, const struct net_endpoint *client);
// Removes an ended call from the list of calls through its trunk.
void handles_far_forget(struct handles *handles, uint32_t pair);
