// SPDX-License-Identifier: BSD-3-Clause
// Cells that come in. From the client's side a cell is opened, and is then the next relay's cell or
// a datagram for this relay. From the next relay it gets one more layer. Each is in place: what
// changes its length moves where the packet begins, not its bytes. Owner worker.
//
//    away   [handle 8 | number 4 | tag 16 | ciphertext 288 ]
//                               [handle 8 | number, tag, ciphertext, in all 288 | zeros 20 ]
//    back   [handle 8 | number, tag, ciphertext, in all 304 | 4 are cut ]
//       [handle 8 | number 4 | the same, enciphered ]
#include "dataplane/stage/cell.h"
#include "dataplane/stage/control.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/native_answer.h"
#include "dataplane/stage/native_punt.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/handles_far.h"
#include "lib/wire/box.h"

#include <rte_prefetch.h>

enum { CELLS_AHEAD = 4 };

struct opening {
	uint8_t iv[16]; // of one from the client
	uint8_t *cell;
	struct circuit *circuit;
	uint32_t number;
	uint8_t at;
	uint8_t class;
	enum circuit_way way;
};

static inline uint32_t load32(const uint8_t *p)
{
	uint32_t value;
	memcpy(&value, p, sizeof(value));
	return __builtin_bswap32(value);
}

// A box, which the control plane opens. A client has to show a cookie, as for data by address.
static __attribute__((noinline)) void box_punt(struct pass *pass, unsigned at, const uint8_t *box)
{
	const struct worker *worker = pass->burst.worker;
	const uint32_t slot = pass->trunk_slot[at];
	struct api_trunk_punt punt = {.slot = slot, .kind = API_TRUNK_CONTROL};
	if (slot != API_TRUNK_NEW) {
		punt.generation = trunks_line(trunks_of(worker), worker->id, slot)->generation;
		trunk_punt(pass, at, &punt);
	} else if (!datagram_checksum_right(pass_frame(pass, at), &pass->burst.headers[at])) {
		pass_drop(pass, at, DROP_bad_checksum);
	} else if (!control_cookie(pass, at, box + BOX_COOKIE)) {
		native_answer_challenge(pass, at, box + BOX_COOKIE + 4);
	} else {
		punt_native(pass, at, 0, cookie_issued(box + BOX_COOKIE), 0);
	}
}

// First look: form, and whose it may be. False: dropped.
static inline bool look(struct pass *pass, const struct circuits *c, unsigned at, struct opening *o)
{
	uint8_t *cell = pass_frame(pass, at) + pass->burst.headers[at].payload_offset;
	const unsigned length = pass->burst.headers[at].payload_length;
	if ((length != CELL_SMALL_SIZE && length != CELL_LARGE_SIZE) ||
		length - CELL_TEXT != cell_text(cell[1]) || !(cell[CELL_NUMBER] & 0x80)) {
		if (length == BOX_SIZE && cell[1] == BOX_CLASS)
			box_punt(pass, at, cell);
		else
			pass_drop(pass, at, DROP_cell_malformed);
		return false;
	}
	const uint32_t index = load32(cell + 4);
	struct circuit *circuit = circuits_find_by_index(c, index);
	if (circuit == NULL) {
		pass_drop(pass, at, DROP_cell_unknown);
		return false;
	}
	o->cell = cell;
	o->circuit = circuit;
	o->number = load32(cell + CELL_NUMBER) & ~CELL_NUMBER_BIT;
	o->at = (uint8_t)at;
	o->class = cell[1];
	o->way = index & 1 ? CIRCUIT_BACK : CIRCUIT_AWAY;
	cell_iv(o->iv, 0, o->number);
	return true;
}

static inline const struct gcm_key_data *key_of(const struct opening *o)
{
	return o->way == CIRCUIT_AWAY ? &o->circuit->away : &o->circuit->back;
}

