// SPDX-License-Identifier: BSD-3-Clause
// See trouble.h.
#include "endpoint/mesh/trouble.h"

enum position { OWN, MIDDLE, LAST, POSITIONS };

static const char *const silent[POSITIONS] = {
	TROUBLE_OWN_SILENT,
	"a middle relay does not answer; try again later",
	"the contact's relay does not answer; try again later",
};
static const char *const unserved[POSITIONS] = {
	TROUBLE_OWN_UNSERVED,
	"a middle relay serves no circuits; try again later",
	"the contact's relay serves no circuits; ask its operator",
};
static const char *const unknown[POSITIONS] = {
	TROUBLE_OWN_KEY,
	"a middle relay cannot be found; try again later",
	"the contact's relay is not in your relay's mesh; check that the card is up to date",
};
static const char *const draining[POSITIONS] = {
	("your own relay is draining; try again later, or add a second relay with relaycall id "
	 "--second-relay"),
	"a middle relay is draining; try again later",
	"the contact's relay is draining; try again later",
};
static const char *const busy[POSITIONS] = {
	"your own relay is overloaded; try again later",
	"a middle relay is overloaded; try again later",
	"the contact's relay is overloaded; try again later",
};

const char *trouble_of_circuit(const struct hidden_circuit *circuit)
{
	enum position at = circuit->built + 1 == circuit->count ? LAST : MIDDLE;
	if (circuit->built == circuit->count)
		return "a relay of the circuit has stopped answering; try again";
	if (circuit->built == 0 || circuit->must_pay)
		at = OWN;
	switch (circuit->reason) {
	case 0:
	case NATIVE_REFUSED_RELAY_SILENT:
		return silent[at];
	case NATIVE_REFUSED_NOT_SERVED:
		return unserved[at];
	case NATIVE_REFUSED_RELAY_UNKNOWN:
		return unknown[at];
	case NATIVE_REFUSED_DRAINING:
		return draining[at];
	default:
		return busy[at];
	}
}
