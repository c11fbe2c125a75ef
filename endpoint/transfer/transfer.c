// SPDX-License-Identifier: BSD-3-Clause
// The public face of transfers (endpoint/transfer.h) over the two state machines of private.h.
#include "endpoint/transfer/private.h"

#include "endpoint/transfer/shape.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct endpoint_transfer {
	bool sends;
	union {
		struct transfer_sender sender;
		struct transfer_receiver receiver;
	};
};

static struct endpoint_transfer *make(bool sends)
{
	struct endpoint_transfer *transfer = calloc(1, sizeof(*transfer));
	if (transfer != NULL)
		transfer->sends = sends;
	return transfer;
}

int transfer_send(struct endpoint_transfer **out, const struct endpoint_transfer_output *output,
	uint64_t size, struct transfer_shape shape, struct endpoint_time now)
{
	// What is one chunk in any case is understood by each receiver.
	const bool narrow = shape.narrow && size > TRANSFER_NARROW - shape.margin;
	const unsigned each = (narrow ? TRANSFER_NARROW : TRANSFER_CHUNK) - shape.margin;

	*out = NULL;
	if (size > (uint64_t)UINT32_MAX * each)
		return -EFBIG;
	struct endpoint_transfer *transfer = make(true);
	if (transfer == NULL)
		return -ENOMEM;
	transfer_sender_begin(
		&transfer->sender, output, size, each, shape.yields, now.monotonic_ms);
	*out = transfer;
	return 0;
}

int endpoint_transfer_send(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size, struct endpoint_time now)
{
	return transfer_send(out, output, size, (struct transfer_shape){0}, now);
}

int endpoint_transfer_send_narrow(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size, struct endpoint_time now)
{
	return transfer_send(out, output, size, (struct transfer_shape){.narrow = true}, now);
}

void transfer_yield(struct endpoint_transfer *transfer, bool yields, struct endpoint_time now)
{
	transfer_sender_yield(&transfer->sender, yields, now.monotonic_ms);
}

int endpoint_transfer_receive(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size)
{
	return transfer_receive(out, output, size, 0);
}

int transfer_receive(struct endpoint_transfer **out, const struct endpoint_transfer_output *output,
	uint64_t size, unsigned margin)
{
	*out = NULL;
	if (size > (uint64_t)UINT32_MAX * (TRANSFER_CHUNK - margin))
		return -EFBIG;
	struct endpoint_transfer *transfer = make(false);
	if (transfer == NULL)
		return -ENOMEM;
	int result = transfer_receiver_begin(&transfer->receiver, output, size, margin);
	if (result == 0)
		*out = transfer;
	else
		free(transfer);
	return result;
}

int endpoint_transfer_refuse(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, enum endpoint_transfer_state why)
{
	*out = NULL;
	if (why != ENDPOINT_TRANSFER_UNKEPT && why != ENDPOINT_TRANSFER_NO_FILES &&
		why != ENDPOINT_TRANSFER_TOO_LARGE && why != ENDPOINT_TRANSFER_NO_ROOM)
		return -EINVAL;
	*out = make(false);
	if (*out == NULL)
		return -ENOMEM;
	transfer_receiver_refuse(&(*out)->receiver, output, why);
	return 0;
}

void endpoint_transfer_free(struct endpoint_transfer *transfer)
{
	if (transfer == NULL)
		return;
	if (transfer->sends)
		transfer_sender_end(&transfer->sender);
	else
		transfer_receiver_end(&transfer->receiver);
	free(transfer);
}

void endpoint_transfer_data(struct endpoint_transfer *transfer, const uint8_t *data, size_t size,
	struct endpoint_time now)
{
	if (transfer->sends)
		transfer_sender_receive(&transfer->sender, data, size, now.monotonic_ms);
	else
		transfer_receiver_receive(&transfer->receiver, data, size, now.monotonic_ms);
}

void endpoint_transfer_path_changed(struct endpoint_transfer *transfer, struct endpoint_time now)
{
	if (transfer->sends) // the receiver's words are asked for again
		transfer_sender_path_changed(&transfer->sender, now.monotonic_ms);
}

uint64_t endpoint_transfer_tick(struct endpoint_transfer *transfer, struct endpoint_time now)
{
	return transfer->sends ? transfer_sender_tick(&transfer->sender, now.monotonic_ms)
			       : transfer_receiver_tick(&transfer->receiver, now.monotonic_ms);
}

void endpoint_transfer_status(
	const struct endpoint_transfer *transfer, struct endpoint_transfer_status *out)
{
	const struct transfer_receiver *receiver = &transfer->receiver;
	const struct transfer_sender *sender = &transfer->sender;
	const struct blake3 *hash = transfer->sends ? &sender->hash : &receiver->hash;

	memset(out, 0, sizeof(*out));
	out->state = transfer->sends ? sender->state : receiver->state;
	out->size = transfer->sends ? sender->size : receiver->size;
	out->arrived = transfer->sends ? transfer_sender_arrived(sender) : receiver->written;
	out->repeated = transfer->sends ? sender->repetitions : 0;
	// Of a transfer that was refused nothing was begun.
	if (out->arrived == out->size && (transfer->sends || receiver->chunk != NULL))
		blake3_finish(hash, out->hash, sizeof(out->hash));
}

const char *endpoint_transfer_text(enum endpoint_transfer_state state)
{
	static const char *const texts[] = {
		[ENDPOINT_TRANSFER_RUNNING] = "it is on its way",
		[ENDPOINT_TRANSFER_DONE] = "it has arrived whole",
		[ENDPOINT_TRANSFER_DAMAGED] = ("the received data differs from the original: check "
					       "whether the file changed during the transfer"),
		[ENDPOINT_TRANSFER_UNKEPT] = "the contact received the data but could not store it",
		[ENDPOINT_TRANSFER_SILENT] = "the contact has stopped answering",
		[ENDPOINT_TRANSFER_UNREAD] =
			"the file could not be read to its end: did it shrink during the transfer?",
		[ENDPOINT_TRANSFER_NO_FILES] = "the contact does not accept files",
		[ENDPOINT_TRANSFER_TOO_LARGE] = "the file exceeds the contact's size limit",
		[ENDPOINT_TRANSFER_NO_ROOM] =
			"the contact has no free space for a file of this size",
	};

	return (unsigned)state < sizeof(texts) / sizeof(texts[0]) ? texts[state] : "unknown state";
}