// Prefetches the first and the last line that the cell needs, which may lie in two pages. This is
// done for a whole burst, because prefetches that stand close together look for their pages
// together.
static inline void prefetch_pages(const struct opening *o)
{
	rte_prefetch0(o->circuit);
	rte_prefetch0((const uint8_t *)key_of(o) + sizeof(struct gcm_key_data) - 1);
}

// Prefetches the other lines, while the cipher works on earlier cells. The keys of a whole burst
// do not fit into the first cache beside its cells.
static inline void prefetch_lines(const struct circuits *c, const struct opening *o)
{
	rte_prefetch0(&o->circuit->number);
	rte_prefetch0(trunk_window_word(&o->circuit->window, o->number));
	circuit_key_prefetch(c, key_of(o), o->class);
}

// The trunk that has brought it, as handles_far_word; 0: it came from a client.
static inline uint64_t trunk_word(const struct pass *pass, unsigned at)
{
	const uint32_t slot = pass->trunk_slot[at];
	const struct worker *worker = pass->burst.worker;
	return slot == API_TRUNK_NEW
		       ? 0
		       : handles_far_word(slot,
				 trunks_line(trunks_of(worker), worker->id, slot)->generation);
}

// Whether it came from where its circuit leads to on that side.
static inline bool right_source(const struct pass *pass, const struct opening *o)
{
	const struct headers *h = &pass->burst.headers[o->at];
	const struct circuit *circuit = o->circuit;
	const uint64_t trunk = trunk_word(pass, o->at);
	uint64_t word;
	if (o->way == CIRCUIT_BACK)
		return trunk != 0 &&
		       trunk == atomic_load_explicit(&circuit->next, memory_order_acquire);
	memcpy(&word, circuit->client, sizeof(word));
	if (circuit->family == NET_TRUNK || trunk != 0)
		return circuit->family == NET_TRUNK && trunk == word;
	return circuit->family == h->family && circuit->client_port == h->source_port &&
	       circuit->server == pass->server[o->at] && same_source(circuit->client, h);
}

// What is behind it, if this worker has a sequence space there. NULL: the circuit ends here.
static inline struct trunk_line *next_line(const struct worker *worker, uint64_t next)
{
	const struct trunks *trunks = trunks_of(worker);
	return next == 0 || trunks == NULL ? NULL : trunks_line(trunks, worker->id, (uint32_t)next);
}

// Second look: life, source, window, budget. False: it is gone.
static inline bool admit(struct pass *pass, const struct circuits *c, struct opening *o)
{
	const uint8_t *cell = o->cell;
	struct circuit *circuit = o->circuit;
	const uint16_t generation = (uint16_t)(cell[2] << 8 | cell[3]);
	if (generation == 0 ||
		atomic_load_explicit(&circuit->generation, memory_order_acquire) != generation ||
		circuit->class != o->class) {
		pass_drop(pass, o->at, DROP_cell_unknown);
		return false;
	}
	if (!right_source(pass, o)) {
		pass_drop(pass, o->at, DROP_cell_source);
		return false;
	}
	if (o->way == CIRCUIT_AWAY && trunk_window_has(&circuit->window, o->number)) {
		pass_drop(pass, o->at, DROP_cell_replay);
		return false;
	}
	if (!circuit_charge_cell(c, circuit, o->way, pass->burst.now)) {
		pass_drop(pass, o->at, DROP_cell_budget);
		return false;
	}
	const struct trunk_line *line = next_line(
		pass->burst.worker, atomic_load_explicit(&circuit->next, memory_order_acquire));
	// As it is, it can go to a worker that has a sequence space.
	if (o->way == CIRCUIT_AWAY && line != NULL && line->key == NULL &&
		pass->trunk_slot[o->at] == API_TRUNK_NEW && trunk_hand_off(pass, o->at, line))
		return false;
	return true;
}

