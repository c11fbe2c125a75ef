// SPDX-License-Identifier: BSD-3-Clause
// Ends of calls, and steps of the search for a path, in words for users.
#include "endpoint/phone/phone.h"

const char *phone_end_text(enum phone_end why)
{
	static const char *const texts[] = {
		[PHONE_END_BY_PEER] = "the other side has hung up",
		[PHONE_END_BY_SELF] = "hung up",
		[PHONE_END_DECLINED] = "the contact has declined",
		[PHONE_END_REFUSED] = "the contact does not take calls from this identity",
		[PHONE_END_NO_ANSWER] = "the contact does not answer",
		[PHONE_END_UNREACHABLE] = ("the contact is not registered at its relay now: it may "
					   "not be running relaycall answer"),
		[PHONE_END_NOT_PEER] =
			"an identity other than the contact's has answered; it heard no audio",
		[PHONE_END_LOST] = "the contact is unreachable on all paths",
		[PHONE_END_CANCELLED] = "the caller has given up",
		[PHONE_END_TAKEN] = "the call was answered on another device",
		[PHONE_END_RELAY] = "the relay does not accept this client",
		[PHONE_END_BROKEN] = "the other side violates the protocol",
		[PHONE_END_BUSY] = "the contact is busy with another call",
	};

	return why >= PHONE_END_BY_PEER && why <= PHONE_END_BUSY ? texts[why] : "ended";
}

const char *phone_step_text(enum phone_step step)
{
	static const char *const texts[PHONE_STEPS] = {
		[PHONE_STEP_HOST] = "addresses of the hosts",
		[PHONE_STEP_IPV6] = "IPv6",
		[PHONE_STEP_MAPPED] = "port mapped by a router",
		[PHONE_STEP_REFLEXIVE] = "addresses that relays see",
		[PHONE_STEP_WALK] = "next ports of the NATs",
		[PHONE_STEP_RELAY] = "relay",
		[PHONE_STEP_FRESH_PORT] = "fresh ports",
		[PHONE_STEP_BIRTHDAY] = "random ports of one NAT",
		[PHONE_STEP_BLOCKS] = "random ports of both NATs",
	};

	return (unsigned)step < PHONE_STEPS ? texts[step] : "unknown step";
}

const char *phone_step_why_text(enum phone_step_why why)
{
	static const char *const texts[] = {
		[PHONE_WHY_NO_ADDRESS] = "one end has no such address",
		[PHONE_WHY_NO_ANSWER] = "no answer",
		[PHONE_WHY_OTHER_WAY] = "another path was found",
		[PHONE_WHY_IN_TIME] = "it carries the call",
		[PHONE_WHY_NO_MEETING] = "no probe got through",
		[PHONE_WHY_NO_PROOF] = "the other end has not proven its address",
		[PHONE_WHY_UNWANTED] =
			"one end has switched the search off or is on a metered network",
		[PHONE_WHY_HOPELESS] =
			"both NATs choose random ports; a search would take too many probes",
		[PHONE_WHY_SPENT] =
			"this call has sent the most probes allowed for finding a direct path",
		[PHONE_WHY_STOPPED] = "the network has changed, or one end gave up",
	};

	return why >= PHONE_WHY_NO_ADDRESS && why <= PHONE_WHY_STOPPED ? texts[why] : "";
}
