// SPDX-License-Identifier: BSD-3-Clause
// The relays that netcheck looks at: the one of the command line or the noted ones, which are asked
// about the network, and the contacts' relays if there is no other one.
#pragma once

#include "endpoint/relaycall/relaycall.h"
#include "endpoint/relaymap/relaymap.h"

enum { NETCHECK_RELAYS_MAX = 32 };

struct netcheck_relays {
	bool own_only; // the relays that these name are not measured
	size_t asked;  // the first so many are asked about the network, until one answers
	size_t count;  // at least 1
	struct {
		enum relaymap_source source;
		struct relaymap_relay relay;
		char name[ENDPOINT_CONTACT_NAME_MAX + 8]; // as it was written
	} all[NETCHECK_RELAYS_MAX];
};

// Names are looked up, but those of contacts' relays. Another exit code than RELAYCALL_OK: said
// why.
int netcheck_relays_find(struct netcheck_relays *relays, const struct relaycall_options *options);
