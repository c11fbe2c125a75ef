// SPDX-License-Identifier: BSD-3-Clause
// Frames from other relays: key by index, replay window, decryption in place. What was inside goes
// on as if it had come in a UDP datagram of its own, through the stages that its first byte names.
// What does not open is counted by reason, and answered by nobody. Owner worker.
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/stage/trunk_prefetch.h"
#include "dataplane/table/guard_budgets.h"
#include "lib/wire/cell.h"
#include "lib/wire/far_data.h"
#include "lib/wire/trunk_forward.h"

#include <rte_prefetch.h>

// A frame on its way through this stage.
struct opening {
	uint8_t nonce[16];
	struct trunk_receive *receive;
	struct trunk_frame frame;
	uint8_t *inside;
	uint16_t size; // of what is inside
	uint8_t at;
};

// The frame has come from elsewhere than its trunk leads to. Only sequence space 0 tells: the
// others have ports of their own.
static inline bool elsewhere(
	const struct trunk_line *line, const struct headers *h, const struct trunk_frame *frame)
{
	return frame->sequence_space == 0 &&
	       (line->remote_port != h->source_port || line->family != h->family ||
		       !same_source(line->remote, h));
}

static __attribute__((noinline)) void tell(
	struct pass *pass, const struct trunk_line *line, const struct opening *o, unsigned kind)
{
	const struct trunk_event event = {
		.slot = o->receive->slot,
		.generation = line->generation,
		.kind = (uint8_t)kind,
		.remote = trunk_source(&pass->burst.headers[o->at]),
	};
	worker_trunk_event(pass->burst.worker, &event);
}

// Of the far relay, of whom main hears what it has to know.
static inline void heard(
	struct pass *pass, struct trunk_line *line, const struct opening *o, bool carried)
{
	const struct headers *h = &pass->burst.headers[o->at];
	struct trunk_receive *receive = o->receive;
	if (__builtin_expect(!atomic_load_explicit(&receive->heard, memory_order_relaxed), 0)) {
		atomic_store_explicit(&receive->heard, true, memory_order_relaxed);
		tell(pass, line, o, TRUNK_EVENT_HEARD);
	}
	// Once a tick, however many come from there.
	if (!carried && __builtin_expect(elsewhere(line, h, &o->frame), 0) &&
		line->heard_tick != pass->tick)
		tell(pass, line, o, TRUNK_EVENT_PLACE);
	line->heard_tick = pass->tick;
	line->received_packets++;
	line->received_bytes += h->payload_length;
}

// headers[at] describes what was inside.
static inline __attribute__((always_inline)) void inside(
	struct pass *pass, struct trunk_line *line, const struct opening *o, bool carried)
{
	const struct headers *h = &pass->burst.headers[o->at];
	const uint8_t *data = o->inside;
	struct far_data far;
	if (h->payload_length >= NATIVE_BY_HANDLE_HEADER && data[0] == NATIVE_FIRST_HANDLE &&
		data[1] == 0) {
		pass->trunk_slot[o->at] = o->receive->slot;
		pass_list_add(&pass->from_far, o->at);
	} else if (far_data_inner_parse(data, h->payload_length, &far) == 0) {
		if (trunk_try_charge(pass->burst.worker, line, h->payload_length, pass->tick))
			pass_list_add(&pass->from_relay, o->at);
		else
			pass_drop(pass, o->at, DROP_trunk_budget);
	} else if (h->payload_length >= NATIVE_HEADER_SIZE && data[0] == NATIVE_FIRST_CONTROL) {
		if (!trunk_is_forward(data) ||
			trunk_try_charge(pass->burst.worker, line, h->payload_length, pass->tick))
			trunk_control(pass, o->at, o->receive->slot, line->generation, carried);
		else
			pass_drop(pass, o->at, DROP_trunk_budget);
	} else if (h->payload_length >= CELL_SMALL_SIZE && data[0] == CELL_FIRST &&
		   pass->burst.worker->native->circuits != NULL) {
		pass_add_cell(pass, o->at, o->receive->slot);
	} else if (!carried && h->payload_length >= TRUNK_TRANSIT_HEADER &&
		   data[0] == TRUNK_FIRST && data[1] == TRUNK_TRANSIT) {
		pass->trunk_slot[o->at] = o->receive->slot;
		if (trunk_try_charge(pass->burst.worker, line, h->payload_length, pass->tick))
			pass_list_add(&pass->transit, o->at);
		else
			pass_drop(pass, o->at, DROP_trunk_budget);
	} else if (data[0] == TRUNK_CHAFF) {
		pass->burst.worker->stats.event[EVENT_trunk_chaff]++;
		if (h->payload_length > 1 && data[1] == 1)
			tell(pass, line, o, TRUNK_EVENT_CHAFF);
		rte_pktmbuf_free(pass->burst.mbufs[o->at]);
	} else {
		pass_drop(pass, o->at, DROP_trunk_inside);
	}
}

