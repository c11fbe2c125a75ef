// SPDX-License-Identifier: BSD-3-Clause
// Compares the configuration file and its files of secrets with the settings in force, and reports
// each difference until a reload or a restart has removed it. It applies nothing. The files are
// parsed only after they or the settings have changed. The loop's thread.
#pragma once

#include "controlplane/reload.h"

#include <stdio.h>

// In struct node. All zeros at the start.
struct config_drift {
	struct reload_report report;        // of the last comparison
	bool is_current;                    // the report holds while the stamps stay the same
	uint64_t file_stamp, secrets_stamp; // hashes of the files' inodes, sizes and times
	uint64_t looked_ms;                 // when the files of secrets were checked
};

// Repeats the comparison if something has changed. Checks the files of secrets, of which there may
// be a thousand, only if their last check is older than age_ms.
void config_drift_look(struct node *node, uint64_t age_ms);
void config_drift_warn(const struct node *node, struct warnings *warnings);
void config_drift_write_series(const struct node *node, FILE *out);
