// SPDX-License-Identifier: BSD-3-Clause
// The main lcore's state in the ledger: the drain, bandwidth limits, tenants, blocks and fronts.
#pragma once

struct dataplane;
struct ledger_view;

// Writes that state into the ledger, if there is one.
void summary_save(const struct dataplane *dataplane);
// Takes it from an earlier dataplane's ledger, before the workers start.
void summary_restore(struct dataplane *dataplane, const struct ledger_view *earlier);
