// SPDX-License-Identifier: BSD-3-Clause
// Messages for a user who gets no circuit. Each names the relay that has failed, and what to do.
#pragma once

#include "endpoint/mesh/circuit.h"

#define TROUBLE_OWN_SILENT   "your own relay does not answer; check it with relaycall netcheck"
#define TROUBLE_OWN_UNSERVED "your own relay serves no circuits; ask its operator to join a mesh"
#define TROUBLE_OWN_KEY                                                                            \
	"your own relay's key differs from the stored key; ask its operator for the current key"
#define TROUBLE_TOO_FEW                                                                            \
	"your own relay knows too few other relays that serve circuits; ask its operator"

// Returns the message for a circuit that has failed, or that still waits for a relay.
const char *trouble_of_circuit(const struct hidden_circuit *circuit);
