// SPDX-License-Identifier: BSD-3-Clause
// Ends of calls, and steps of the search for a path, in words for users.
#include "endpoint/phone/phone_texts.h"

enum reason_code phone_end_reason(enum phone_end why)
{
	static const enum reason_code codes[] = {
		[PHONE_END_BY_PEER] = REASON_PEER_HUNG_UP,
		[PHONE_END_BY_SELF] = REASON_HUNG_UP,
		[PHONE_END_DECLINED] = REASON_DECLINED,
		[PHONE_END_REFUSED] = REASON_CALL_REFUSED,
		[PHONE_END_NO_ANSWER] = REASON_NO_ANSWER,
		[PHONE_END_UNREACHABLE] = REASON_CALLEE_ABSENT,
		[PHONE_END_NOT_PEER] = REASON_CALL_WRONG_IDENTITY,
		[PHONE_END_LOST] = REASON_CALL_LOST,
		[PHONE_END_CANCELLED] = REASON_CALL_CANCELLED,
		[PHONE_END_TAKEN] = REASON_CALL_TAKEN,
		[PHONE_END_RELAY] = REASON_CALL_NOT_REGISTERED,
		[PHONE_END_BROKEN] = REASON_CALL_PROTOCOL_ERROR,
		[PHONE_END_BUSY] = REASON_CALLEE_BUSY,
	};

	return why >= PHONE_END_BY_PEER && why <= PHONE_END_BUSY ? codes[why] : REASON_CALL_ENDED;
}

const char *phone_end_text(enum phone_end why)
{
	return reason_sentence(phone_end_reason(why));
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
