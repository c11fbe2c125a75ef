// SPDX-License-Identifier: BSD-3-Clause
// An operation's presence on the LAN, in op->nearby: endpoint/lan on this host's interfaces, for
// the contacts that may know our address. Functions that return bool have reported a failure.
#pragma once

#include "endpoint/client/base/operation.h"
#include "endpoint/phone/by_lan.h"

enum {
	NEARBY_BRIEF_MS = 250, // of a search, if a relay comes next
	NEARBY_LONG_MS = 3000, // if nothing does
};

typedef void nearby_found_fn(struct operation *op, const struct lan_contact *contact,
	enum lan_role role, const struct lan_path *path);
typedef void nearby_loan_fn(struct operation *op, const struct lan_contact *contact,
	const struct lan_path *path, const struct lan_message *message);

// Begins to answer the searches of contacts.
bool nearby_listen(struct operation *op, enum lan_role role);
// Runs a stage that seeks op->contact until it is found or the time is over, and then calls done.
// The search goes on until nearby_close.
void nearby_find(struct operation *op, enum lan_role role, uint64_t wait_ms,
	void (*done)(struct operation *op));
// Runs such a stage for all contacts and the whole time. `each` is as lan_output.found.
void nearby_survey(struct operation *op, uint64_t wait_ms, nearby_found_fn *each,
	void (*done)(struct operation *op));
// Passes the SETUPs of a survey or of a lender to this function.
void nearby_take_loans(struct operation *op, nearby_loan_fn *take);
void nearby_stop_seeking(struct operation *op);
const struct lan *nearby_lan(const struct operation *op);

// The rest also take an operation that is not on the LAN.
bool nearby_is_found(const struct operation *op);
size_t nearby_link_count(const struct operation *op);
// Returns why a contact without a relay has not taken the call.
struct reason nearby_failure(const struct operation *op);
// Seeks anew, because the contact may have another socket now.
void nearby_seek_again(struct operation *op);
// Lets the phone's handshakes pass the LAN. Close the phone first.
void nearby_attach(struct operation *op, struct phone *phone);
void nearby_close(struct operation *op);
