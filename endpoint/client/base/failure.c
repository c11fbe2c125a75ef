// SPDX-License-Identifier: BSD-3-Clause
// The functions of client.h for reason codes and their sentences.
#include "endpoint/client/base/private.h"

#include <string.h>

int client_set_error(struct br *br, int code, struct reason why)
{
	br->reason = why.code;
	operation_describe(&br->base, &why, br->error);
	return code;
}

const char *br_error(const struct br *br)
{
	return br != NULL ? br->error : reason_sentence(REASON_NO_CLIENT);
}

const char *br_reason(const struct br *br)
{
	return reason_name(br != NULL ? br->reason : REASON_NO_CLIENT);
}

int br_reasons(struct br *br, br_event_fn *each, void *context)
{
	if (each == NULL)
		return client_refuse_null(br, "the callback");
	for (enum reason_code code = 0; code < REASON_COUNT; code++)
		if (!client_item(each, context,
			    json_pack("{s:s,s:s}", "reason", reason_name(code), "sentence",
				    reason_sentence(code))))
			break;
	return BR_OK;
}

int br_reword(struct br *br, const char *reason, const char *sentence)
{
	enum reason_code code = 0;

	if (reason == NULL)
		return client_refuse_null(br, "the reason code");
	while (code < REASON_COUNT && strcmp(reason, reason_name(code)) != 0)
		code++;
	if (code == REASON_COUNT)
		return operation_fail(&br->base, BR_INVALID, REASON(UNKNOWN_REASON, reason));
	const char *kept = sentence != NULL ? client_keep_string(br, sentence) : NULL;
	if (sentence != NULL && kept == NULL)
		return operation_fail(&br->base, BR_ERROR, REASON(NO_MEMORY));
	br->reworded[code] = kept;
	return BR_OK;
}
