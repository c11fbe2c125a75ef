// SPDX-License-Identifier: BSD-3-Clause
// Calls between a client of this relay and a client of another relay:
//
//    local client -- this relay ==== trunk ==== other relay -- remote client
//
// Terms:
// - trunk: an encrypted link to another relay. It is identified by its slot in the table of trunks
//   and by a generation, which changes when the slot is reused.
// - handle: an id that packets carry to name their call. A call has two handles here, one for each
//   client. Each has an entry in the table of handles.
// - far end: the remote client's side of a call. Its entry holds the trunk instead of an IP address
//   and key, so only the relay behind that trunk can use its handle.
// - far handle: the handle that the other relay has assigned to the same call.
//
// The main lcore keeps a list of each trunk's calls, so that it can end them when the trunk ends.
#pragma once

#include "dataplane/table/handles.h"

struct api_handles_join;

static_assert(sizeof(struct api_trunk_place) == sizeof(((struct handle_fields *)NULL)->client) &&
		      sizeof(struct api_trunk_place) == NATIVE_PROOF_SIZE,
	"it takes the place of a client's address, and of a proof");

// Packs a trunk's slot and generation into one word. The entry of a far end stores this word in
// place of an IP address.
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

// Looks up the handle in a message from another relay, and copies the handle's table entry to *out.
// `trunk` is the trunk on which the message arrived, packed by handles_far_word. Returns:
// - HANDLE_HERE: success.
// - HANDLE_ELSEWHERE: the handle's call goes through a different trunk.
// - HANDLE_NONE: the handle is unknown, has expired, or is not that of a far end.
// - HANDLE_BUSY: another thread is writing the entry.
enum handle_verdict handles_far_read(const struct handles *handles, struct native_handle handle,
	uint64_t trunk, uint32_t tick, struct handle_fields *out, uint32_t *sequence);
enum handle_verdict handles_far_keepalive(
	struct handles *handles, struct native_handle handle, uint64_t trunk, uint32_t tick);
// Ends the call of `handle` because a message from the other relay says so. Returns HANDLE_HERE on
// success, and then describes the call in *out. `reason` depends on the message:
// - CLOSE (the remote client hangs up): pass 0.
// - CLOSED (the other relay has already ended the call): pass the reason to report to the local
//   client (enum native_close_reason).
enum handle_verdict handles_far_end_pair(struct handles *handles, struct native_handle handle,
	uint64_t trunk, uint8_t reason, uint32_t tick, struct handles_ended *out);
// Returns true if the call of `handle` went through `trunk` and has ended in the last
// HANDLES_CLOSED_S seconds. It then writes the trunk and the far handle to *place, and why the call
// ended to *reason.
//
// With these, the caller can repeat the CLOSED message to the other relay, in case it was lost.
bool handles_far_closed(const struct handles *handles, struct native_handle handle, uint64_t trunk,
	uint32_t tick, struct api_trunk_place *place, uint8_t *reason);

// ---- for main ----

// Allocates an empty list of calls for each of `trunks` trunks. No call can go through a trunk
// before this function has run. Returns false if out of memory.
[[nodiscard]] bool handles_far_open(struct handles *handles, uint32_t trunks);
// Frees the lists of calls that handles_far_open has allocated.
void handles_far_close(struct handles *handles);
// Returns true if any call goes through the trunk in `slot`.
bool handles_far_has(const struct handles *handles, uint32_t slot);
// Stores the handle that the other relay has assigned to an existing call. Returns:
// - 0: success.
// - -EINVAL: a handle in `join` is malformed.
// - -EALREADY: a different far handle is already stored.
// - -ENOENT: the call has ended. The caller then sends the other relay CLOSED with *reason.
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

// Checks which of a new call's two clients is at another relay. Returns that client's index in
// in->end (0 or 1), or -ENOENT if both are local. Returns -EINVAL if the remote client's fields are
// invalid, or -EOPNOTSUPP if handles_far_open has not run.
int handles_far_which_end(const struct handles *handles, const struct api_handles_install *in);
// Makes the entry at `index` in the table of handles a far end, and adds its call to the trunk's
// list. The caller must have locked both entries of the call.
//
// In place of an IP address, `client` must hold a struct api_trunk_place: trunk and far handle.
void handles_far_bind(struct handles *handles, uint32_t index, const struct net_endpoint *client);
// Checks a duplicate request to set up a call against the existing far end at `index`. Returns true
// if `client`, taken from that request, names the same trunk and the same far handle. A far handle
// that is not known yet matches any other.
//
// If the far end has no far handle yet, it gets the one in `client`. The caller must have locked
// both entries of the call.
bool handles_far_again(struct handles *handles, uint32_t index, const struct net_endpoint *client);
// Removes an ended call from the list of calls through its trunk.
void handles_far_forget(struct handles *handles, uint32_t pair);