static inline bool open_cell(struct pass *pass, const struct opening *o)
{
	uint8_t *cell = o->cell, *text = cell + CELL_TEXT;
	if (cipher_open(cipher_of(pass->burst.worker->id), &o->circuit->away, o->iv, NULL, 0, text,
		    cell_text(o->class), cell + CELL_TAG))
		return true;
	pass_drop(pass, o->at, DROP_cell_forged);
	return false;
}

// Towards the client.
static inline void wrap(struct pass *pass, struct circuits *c, const struct opening *o)
{
	struct headers *h = &pass->burst.headers[o->at];
	uint8_t *inside = o->cell + CELL_NUMBER;
	const uint32_t number = cell_next_number(o->circuit);
	uint8_t iv[16], tag[AES256GCM_TAG_SIZE];
	cell_iv(iv, 1, number);
	cipher_seal(cipher_of(pass->burst.worker->id), &o->circuit->back, iv, NULL, 0, inside,
		h->payload_length - (unsigned)(CELL_NUMBER + CELL_CUT), tag);
	cell_store32(inside - CELL_CUT, number | CELL_NUMBER_BIT);
	h->payload_offset = (uint16_t)(h->payload_offset - CELL_CUT);
	cell_send(pass, o->at, c, o->circuit);
}

// It opened to a cell for the next relay.
static inline void pass_on(struct pass *pass, const struct opening *o)
{
	struct headers *h = &pass->burst.headers[o->at];
	const struct rte_mbuf *mbuf = pass->burst.mbufs[o->at];
	const struct worker *worker = pass->burst.worker;
	const struct circuit *circuit = o->circuit;
	const uint64_t next = atomic_load_explicit(&circuit->next, memory_order_acquire);
	const struct trunk_line *line = next_line(worker, next);
	uint8_t *cell = o->cell + CELL_LAYER;
	const unsigned end =
		(unsigned)mbuf->data_off + h->payload_offset + h->payload_length + CELL_LAYER;
	if (line == NULL) {
		pass_drop(pass, o->at, DROP_cell_not_joined);
	} else if (line->generation != (uint16_t)(next >> 32)) {
		pass_drop(pass, o->at, DROP_trunk_down);
	} else if (end > mbuf->buf_len) {
		pass_drop(pass, o->at, DROP_cell_room);
	} else {
		const uint64_t first = (uint64_t)(CELL_FIRST << 8 | circuit->class) << 48;
		const uint64_t name = __builtin_bswap64(
			first | atomic_load_explicit(&circuit->next_handle, memory_order_relaxed));
		memcpy(cell, &name, sizeof(name));
		memset(cell + h->payload_length - CELL_LAYER, 0, CELL_LAYER);
		h->payload_offset = (uint16_t)(h->payload_offset + CELL_LAYER);
		trunk_seal_later(pass, o->at, (uint32_t)next);
	}
}

// It opened to a datagram: into a frame from the circuit's place. False: it is gone.
static bool frame(
	struct pass *pass, const struct circuits *c, const struct opening *o, unsigned length)
{
	const struct worker *worker = pass->burst.worker;
	struct rte_mbuf *mbuf = pass->burst.mbufs[o->at];
	const struct circuit *circuit = o->circuit;
	const struct net_address *server =
		&worker->addresses->listen[circuit->server & SERVER_INDEX_MASK];
	const bool v4 = circuit->place_family == NET_IPV4;
	uint8_t place[16], *p = NULL;
	const struct datagram as = {
		.source_port = circuit_place_write(c, circuit, place),
		.source = place,
		.destination = server->bytes,
		.destination_port = worker->addresses->port,
		.family = circuit->place_family,
		.ttl = DATAGRAM_TTL,
	};
	datagram_cut(
		mbuf, pass->burst.headers[o->at].payload_offset + CELL_TEXT + CELL_LENGTH, length);
	if (datagram_wrap(mbuf, &as, v4 ? 0 : DATAGRAM_COMPUTE))
		p = (uint8_t *)rte_pktmbuf_prepend(mbuf, HEADERS_ETHERNET_LENGTH);
	if (p == NULL) {
		pass_drop(pass, o->at, DROP_no_mbuf);
		return false;
	}
	memset(p, 0, HEADERS_ETHERNET_LENGTH);
	p[12] = v4 ? 0x08 : 0x86;
	p[13] = v4 ? 0x00 : 0xDD;
	return true;
}

