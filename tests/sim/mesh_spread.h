// SPDX-License-Identifier: BSD-3-Clause
// How fast a record gets around, and what it costs: prints a line of JSON.
#pragma once

// bytes_per_neighbour: sent by a relay to one neighbour because of one record, with all headers.
void spread_run(unsigned relays, bool some_silent);
