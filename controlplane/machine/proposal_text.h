// SPDX-License-Identifier: BSD-3-Clause
// Writes the choices as a configuration, with the reason for each line as a comment.
#pragma once

#include "controlplane/machine/choice.h"

#include <stdio.h>

// All choices must have been made.
void proposal_text_write(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice, FILE *out);
