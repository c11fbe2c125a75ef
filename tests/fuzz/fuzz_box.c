// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a box, and as what is sealed into one, for a relay; and as a text or receipt that a
// box has brought. Held: what nobody has sealed causes nothing; one box causes one datagram at
// most, which is a box of the same size, or no longer than what was sent.
//
// The first byte says which.
//
// topic: onion
// inputs: 300
#include "endpoint/mesh/hidden_text.h"
#include "tests/fuzz/demand.h"
#include "tests/unit/fixtures/onion_boxes.h"
#include "tests/unit/fixtures/hpke_seal.h"

static const struct hpke_text info = {"Blindrelay box 1", 16};

// As a client that knows the relay's key, and does not keep to the form.
static void seal(const uint8_t *data, size_t size, uint8_t out[static BOX_SIZE])
{
	uint8_t text[BOX_TEXT_SIZE] = {0}, sealed[BOX_TEXT_SIZE + HPKE_OVERHEAD];
	const uint32_t made = __builtin_bswap32((uint32_t)(world_wall_ms(NULL) / 60000));
	struct box_relay relay;
	box_relay_of(0, 0, &relay);
	memcpy(text, data, size < sizeof(text) ? size : sizeof(text));
	if (size > 0 && data[size - 1] & 1)
		memcpy(text + 16, &made, sizeof(made));
	if (size > 0 && data[size - 1] & 2) {
		memcpy(text + BOX_TEXT_SIZE - BOX_FILLING, "Blindrelay loop", 16);
		text[BOX_PAYLOAD - 2] = BOX_PAYLOAD_MAX >> 8;
		text[BOX_PAYLOAD - 1] = BOX_PAYLOAD_MAX & 255;
	}
	const uint8_t header[BOX_KEY] = {CELL_FIRST, BOX_CLASS, 4, relay.day};
	memcpy(out, header, sizeof(header));
	DEMAND(hpke_seal(relay.key, info, (struct hpke_text){out + 2, 2},
		       (struct hpke_text){text, sizeof(text)}, out + BOX_KEY, sealed) == 0);
	memcpy(out + BOX_TAG, sealed + BOX_TEXT_SIZE, HPKE_OVERHEAD);
	memcpy(out + BOX_TEXT, sealed, BOX_TEXT_SIZE);
}

static void hand_in(const uint8_t *data, size_t size, bool sealed)
{
	const struct api_native_punt punt = {.source = client_at, .length = (uint16_t)size};
	make_world(NULL);
	struct relay *relay = &world.relays[0];
	uint8_t box[BOX_SIZE];
	if (sealed) {
		seal(data, size, box);
		box_send(0, box);
	} else if (size > 0 && size <= NATIVE_MESSAGE_MAX) {
		onion_core_punt(relay->core, &punt, data, world.now_ms, 0);
	}
	while (onion_core_wait(relay->core, world.now_ms) != UINT64_MAX)
		onion_core_tick(relay->core, ++world.now_ms);
	unsigned sent = 0;
	for (unsigned i = 0; i < world.waiting_count; i++) {
		sent += world.waiting[i].id == 0;
		DEMAND(world.waiting[i].id != 0 || world.waiting[i].size == BOX_SIZE);
	}
	DEMAND(sent + relay->delivered <= (sealed ? 1 : 0));
	DEMAND(relay->letter_size <= NATIVE_DELIVERED_HEADER + BOX_PAYLOAD_MAX);
	world.waiting_count = 0;
	end_world(NULL);
}

static void read_text(const uint8_t *data, size_t size)
{
	uint8_t again[HIDDEN_TEXT_HEADER + HIDDEN_TEXT_MAX] = {0};
	struct hidden_text text;
	if (!hidden_text_parse(data, size, &text))
		return;
	const size_t unpadded = hidden_text_build(again, &text);
	DEMAND(unpadded <= size && sodium_is_zero(data + unpadded, size - unpadded));
	DEMAND(!text.wants_receipt || memcmp(again, data, size) == 0);
	DEMAND(!hidden_receipt_is(data, size, text.id));
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	return sodium_init() < 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0)
		return 0;
	if (data[0] % 4 == 3)
		read_text(data + 1, size - 1);
	else
		hand_in(data + 1, size - 1, data[0] % 4 != 0);
	return 0;
}
