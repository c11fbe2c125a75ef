// SPDX-License-Identifier: BSD-3-Clause
// Any records from a client that has the keys, cut into reads at any place. Held: the front opens
// exactly the application data before the first record that ends the session, and leaves no other
// plaintext. The client can open what the front seals afterwards.
//
// Input: a byte for the cipher and the size of reads, then records. Each is a length and an inner
// plaintext. With the length's top bit, the bytes go on the wire as they are.
//
// topic: front
#include "tests/fuzz/demand.h"
#include "tests/unit/fixtures/record_client.h"

#include <errno.h>

enum { INPUT_MAX = 1024, WIRE_MAX = INPUT_MAX * RECORDS_OVERHEAD, RAW = 0x80 };

// What RFC 8446 makes of the records so far.
struct model {
	uint8_t data[INPUT_MAX], message[INPUT_MAX];
	size_t data_length, message_length;
	bool ended, must_fail;
};

// Returns true if the client's key changes.
static bool follow(struct model *model, const uint8_t *inner, size_t length)
{
	while (length > 0 && inner[length - 1] == 0)
		length--;
	const uint8_t type = length > 0 ? inner[--length] : 0;
	if (type == RECORD_HANDSHAKE && length > 0) {
		memcpy(model->message + model->message_length, inner, length);
		const size_t have = model->message_length += length;
		model->ended = memcmp(model->message, "\x18\0\0\1", have < 4 ? have : 4) != 0 ||
			       have > 5 || (have == 5 && model->message[4] > 1);
	} else if (type == RECORD_DATA && model->message_length == 0) {
		memcpy(model->data + model->data_length, inner, length);
		model->data_length += length;
	} else {
		model->ended = model->message_length > 0 || type != RECORD_ALERT || length != 2 ||
			       inner[1] != GNUTLS_A_USER_CANCELED;
	}
	model->must_fail = model->ended;
	if (model->ended || model->message_length < 5)
		return false;
	model->message_length = 0;
	return true;
}

static size_t write_wire(struct records *client, struct model *model, const uint8_t *data,
	size_t size, uint8_t *wire)
{
	size_t written = 0;
	for (size_t at = 1; at < size;) {
		const uint8_t head = data[at++];
		const size_t length = head % RAW < size - at ? head % RAW : size - at;
		if (head & RAW) {
			memcpy(wire + written, data + at, length);
			written += length;
			model->ended |= length > 0;
		} else {
			written += record_seal_raw(client, data + at, length, wire + written);
			if (!model->ended && follow(model, data + at, length))
				record_next_key(client);
		}
		at += length;
	}
	return written;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t wire[WIRE_MAX], out[WIRE_MAX];
	struct records server, client;
	struct records_progress progress;
	struct model model = {0};
	if (size == 0 || size > INPUT_MAX)
		return 0;
	DEMAND(record_pair(&server, &client, data[0] & 1));
	const size_t length = write_wire(&client, &model, data, size, wire),
		     step = data[0] / 2 + 1u;
	size_t came = 0, used = 0, opened = 0;
	int result = 0;
	memset(out, 0, length);
	while (result == 0 && came < length) {
		came = came + step < length ? came + step : length;
		records_set_second(&server, (uint16_t)came);
		result = records_open(&server, wire + used, came - used, out + opened, &progress);
		used += progress.used;
		opened += progress.opened;
		DEMAND(used <= came);
	}
	DEMAND(opened == model.data_length && memcmp(out, model.data, opened) == 0);
	DEMAND(model.ended || (result == 0 && used == length));
	DEMAND(!model.must_fail || result < 0);
	DEMAND((result == -EPROTO) == (server.alert != 0));
	for (size_t i = opened; i < length; i++)
		DEMAND(out[i] == 0);

	const ssize_t sealed = records_seal(&server, data, size, wire);
	DEMAND(sealed > 0 && (size_t)sealed <= size + RECORDS_ADDED_MAX);
	DEMAND(records_open(&client, wire, (size_t)sealed, out, &progress) == 0);
	DEMAND(progress.opened == size && memcmp(out, data, size) == 0);
	records_end(&server);
	records_end(&client);
	return 0;
}
