// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a datagram of the LAN. Held: a message is built again as the same bytes. Only a SEEK
// is answered, once and with fewer bytes. Any bytes pass as the part of a contact's SETUP.
//
// topic: lan
#include "tests/fuzz/demand.h"
#include "tests/fuzz/reproducible.h"
#include "tests/unit/fixtures/lan_pair.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct lan_end seeker, listener;
	uint8_t again[LAN_DATAGRAM_MAX];
	struct lan_message message;
	const bool parsed = lan_parse(data, size, &message);

	DEMAND(!parsed || (lan_build(&message, again) == size && memcmp(again, data, size) == 0));
	random_state = 1;
	randombytes_set_implementation(&reproducible);
	lan_end_begin(&seeker, false);
	lan_end_begin(&listener, true);
	DEMAND(!parsed ||
		!lan_names_relay(&message, seeker.contact.pair_key, seeker.lan.identity_key));
	for (unsigned multicast = 0; multicast < 2; multicast++) {
		lan_receive(&listener.lan, &listener.path, multicast, data, size, 0);
		lan_receive(&seeker.lan, &seeker.path, multicast, data, size, 0);
	}
	(void)lan_tick(&listener.lan, LAN_ANSWER_LEAST_MS - 1);
	DEMAND(listener.sent == 0 && lan_tick(&seeker.lan, 0) == ENDPOINT_NEVER);
	DEMAND(lan_tick(&listener.lan, LAN_ANSWER_MOST_MS) == ENDPOINT_NEVER);
	DEMAND(listener.sent == (parsed && message.type == LAN_SEEK) && listener.last_size <= size);
	if (size == 0 || size > ENDPOINT_RAW_MAX)
		return 0;
	listener.setups = 0;
	lan_setup(&seeker.lan, listener.lan.identity_key, &seeker.path, 1, data, size);
	lan_receive(&listener.lan, &listener.path, false, seeker.last, seeker.last_size, 0);
	DEMAND(listener.setups == 1);
	return 0;
}
