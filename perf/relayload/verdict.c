// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/verdict.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

// The kernel counts frames of protocols that it does not know as dropped, such as a switch's STP.
enum { STRAY_DROPS_PER_SECOND = 10 };

uint64_t verdict_lost(const struct engine_trial *trial)
{
	const uint64_t missing = trial->sent - trial->received;
	return missing > trial->dropped_here ? missing - trial->dropped_here : 0;
}

void verdict_blame_nic(struct engine_trial *trial, uint64_t drops, double seconds)
{
	if ((double)drops > STRAY_DROPS_PER_SECOND * MAX(seconds, 1))
		trial->dropped_here += MIN(drops, verdict_lost(trial));
}

enum verdict verdict_of(const struct engine_trial *trial, double tolerated)
{
	const struct engine_failure *failure = &trial->failure;
	if (failure->kind == ENGINE_NO_PORT)
		return VERDICT_GENERATOR;
	if (failure->kind)
		return failure->code == 486 || failure->code == 508 ? VERDICT_REFUSED
								    : VERDICT_FAILED;
	if ((double)verdict_lost(trial) * 100 > (double)trial->sent * tolerated)
		return VERDICT_LOSS;
	return engine_was_limit(trial) ? VERDICT_GENERATOR : VERDICT_HELD;
}

static const char *advise(unsigned code)
{
	switch (code) {
	case 300:
		return "It sends clients to another server. Name that one.";
	case 401:
		return "Check --secret-file, or --user and --password-file.";
	case 403:
		return "Allow this machine and the server's own relayed addresses as peers. Or "
		       "leave one kind of call out, with --paired 100 or --paired 0.";
	case 437:
		return "It no longer has the allocation. Check whether it has restarted.";
	case 440:
		return "It relays no addresses of this family. If it has only IPv6, name only its "
		       "IPv6 address.";
	case 486:
		return "Raise its quotas for a user, a tenant and a source network during the "
		       "test.";
	case 508:
		return "It is draining, or out of ports or capacity. Give it more relayed ports, "
		       "or raise its "
		       "limits.";
	default:
		return "Look for the cause in the server's log.";
	}
}

const char *verdict_explain(
	const struct engine_failure *failure, char text[static VERDICT_TEXT_SIZE])
{
	const char *family = failure->ipv6 ? "IPv6" : "IPv4";
	const char *transport = failure->by == MIX_TLS   ? "TLS"
				: failure->by == MIX_TCP ? "TCP"
							 : "UDP";
	text[0] = 0;
	if (failure->kind == ENGINE_REFUSED && failure->code == 0)
		snprintf(text, VERDICT_TEXT_SIZE,
			"The server's answer to %s was malformed. Check that it is a TURN server.",
			failure->request);
	else if (failure->kind == ENGINE_REFUSED)
		snprintf(text, VERDICT_TEXT_SIZE, "The server refused %s with error %u. %s",
			failure->request, failure->code, advise(failure->code));
	else if (failure->kind == ENGINE_SILENT)
		snprintf(text, VERDICT_TEXT_SIZE,
			"The server did not answer %s by %s. Check its address, its %s port and "
			"its limits on requests.",
			failure->request, family, transport);
	else if (failure->kind == ENGINE_BROKEN)
		snprintf(text, VERDICT_TEXT_SIZE,
			"A connection by %s and %s failed: %s. Check the server's %s port%s, and "
			"its "
			"limits on the connections of one address.",
			transport, family, strerror((int)failure->code), transport,
			failure->by == MIX_TLS ? " (--tls-port)" : "");
	else if (failure->kind == ENGINE_NO_PATH)
		snprintf(text, VERDICT_TEXT_SIZE,
			"The server accepted a call, but its packets did not arrive. Open its "
			"relayed ports in the firewall. A server behind a NAT must know its "
			"external address. If this machine is behind one, try --paired 100.");
	else if (failure->kind == ENGINE_NO_PORT)
		snprintf(text, VERDICT_TEXT_SIZE,
			"This machine could not open an %s socket: %s. %s", family,
			strerror((int)failure->code),
			failure->code == EMFILE
				? "Raise ulimit -n: a call takes two sockets."
				: "Name further addresses of this machine with --from.");
	return text;
}
