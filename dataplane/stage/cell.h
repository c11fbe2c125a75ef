// SPDX-License-Identifier: BSD-3-Clause
// Cells of onion circuits (first byte 7, lib/wire/cell.h), as the stages see them.
//
//    from the client's side   cell_open -> a cell for the next relay -> trunk_seal
//                                       -> a datagram -> the native stages, in a pass of its own
//    from the next relay      cell_open (enciphers only) -> the client's side
//    to a client behind one   any stage -> transmit, port CIRCUITS_PORT -> cell_seal
//                                       -> the client's side
//
// The client's side is a trunk (-> trunk_seal) or the client's own address (-> transmit).
//
// Owner worker.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/circuits.h"
#include "dataplane/table/native_settings.h"

#include <string.h>

static inline struct circuits *circuits_of(const struct worker *worker)
{
	return worker->native != NULL ? worker->native->circuits : NULL;
}

// first: 0 where there is a tag; 1 of a layer that is only enciphered. One store, as of
// trunk_nonce.
static inline void cell_iv(uint8_t out[static 16], uint64_t first, uint32_t number)
{
	*(trunk_pair *)out = (trunk_pair){first, __builtin_bswap32(number | CELL_NUMBER_BIT)};
}

// The next number of a circuit's cells to its client. A circuit ends before they do.
static inline uint32_t cell_next_number(struct circuit *circuit)
{
	return atomic_fetch_add_explicit(&circuit->number, 1, memory_order_relaxed);
}

static inline void cell_store32(uint8_t *p, uint32_t value)
{
	value = __builtin_bswap32(value);
	memcpy(p, &value, sizeof(value));
}

// cell: its plaintext is in place, from CELL_TEXT on. Numbers and seals it.
static inline void cell_seal_text(unsigned worker, struct circuit *circuit, uint8_t *cell)
{
	const uint32_t number = cell_next_number(circuit);
	uint8_t iv[16];
	cell_iv(iv, 0, number);
	cell_store32(cell + CELL_NUMBER, number | CELL_NUMBER_BIT);
	cipher_seal(cipher_of(worker), &circuit->back, iv, NULL, 0, cell + CELL_TEXT,
		cell_text(circuit->class), cell + CELL_TAG);
}

// A finished cell, which headers[at] describes, to the client's side. There are TRUNK_FRAME_HEADER
// free bytes before it. Takes the packet.
void cell_send(struct pass *pass, unsigned at, struct circuits *c, struct circuit *circuit);

// Each of these paced circuits has brought a cell that ended here: sends what waits for its client,
// or an empty cell. Between circuits_enter and circuits_leave.
void cell_answer(struct worker *worker, struct circuits *c, struct circuit *const circuits[],
	unsigned count, uint64_t now);

// Whole frames for clients behind circuits. Takes them.
void cell_seal_frames(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now);
