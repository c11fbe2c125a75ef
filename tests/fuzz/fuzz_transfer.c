// SPDX-License-Identifier: BSD-3-Clause
// What a peer says around texts and files, of any bytes: offers, texts by address, and the frames
// of a transfer to either side. What is shown or used as a name is harmless, and nothing is written
// beyond what was offered.
//
// topic: transfer
#include "endpoint/transfer.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { WHOLE = 5000, FRAMES = 64 };

static size_t written;

static void send_frame(void *context, const uint8_t *data, size_t size)
{
	(void)context, (void)data;
	if (size > ENDPOINT_DATA_MAX)
		abort();
}

static bool read_bytes(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	(void)context;
	if (offset + size > WHOLE)
		abort();
	memset(out, 'x', size);
	return true;
}

static bool write_bytes(void *context, const uint8_t *data, size_t size)
{
	(void)context, (void)data;
	written += size;
	if (written > WHOLE)
		abort();
	return true;
}

static void offer(const uint8_t *data, size_t size)
{
	uint8_t bytes[ENDPOINT_OFFER_SIZE];
	struct endpoint_offer one, again;

	if (!endpoint_offer_parse(data, size, &one))
		return;
	if (one.name[0] == 0 || one.name[0] == '.' || strchr(one.name, '/') != NULL)
		abort();
	if (!endpoint_offer_parse(bytes, endpoint_offer_build(bytes, &one), &again) ||
		strcmp(one.name, again.name) != 0 || one.size != again.size)
		abort();
}

static void text(const uint8_t *data, size_t size)
{
	char text[ENDPOINT_TEXT_MAX + 1], shown[sizeof(text)];
	int length = endpoint_read_text(data, size, text);

	if (length < 0)
		return;
	if (length > ENDPOINT_TEXT_MAX || text[length] != 0)
		abort();
	endpoint_printable(text, false);
	for (const char *c = text; *c != 0; c++)
		if ((unsigned char)*c < 0x20 || *c == 0x7f)
			abort();
	memcpy(shown, text, sizeof(shown));
	endpoint_printable(shown, false);
	if (strcmp(shown, text) != 0)
		abort();
}

// Each frame: its length (2, big endian), the time until it (ms, 1), its bytes.
static void frames(struct endpoint_transfer *transfer, const uint8_t *data, size_t size)
{
	struct endpoint_time now = {.monotonic_ms = 1};
	struct endpoint_transfer_status status;

	for (unsigned i = 0; i < FRAMES && size >= 3; i++) {
		size_t length = (size_t)data[0] << 8 | data[1];
		now.monotonic_ms += data[2];
		data += 3;
		size -= 3;
		length = length < size ? length : size;
		endpoint_transfer_data(transfer, data, length, now);
		endpoint_transfer_tick(transfer, now);
		data += length;
		size -= length;
	}
	endpoint_transfer_status(transfer, &status);
	if (status.arrived > status.size)
		abort();
	endpoint_transfer_free(transfer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct endpoint_transfer_output output = {
		.send = send_frame, .read = read_bytes, .write = write_bytes};
	const struct endpoint_time now = {.monotonic_ms = 1};
	struct endpoint_transfer *transfer;

	offer(data, size);
	text(data, size);
	written = 0;
	if (endpoint_transfer_send(&transfer, &output, WHOLE, now) != 0)
		abort();
	frames(transfer, data, size);
	if (endpoint_transfer_receive(&transfer, &output, WHOLE) != 0)
		abort();
	frames(transfer, data, size);
	return 0;
}
