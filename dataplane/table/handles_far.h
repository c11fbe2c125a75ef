// SPDX-License-Identifier: BSD-3-Clause
// Calls to clients of other relays. A call has two ends, each with an id (handle) and an entry in
// the table of handles. Here one end, the "far" one, is reached through a trunk (an encrypted link
// to the other relay). Below, C and D are clients, A and B are relays, and brackets show the two
// entries.
//
//    C -- A ====== B -- D      at A: [C | trunk to B, far handle]
//                              at B: [trunk to A, far handle | D]
//
// The far end's entry names the trunk (by slot and generation) instead of a transport address. So
// only the relay behind that trunk can use the handle, and only until the trunk ends. The far end
// has no key for authenticating a client (path key), so no client's datagram can act for it.
//
// A closed call remembers its far end for HANDLES_CLOSED_S. So the relay can repeat the message
// CLOSED to a far relay that has missed it.
//
// The main lcore keeps the calls of each trunk in a circular list, which costs 8 bytes for each
// call. When a trunk ends, its list is joined to the list of lost calls in one step. The main lcore
// then ends the lost calls a few at a time.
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

// Converts the other relay's handle from its 8 bytes on the wire. Call it only if that handle is
// known, so the bytes are not all zero.
static inline struct native_handle handles_far_decode(const uint8_t far_handle[static 8])
{
	uint64_t word;
	memcpy(&word, far_handle, sizeof(word));
	word = __builtin_bswap64(word);
	return (struct native_handle){(uint16_t)(word >> 32), (uint32_t)word};
}

// ---- any worker ----

// Copies the table entry of `handle` to *out, for a message from another relay. `trunk` names the
// trunk that carried the message, packed by handles_far_word. Returns HANDLE_HERE if the handle is
// bound to that trunk, or HANDLE_ELSEWHERE if it belongs to another trunk. Returns HANDLE_NONE if
// the handle is not live, or HANDLE_BUSY if a writer holds the entry.
enum handle_verdict handles_far_read(const struct handles *handles, struct native_handle handle,
	uint64_t trunk, uint32_t tick, struct handle_fields *out, uint32_t *sequence);
enum handle_verdict handles_far_keepalive(
	struct handles *handles, struct native_handle handle, uint64_t trunk, uint32_t tick);
// Ends a call after a message from the other relay. `reason` is the enum native_close_reason to
// tell our client, or 0 if the other relay only requests the end.
enum handle_verdict handles_far_end_pair(struct handles *handles, struct native_handle handle,
	uint64_t trunk, uint8_t reason, uint32_t tick, struct handles_ended *out);
// Returns true if the call of this handle was closed recently. Then sets *place to the call's end
// at the other relay, and *reason to why it was closed.
bool handles_far_closed(const struct handles *handles, struct native_handle handle, uint64_t trunk,
	uint32_t tick, struct api_trunk_place *place, uint8_t *reason);

// ---- for main ----

// Allocates the lists of calls for up to `trunks` trunks. It must run before the first call to a
// client of another relay is set up. Returns false if out of memory.
bool handles_far_open(struct handles *handles, uint32_t trunks);
void handles_far_close(struct handles *handles); // wipes and frees that state
// Returns true if any call goes through the trunk in `slot`.
bool handles_far_has(const struct handles *handles, uint32_t slot);
// Stores the other relay's handle for a call that was set up without it (API_HANDLES_JOIN). The
// comment of struct api_handles_join lists the results. After -ENOENT (the call has ended), the
// caller sends CLOSED with *reason to the other relay.
int handles_far_join(struct handles *handles, const struct api_handles_join *join, uint8_t *reason);
// Marks all calls through the trunk in `slot` as lost, because the trunk has ended or its relay has
// restarted. handles_far_end_lost then ends them.
void handles_far_lost(struct handles *handles, uint32_t slot);
// Ends one call that handles_far_lost has marked, and describes it in *out. Each marked call that
// it examines reduces *budget by one. Returns false if no such call is left, or if *budget is used
// up.
bool handles_far_end_lost(
	struct handles *handles, uint64_t now, unsigned *budget, struct handles_ended *out);

// ---- for handles.c ----

// Returns which end of the new call `in` is at another relay, 0 or 1. Returns -ENOENT if both ends
// are local, or -EINVAL for an invalid far end. Returns -EOPNOTSUPP before handles_far_open.
int handles_far_which_end(const struct handles *handles, const struct api_handles_install *in);
// Binds the handle at `index` to the trunk that `client` names. The caller has locked the entries
// of both handles of the call.
void handles_far_bind(struct handles *handles, uint32_t index, const struct net_endpoint *client);
// Checks a repeated request to set up a call. Returns true if `client` names the same far end as
// the handle at `index` has. Also stores the other relay's handle, if it was not known yet. The
// caller has locked the entries of both handles of the call.
bool handles_far_again(struct handles *handles, uint32_t index, const struct net_endpoint *client);
// Removes an ended call from the list of calls through its trunk.
void handles_far_forget(struct handles *handles, uint32_t pair);
