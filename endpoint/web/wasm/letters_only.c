// SPDX-License-Identifier: BSD-3-Clause
// Stands in for the parts of the client that need UDP. Each message here has BR_LATER, so no live
// transport runs, and no request has to leave bandwidth for a call.
#include "endpoint/client/relay/lookup.h"
#include "endpoint/client/mailbox/mail_yield.h"
#include "endpoint/client/base/presence.h"
#include "endpoint/client/send/send_covered.h"

const struct sending_transport send_direct, send_by_lan, send_by_relay, send_by_box,
	send_by_circuit;

bool send_covered(struct sending *s)
{
	(void)s;
	return false;
}

// Leaves host names to the requests, as for letters on Linux.
void operation_lookup(
	struct operation *op, unsigned set, bool patient, void (*done)(struct operation *op))
{
	(void)set, (void)patient;
	done(op);
}

int presence_in_memory(char path[static PRESENCE_PATH_SIZE])
{
	path[0] = 0;
	return -1;
}

void mail_yield_begin(struct mail_yield *yield, const struct operation *op)
{
	(void)yield, (void)op;
}

void mail_yield_dialog(struct mail_yield *yield, struct https *https)
{
	yield->https = https;
}

void mail_yield_send(struct mail_yield *yield, const struct mail_request *request)
{
	https_send(yield->https, &(struct https_request){request->method, request->path,
					 request->body, request->size, request->header});
}

bool mail_yield_answer(struct mail_yield *yield, struct https_answer *answer)
{
	(void)yield, (void)answer;
	return true;
}
