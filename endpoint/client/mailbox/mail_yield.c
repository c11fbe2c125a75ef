// SPDX-License-Identifier: BSD-3-Clause
// See mail_yield.h.
#include "endpoint/client/mailbox/mail_yield.h"

#include "endpoint/mail/tcp_pace.h"
#include "endpoint/client/base/presence.h"

#include <uv.h>

#include <stdio.h>
#include <string.h>

static const char range_name[] = "Range: ";

static void look(void *context)
{
	struct mail_yield *y = context;

	if (host_now_ms() >= y->look_ms) {
		const bool talked = y->talks;
		y->talks = presence_seen(y->identity, PRESENCE_TALKS);
		y->look_ms = host_now_ms() + PRESENCE_LOOK_MS;
		if (y->talks && !talked)
			slices_begin(&y->slices);
	}
	const bool paces = y->talks && !y->fetches;
	https_yield(y->https, paces);
	timer_start(&y->timer, look, paces ? TCP_PACE_MS : PRESENCE_LOOK_MS);
	if (y->talks && y->unsliced)
		https_abort_request(y->https);
}

void mail_yield_begin(struct mail_yield *y, const struct operation *op)
{
	y->identity = op->settings.identity;
	timer_init(&y->timer, op->host, y);
}

void mail_yield_dialog(struct mail_yield *y, struct https *https)
{
	y->https = https;
	y->talks = y->fetches = y->unsliced = false;
	y->look_ms = y->asked = 0;
	if (https != NULL)
		look(y);
	else
		timer_stop(&y->timer);
}

static void ask_slice(struct mail_yield *y)
{
	const uint32_t left = SERVICES_BLOCK_SIZE - y->have, begin = y->begin + y->have;
	char range[SERVICES_RANGE_SIZE], header[sizeof(range_name) + SERVICES_RANGE_SIZE];

	y->asked = y->talks && y->slices.size < left ? y->slices.size : left;
	y->asked_ns = uv_hrtime();
	services_range_build(range, &(struct services_range){begin, begin + y->asked});
	snprintf(header, sizeof(header), "%s%s", range_name, range);
	https_send(y->https,
		&(struct https_request){.method = "GET", .path = y->path, .header = header});
}

void mail_yield_send(struct mail_yield *y, const struct mail_request *request)
{
	const size_t name_size = sizeof(range_name) - 1;
	struct services_range range;
	const bool for_file =
		strncmp(request->header, range_name, name_size) == 0 &&
		services_range_parse(request->header + name_size, SERVICES_CHUNK_MAX, &range) == 0;

	y->fetches = y->fetches || for_file;
	y->unsliced = for_file && !y->talks;
	y->asked = 0;
	if (for_file && y->talks) {
		memcpy(y->path, request->path, sizeof(y->path));
		y->begin = range.begin;
		y->have = 0;
		ask_slice(y);
		return;
	}
	https_send(y->https, &(struct https_request){.method = request->method,
				     .path = request->path,
				     .body = request->body,
				     .size = request->size,
				     .header = request->header[0] != 0 ? request->header : NULL});
}

bool mail_yield_answer(struct mail_yield *y, struct https_answer *answer)
{
	const uint32_t asked = y->asked;

	y->unsliced = false;
	y->asked = 0;
	if (asked == 0 || answer->status / 100 != 2)
		return true;
	if (answer->size != asked) { // the block is asked for again
		*answer = (struct https_answer){.broken = true};
		return true;
	}
	slices_took(&y->slices, asked, (uv_hrtime() - y->asked_ns) / 1000);
	memcpy(y->block + y->have, answer->body, asked);
	y->have += asked;
	if (y->have < SERVICES_BLOCK_SIZE) {
		ask_slice(y);
		return false;
	}
	answer->body = y->block;
	answer->size = SERVICES_BLOCK_SIZE;
	return true;
}
