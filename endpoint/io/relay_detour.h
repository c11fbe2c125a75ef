// SPDX-License-Identifier: BSD-3-Clause
// Falls back to TLS for relays that UDP does not reach. The protocol code above the sockets does
// not notice: it still sends datagrams to the relay's address, and receives them from there. Call
// the functions on the event loop's thread.
#pragma once

#include "endpoint/io/relay_stream.h"

struct relay_detour;

enum relay_way {
	RELAY_WAY_UDP, // UDP works again
	RELAY_WAY_TLS,
	RELAY_WAY_NONE, // neither UDP nor TLS works; relay_way_report.failure says why
};

// Reports that the transport to one relay has changed.
struct relay_way_report {
	enum relay_way way;
	struct endpoint_transport relay;
	uint16_t port; // the TCP port of the TLS connection
	bool by_proxy;
	// True if the relay has become unreachable during a voice call. Only the first
	// RELAY_WAY_NONE report of such an outage sets it.
	bool in_call;
	struct relay_stream_failure failure;
};

// Saves `report` in *last. Exception: if *last holds a more specific error for a different
// relay address, a "no route" error does not overwrite it.
void relay_way_keep(struct relay_way_report *last, const struct relay_way_report *report);

// Enables the TLS fallback on `io`. Returns NULL if out of memory. The loop calls `told` whenever
// the transport to a relay changes. A switch between UDP and TLS changes the source address or port
// that the relay sees.
struct relay_detour *relay_detour_begin(struct core_io *io,
	void (*told)(void *context, const struct relay_way_report *report), void *context);
// Starts to probe each relay in use over UDP, and falls back to TLS if the probes get no answer.
// Call it when a voice call loses frames. Accepts NULL.
void relay_detour_suspect(struct relay_detour *detour);
// Ends the fallback and its callbacks. Call it before core_io_close. NULL is fine.
void relay_detour_end(struct relay_detour *detour);
