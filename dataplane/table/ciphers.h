// SPDX-License-Identifier: BSD-3-Clause
// AES-256-GCM for workers: IPsec-MB's functions, for each worker a set of its own.
//
// Up to version 1.3 of the library, each call clears its variable imb_errno. Workers that seal and
// open at the same time would wait for that variable's cache line at each packet. So each has a
// copy of the library, in which the variable is its own.
#pragma once

#include "dataplane/table/limits.h"

#include <intel-ipsec-mb.h>

#include <stdbool.h>

// Main: w before a worker needs it; workers: ro.
extern const IMB_MGR *ciphers[WORKERS_MAX];

// Only its functions are used, which keep nothing in it.
static inline const IMB_MGR *cipher_of(unsigned worker)
{
	return ciphers[worker];
}

// For so many workers, by main. What was opened before stays. False: no memory, or a processor
// without AES or PCLMULQDQ.
bool ciphers_open(unsigned workers);
