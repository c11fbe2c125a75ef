// SPDX-License-Identifier: BSD-3-Clause
// See trouble.h.
#include "endpoint/mesh/trouble.h"

enum position { OWN, MIDDLE, LAST, POSITIONS };

static const enum reason_code silent[POSITIONS] = {
	REASON_OWN_RELAY_TIMEOUT,
	REASON_MIDDLE_RELAY_SILENT,
	REASON_FAR_RELAY_TIMEOUT,
};
static const enum reason_code unserved[POSITIONS] = {
	REASON_CIRCUIT_OWN_UNSERVED,
	REASON_MIDDLE_RELAY_REFUSES,
	REASON_CIRCUIT_FAR_UNSERVED,
};
static const enum reason_code unknown[POSITIONS] = {
	REASON_OWN_RELAY_KEY,
	REASON_MIDDLE_RELAY_SILENT,
	REASON_FAR_RELAY_UNKNOWN,
};
static const enum reason_code draining[POSITIONS] = {
	REASON_CIRCUIT_OWN_DRAINING,
	REASON_MIDDLE_RELAY_REFUSES,
	REASON_CIRCUIT_FAR_DRAINING,
};
static const enum reason_code busy[POSITIONS] = {
	REASON_CIRCUIT_OWN_BUSY,
	REASON_MIDDLE_RELAY_REFUSES,
	REASON_FAR_RELAY_BUSY,
};

enum reason_code trouble_of_circuit(const struct hidden_circuit *circuit)
{
	enum position at = circuit->built + 1 == circuit->count ? LAST : MIDDLE;
	if (circuit->built == circuit->count)
		return REASON_CIRCUIT_BROKEN;
	if (circuit->built == 0 || circuit->must_pay)
		at = OWN;
	switch ((unsigned)circuit->reason) {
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
