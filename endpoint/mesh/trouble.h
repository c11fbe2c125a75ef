// SPDX-License-Identifier: BSD-3-Clause
// Tells a user who gets no circuit which relay has failed.
#pragma once

#include "endpoint/mesh/circuit.h"
#include "endpoint/reasons.h"

// Returns the reason for a circuit that has failed, or that still waits for a relay.
enum reason_code trouble_of_circuit(const struct hidden_circuit *circuit);