// Paced circuits whose cells have ended here, so an answer is due.
struct paced {
	unsigned count;
	struct circuit *circuits[BURST_MAX];
};

// What has opened. True: a datagram for this relay.
static inline bool take(
	struct pass *pass, struct circuits *c, const struct opening *o, struct paced *paced)
{
	struct worker *worker = pass->burst.worker;
	struct circuit *circuit = o->circuit;
	uint8_t *text = o->cell + CELL_TEXT;
	const unsigned length = (unsigned)text[0] << 8 | text[1];
	if (__builtin_expect(!trunk_window_take(&circuit->window, o->number), 0)) {
		pass_drop(pass, o->at, DROP_cell_replay);
		return false;
	}
	circuit_heard(c, circuit, pass->tick);
	if (text[0] & 0x80) {
		worker->stats.event[EVENT_cells_away]++;
		pass_on(pass, o);
		return false;
	}
	if (circuit->paced)
		paced->circuits[paced->count++] = circuit;
	if (length == 0 && circuit->paced) {
		worker->stats.event[EVENT_cells_empty]++;
		rte_pktmbuf_free(pass->burst.mbufs[o->at]);
		return false;
	}
	if (length == 0) {
		// The client learns that the whole path is there.
		worker->stats.event[EVENT_cells_empty]++;
		memset(text, 0, cell_text(circuit->class));
		cell_seal_text(pass->burst.worker->id, circuit, o->cell);
		cell_send(pass, o->at, c, circuit);
		return false;
	}
	if (length > cell_text(circuit->class) - CELL_LENGTH ||
		text[CELL_LENGTH] < NATIVE_FIRST_CONTROL ||
		text[CELL_LENGTH] > NATIVE_FIRST_HANDLE) {
		pass_drop(pass, o->at, DROP_cell_inside);
		return false;
	}
	worker->stats.event[EVENT_cells_opened]++;
	return frame(pass, c, o, length);
}

void stage_cell_open(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	struct circuits *c = circuits_of(worker);
	struct opening all[BURST_MAX];
	unsigned count = 0, opened = 0;
	const struct opening *good[BURST_MAX];
	struct paced paced;
	paced.count = 0;
	circuits_enter(c, worker->id);
	for (unsigned i = 0; i < pass->cell.count; i++)
		count += look(pass, c, pass->cell.at[i], &all[count]);
	for (unsigned i = 0; i < count; i++)
		prefetch_pages(&all[i]);
	for (unsigned i = 0; i < CELLS_AHEAD && i < count; i++)
		prefetch_lines(c, &all[i]);
	for (unsigned i = 0; i < count; i++) {
		if (i + CELLS_AHEAD < count)
			prefetch_lines(c, &all[i + CELLS_AHEAD]);
		if (!admit(pass, c, &all[i]))
			continue;
		if (all[i].way == CIRCUIT_BACK) {
			worker->stats.event[EVENT_cells_back]++;
			wrap(pass, c, &all[i]);
		} else if (open_cell(pass, &all[i])) {
			good[opened++] = &all[i];
		}
	}
	// As in trunk_open: the mark waits until all that was written before has left the core.
	for (unsigned i = 0; i < opened; i++)
		if (take(pass, c, good[i], &paced))
			pass_list_add(&pass->datagram, good[i]->at);
	if (__builtin_expect(paced.count != 0, 0))
		cell_answer(worker, c, paced.circuits, paced.count, pass->burst.now);
	circuits_leave(c, worker->id);
}
