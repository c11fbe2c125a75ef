// SPDX-License-Identifier: BSD-3-Clause
// PCP on sockets: one for questions, and one that hears what routers announce to all hosts of a LAN
// when they have started anew. That one is shared with other clients on this host, and done without
// where it cannot be had.
#include "endpoint/portmap/private.h"

#include "lib/net/cursor.h"

#include <sodium.h>

#include <pthread.h>

enum { NATPMP_ANNOUNCEMENT = 0x80 };

static void send_datagram(void *context, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	core_io_send(((struct asking *)context)->io, ASKING_PCP, destination, data, size, 0);
}

static void on_event(void *context, const struct pcp_event *event)
{
	struct asking *asking = context;

	switch (event->type) {
	case PCP_MAPPED:
		asking_found(asking, PORTMAP_PCP, PORTMAP_GRANTED, NULL, &event->external);
		break;
	case PCP_REFUSED:
		asking_found(asking, PORTMAP_PCP,
			event->result == PCP_UNSUPP_VERSION ? PORTMAP_SILENT : PORTMAP_DENIED,
			pcp_result_text(event->result), NULL);
		break;
	case PCP_LOST:
	case PCP_SILENT:
		asking_found(asking, PORTMAP_PCP, PORTMAP_SILENT, "no answer", NULL);
		break;
	case PCP_RELEASED:
		asking_gave_back(asking, PORTMAP_PCP);
		break;
	}
}

void pcp_way_receive(struct asking *asking, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	pcp_receive(&asking->pcp.core, source, data, size, asking_now(asking));
}

// RFC 6886 3.2.1: version 0, opcode, 16 bits of result, epoch, address. RFC 6887 14.1: an answer
// that nobody has asked for. Both protocols have one clock.
static bool announced_epoch(const void *data, size_t size, uint32_t *epoch_s)
{
	struct cursor c = cursor_make(data, size);
	struct pcp_answer answer;
	uint8_t version, opcode;
	uint16_t result;

	if (pcp_answer_read(data, size, &answer) == 0 && answer.has_epoch) {
		*epoch_s = answer.epoch_s;
		return true;
	}
	return cursor_u8(&c, &version) && version == 0 && cursor_u8(&c, &opcode) &&
	       opcode == NATPMP_ANNOUNCEMENT && cursor_u16(&c, &result) && result == 0 &&
	       cursor_u32(&c, epoch_s);
}

void pcp_way_announced(struct asking *asking, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	uint32_t epoch_s;

	if (memcmp(source->address, asking->router.address, 4) == 0 &&
		announced_epoch(data, size, &epoch_s))
		natpmp_way_announced(asking, epoch_s);
	pcp_way_receive(asking, source, data, size);
}

// Of this process, for all its mappings: a router that sees another nonce for a port that it has
// mapped takes us for somebody else (RFC 6887 11.3.1), also when we begin anew after a change of
// network.
static uint8_t process_nonce[PCP_NONCE_SIZE];

static void make_nonce(void)
{
	randombytes_buf(process_nonce, sizeof(process_nonce));
}

void pcp_way_begin(struct asking *asking)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, make_nonce);
	const struct pcp_config config = {
		.router = asking->router,
		.own = asking->own,
		.lifetime_s = asking->lifetime_s,
		.nonce = process_nonce,
	};
	const struct pcp_output output = {
		.context = asking,
		.send = send_datagram,
		.event = on_event,
	};

	if (asking_open(asking, ASKING_PCP, 0) != 0)
		return; // pcp_deadline of what never began: never
	(void)asking_open(asking, ASKING_ANNOUNCEMENTS, PCP_CLIENT_PORT);
	pcp_begin(&asking->pcp.core, &config, &output, asking_now(asking));
}

void pcp_way_tick(struct asking *asking)
{
	pcp_tick(&asking->pcp.core, asking_now(asking));
}

bool pcp_way_give_back(struct asking *asking)
{
	return pcp_release(&asking->pcp.core, asking_now(asking));
}
