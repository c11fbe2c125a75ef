// SPDX-License-Identifier: BSD-3-Clause
// Looks for the certificate and the key of a turnserver.conf on this machine.
#pragma once

#include "controlplane/relayctl/coturn/coturn_import.h"

// Adds the whole paths as lines, and sets lacks_pem. If the pair is unusable, it sets `loses` of
// the last cert line, and warns. beside: the path of coturn's file.
void coturn_pem_find(struct coturn_file *file, const char *beside, struct warnings *warnings);
