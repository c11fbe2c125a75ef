// SPDX-License-Identifier: BSD-3-Clause
// The handshake's datagrams between relays (lib/wire/trunk.h). A HELLO is answered here, without
// state: who sent it has to show the cookie before anything else happens. COOKIE and PART go to the
// control plane if they show a cookie of ours that is good for their source. Owner worker.
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/native_answer.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/guard_budgets.h"
#include "lib/wire/trunk_forward.h"

static void hello(struct pass *pass, unsigned at, const uint8_t *message, size_t size)
{
	struct worker *worker = pass->burst.worker;
	const struct cookie_holder holder = native_holder(&pass->burst.headers[at]);
	struct trunk_hello in;
	uint8_t fresh[TRUNK_COOKIE_SIZE], answer[TRUNK_COOKIE_MESSAGE_SIZE];
	if (trunk_hello_parse(message, size, &in) < 0) {
		pass_drop(pass, at, DROP_trunk_malformed);
		return;
	}
	if (memcmp(in.relay, worker->native->relay_id, TRUNK_ID_SIZE) != 0) {
		pass_drop(pass, at, DROP_trunk_not_for_us);
		return;
	}
	cookie_make(worker->native, &holder, pass->burst.now, fresh);
	const struct trunk_cookie out = {
		.versions = {TRUNK_VERSION_LOWEST, TRUNK_VERSION_HIGHEST},
		.cookie = in.cookie,
		.session = in.session,
		.fresh = fresh,
	};
	trunk_cookie_build(answer, sizeof(answer), &out);
	if (native_answer(pass, at, answer, sizeof(answer), NATIVE_STRANGER))
		worker->stats.event[EVENT_trunk_cookies]++;
}

void trunk_punt(struct pass *pass, unsigned at, struct api_trunk_punt *punt)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	worker->stats.stage[STAGE_guard].packets++;
	// FORWARD messages have another token bucket, so that a file cannot crowd out calls and
	// handshakes.
	const bool is_forward = punt->kind == API_TRUNK_CONTROL &&
				trunk_is_forward(pass_frame(pass, at) + h->payload_offset);
	enum guard_verdict verdict =
		is_forward
			? guard_punt(worker->guard, h->source, h->family, true, pass->tick)
			: guard_punt_signed(worker->guard, h->source, h->family, false, pass->tick);
	if (verdict != GUARD_ADMITS) {
		pass_drop(pass, at,
			verdict == GUARD_PREFIX_SPENT ? DROP_punt_budget : DROP_punt_total);
		return;
	}
	worker->stats.event[EVENT_trunk_punts]++;
	worker_punt_trunk(worker, pass->burst.mbufs[at], h, punt);
}

void trunk_handshake(struct pass *pass, unsigned at)
{
	const struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t *frame = pass_frame(pass, at), *message = frame + h->payload_offset;
	const size_t size = h->payload_length;
	const struct cookie_holder holder = native_holder(h);
	struct api_trunk_punt punt = {.slot = API_TRUNK_NEW, .kind = API_TRUNK_HANDSHAKE};
	struct trunk_cookie cookie;
	struct trunk_part part;
	const uint8_t *shown;
	if (!datagram_checksum_right(frame, h)) {
		pass_drop(pass, at, DROP_bad_checksum);
		return;
	}
	if (message[1] == TRUNK_HELLO) {
		hello(pass, at, message, size);
		return;
	}
	if (trunk_cookie_parse(message, size, &cookie) == 0) {
		shown = cookie.cookie;
	} else if (trunk_part_parse(message, size, &part) == 0) {
		shown = part.cookie;
	} else {
		pass_drop(pass, at, DROP_trunk_malformed);
		return;
	}
	if (!cookie_check(worker->native, &holder, pass->burst.now,
		    cookie_ticks(NATIVE_CONTROL_COOKIE_S, worker->mappings->hz), shown)) {
		pass_drop(pass, at, DROP_trunk_cookie);
		return;
	}
	cookie_make(worker->native, &holder, pass->burst.now, punt.cookie);
	trunk_punt(pass, at, &punt);
}
