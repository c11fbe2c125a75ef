// SPDX-License-Identifier: BSD-3-Clause
// Plays a scenario on Linux, with identities in the current folder.
//
//     scenario_peer SCENARIO RELAY RELAY-KEY
#include "tests/interop/scenario.h"

static const char *relay, *relay_key;

static struct br *open_client(unsigned person, br_event_fn *event, void *context)
{
	struct br *br;

	if (br_open(&br, person == 0 ? "alice" : "bob", event, context) == BR_OK &&
		br_set(br, "timeout", "60") == BR_OK && br_relay(br, 0, relay, relay_key) == BR_OK)
		return br;
	br_close(br);
	return NULL;
}

int main(int argc, char **argv)
{
	if (argc != 4)
		return 2;
	relay = argv[2];
	relay_key = argv[3];
	return scenario_run(argv[1], open_client) ? 0 : 1;
}