// False: it does not open, and is gone.
static inline bool open_frame(
	struct pass *pass, const struct cipher *cipher, const struct opening *o)
{
	if (trunk_window_has(&o->receive->windows[o->frame.sequence_space], o->frame.number)) {
		pass_drop(pass, o->at, DROP_trunk_replay);
		return false;
	}
	if (__builtin_expect(
		    !cipher_open(cipher, &o->receive->key, o->nonce, o->inside - TRUNK_FRAME_HEADER,
			    TRUNK_FRAME_HEADER, o->inside, o->size, o->inside + o->size),
		    0)) {
		pass_drop(pass, o->at, DROP_trunk_forged);
		return false;
	}
	return true;
}

// Marks its number and passes on what was inside. A pass of its own: the mark is an atomic
// exchange, which waits until all that was written before has left the core.
static inline __attribute__((always_inline)) void take(
	struct pass *pass, const struct trunks *trunks, const struct opening *o, bool carried)
{
	struct worker *worker = pass->burst.worker;
	struct headers *h = &pass->burst.headers[o->at];
	struct trunk_window *window = &o->receive->windows[o->frame.sequence_space];
	if (__builtin_expect(!trunk_window_take(window, o->frame.number), 0)) {
		pass_drop(pass, o->at, DROP_trunk_replay);
		return;
	}
	h->payload_offset = (uint16_t)(h->payload_offset + TRUNK_FRAME_HEADER);
	h->payload_length = (uint16_t)(h->payload_length - TRUNK_FRAME_OVERHEAD);
	struct trunk_line *line = trunks_line(trunks, worker->id, o->receive->slot);
	heard(pass, line, o, carried);
	inside(pass, line, o, carried);
}

// Finds the key of packet `at`. Returns false if the packet is no frame under a live key; it is
// then gone.
static inline __attribute__((always_inline)) bool look(struct pass *pass,
	const struct trunks *trunks, unsigned at, bool carried, struct opening *o)
{
	const struct headers *h = &pass->burst.headers[at];
	uint8_t *payload = pass_frame(pass, at) + h->payload_offset;
	if (!trunk_frame_parse(payload, h->payload_length, &o->frame)) {
		if (carried)
			pass_drop(pass, at, DROP_trunk_inside);
		else
			trunk_handshake(pass, at);
		return false;
	}
	o->receive = trunks_receive(trunks, o->frame.index);
	if (o->receive == NULL || ticks_passed(o->receive->deadline, pass->tick)) {
		pass_drop(pass, at, DROP_trunk_unknown);
		return false;
	}
	rte_prefetch0(
		trunk_window_word(&o->receive->windows[o->frame.sequence_space], o->frame.number));
	trunk_nonce(o->nonce, &o->frame);
	o->inside = payload + TRUNK_FRAME_HEADER;
	o->size = (uint16_t)(h->payload_length - TRUNK_FRAME_OVERHEAD);
	o->at = (uint8_t)at;
	return true;
}

// carried: the frames came inside those of other trunks. A constant.
static inline __attribute__((always_inline)) void open_all(
	struct pass *pass, const struct pass_list *list, bool carried)
{
	const struct worker *worker = pass->burst.worker;
	const struct trunks *trunks = trunks_of(worker);
	const struct cipher *cipher = cipher_of(worker->id);
	const struct byte_budget *addresses = guard_addresses(worker->guard);
	struct opening all[BURST_MAX];
	const struct opening *opened[BURST_MAX], *o;
	unsigned count = 0, good = 0;
	unsigned first = 0, second = 0; // of the opened frames, so many have had that prefetch
	for (unsigned i = 0; i < list->count; i++)
		count += look(pass, trunks, list->at[i], carried, &all[count]);
	for (unsigned i = 0; i < count; i++) {
		if (open_frame(pass, cipher, &all[i]))
			opened[good++] = &all[i];
		if (first + TRUNK_PREFETCH_FIRST < good) {
			o = opened[first++];
			trunk_prefetch_first(pass, addresses, o->at, o->inside, o->size);
		}
		if (second + TRUNK_PREFETCH_SECOND < good) {
			o = opened[second++];
			trunk_prefetch_second(pass, o->at, o->inside, o->size);
		}
	}
	while (first < good) {
		// cppcheck-suppress uninitvar ; the first `good` are set
		o = opened[first++];
		trunk_prefetch_first(pass, addresses, o->at, o->inside, o->size);
	}
	while (second < good) {
		o = opened[second++];
		trunk_prefetch_second(pass, o->at, o->inside, o->size);
	}
	// Last, because it frees some of the packets.
	for (unsigned i = 0; i < good; i++)
		take(pass, trunks, opened[i], carried);
}

void stage_trunk_open(struct pass *pass)
{
	open_all(pass, &pass->trunk, false);
}

void trunk_open_carried(struct pass *pass, const struct pass_list *list)
{
	open_all(pass, list, true);
}
