// SPDX-License-Identifier: BSD-3-Clause
// Control messages from inside frames: PING and PONG are main's (server/mesh/trunk_life.c), what is
// about a pair of handles is far_control.c's, everything else is the control plane's. Owner worker.
#include "dataplane/stage/far.h"
#include "dataplane/stage/trunk.h"

static bool tell(
	const struct pass *pass, unsigned at, uint32_t slot, uint16_t generation, bool carried)
{
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t *message = pass_frame(pass, at) + h->payload_offset;
	struct trunk_event event = {.slot = slot,
		.generation = generation,
		.remote = trunk_source(h),
		.carried = carried};
	struct trunk_ping ping;
	struct trunk_pong pong;
	// Bytes behind a PING only make it as long as the path allows.
	if (h->payload_length >= TRUNK_PING_SIZE &&
		trunk_ping_parse(message, TRUNK_PING_SIZE, &ping) == 0) {
		event.kind = TRUNK_EVENT_PING;
		event.time = ping.time;
		memcpy(event.transaction, ping.transaction, sizeof(event.transaction));
	} else if (trunk_pong_parse(message, h->payload_length, &pong) == 0) {
		event.kind = TRUNK_EVENT_PONG;
		event.time = pong.time;
		memcpy(event.transaction, pong.transaction, sizeof(event.transaction));
	} else {
		return false;
	}
	worker_trunk_event(pass->burst.worker, &event);
	return true;
}

void trunk_control(struct pass *pass, unsigned at, uint32_t slot, uint16_t generation, bool carried)
{
	struct api_trunk_punt punt = {
		.slot = slot, .generation = generation, .kind = API_TRUNK_CONTROL};
	if (tell(pass, at, slot, generation, carried))
		rte_pktmbuf_free(pass->burst.mbufs[at]);
	else if (!far_control(pass, at, slot, generation))
		trunk_punt(pass, at, &punt);
}
