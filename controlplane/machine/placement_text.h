// SPDX-License-Identifier: BSD-3-Clause
// Writes a placement into the proposed configuration, with the reasons as comments.
#pragma once

#include "controlplane/machine/placement.h"

#include <stdio.h>

// Parts of these comments, by which a later `relayctl setup` recognises them. Each comment contains
// one. Keep a part when its comment changes, because existing files have it.
#define PLACEMENT_TEXT_MARKS                                                                       \
	"Each worker gets a physical core of its own", "The dataplane's affinity mask",            \
		"CPUs are too few for", " is attached to NUMA node ",                              \
		"The kernel does not tell the NUMA node of ", "All packet buffers are on node ",   \
		"One CPU for the main thread, then one for each worker",                           \
		"The relay uses hugepages, which are faster, if ", "The DPDK driver of ",          \
		"has no memory, so the relay gets no hugepages", "The shared tables are on node ", \
		" keep their packets there if "

// Writes the comments that explain how the cores limit the number of workers.
void placement_text_limit(const struct placement *placement, FILE *out);
// Writes the `cores` line if the placement needs one, and the reason for each fallback.
void placement_text_cores(const struct placement *placement, FILE *out);
// For a machine with several NUMA nodes, writes how to reserve `pages` hugepages of 2 MiB.
void placement_text_hugepages(const struct placement *placement, unsigned pages, FILE *out);
