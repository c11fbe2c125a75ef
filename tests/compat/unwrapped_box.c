// SPDX-License-Identifier: BSD-3-Clause
// unwrapped_box CARD: sends the payload of a box of release 0.2, a text without a thread. The last
// relay of a box delivers it as data by address, so the receiver gets the same packet.
#include <endpoint/driver.h>
#include <endpoint/resolve.h>

#include <uv.h>

static struct endpoint_driver *driver;
static struct endpoint_contact card;
static int code = 1;

static void on_event(void *, const struct endpoint_event *event)
{
	// Version, kind and id. Zeros for the sender's relay ask for no receipt.
	static const struct {
		char header[59], text[7];
	} box = {"\1h12345678", "secret"};

	if (event->type == ENDPOINT_CONNECTED)
		code = endpoint_send_to_peer(endpoint_driver_core(driver), &card.peer, &box,
			       sizeof(box) - 1, endpoint_driver_now()) != 0;
	if (event->type == ENDPOINT_CONNECTED || event->type == ENDPOINT_UNREACHABLE)
		uv_stop(uv_default_loop());
}

int main(int argc, char **argv)
{
	struct endpoint_config config = {.namespace_id = {1}, .delivery_seed = {2}};

	if (argc != 2 || endpoint_contact_parse(argv[1], &card) != 0)
		return 2;
	config.relay_count = endpoint_resolve(&card.relays[0], config.relays, nullptr);
	if (endpoint_driver_create(&driver, uv_default_loop(), &config, on_event, nullptr) != 0)
		return 1;
	endpoint_connect(endpoint_driver_core(driver), endpoint_driver_now());
	uv_run(uv_default_loop(), UV_RUN_DEFAULT);
	return code;
}
