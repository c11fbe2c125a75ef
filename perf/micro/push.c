// SPDX-License-Identifier: BSD-3-Clause
// Wakes many devices through the real store, limits and push thread, and prints the pushes for each
// second of CPU. `bare` posts a fixed body by libcurl alone, and `floor` adds a key agreement.
// `web-again` measures the second push to each device. perf/scenarios/push runs it.
//
//     push web|web-again|apns|bare|floor URL CA-FILE APNS-KEY STORE
// wrap: control_link_push_settings
// wrap: control_link_backlog
// wrap: control_link_pacer
#include "edge/pacer.h"
#include "services/control_link.h"
#include "services/push/p256.h"
#include "services/wake/private.h"
#include "lib/file/file.h"
#include "lib/host/curl_loop.h"

#include <err.h>
#include <sys/mman.h>
#include <time.h>

enum { DEVICES = 10000, AT_ONCE = 100 };

static struct control_push settings = {.config = {.enabled = 1,
					       .apns = {{.team = "TEAM123456",
						       .key_id = "KEY1234567",
						       .topics = " org.example.chat"}},
					       .apns_count = 1}};
static struct curl_loop *transfers;
static unsigned running;

const struct control_push *__wrap_control_link_push_settings(const struct control_link *control)
{
	(void)control;
	return &settings;
}

int __wrap_control_link_backlog(const struct control_link *control)
{
	static int fd = -1;
	(void)control;
	if (fd < 0)
		fd = memfd_create("pushes", MFD_CLOEXEC);
	return fd;
}

struct pacer *__wrap_control_link_pacer(struct control_link *control)
{
	static struct pacer unlimited;
	(void)control;
	return &unlimited;
}

static void on_stored(void *context, int result)
{
	(void)context;
	if (result != 0)
		errx(1, "cannot store a token: %s", strerror(-result));
	running--;
}

static void enrol(struct server *server, uint8_t platform)
{
	uint32_t id[SERVICES_OWNED_SIZE / 4] = {0};
	struct services_wake_put put = {.secret = (uint8_t *)id,
		.owned = (uint8_t *)id,
		.count = 1,
		.month = services_month(server_epoch(server)),
		.token = {.platform = platform, .app = "org.example.chat", .vapid = {1}}};
	const bool is_web = platform == SERVICES_WEB_PUSH;
	(void)p256_multiply(put.token.p256dh, put.token.vapid, NULL);
	for (; id[0] < DEVICES; id[0]++, running++) {
		memcpy(put.token.vapid + 1, id, sizeof(id[0])); // each device has its own
		snprintf(put.token.device, sizeof(put.token.device), "%s%s%064x",
			is_web ? settings.config.apns_url : "", is_web ? "/" : "", id[0]);
		if (directory_put(server, &put, on_stored, NULL) != 0)
			errx(1, "the store refuses a token");
	}
	while (running > 0)
		uv_run(server->loop, UV_RUN_ONCE);
}

static clock_t write_to_all(struct server *server)
{
	const clock_t begun = clock();
	uint32_t address[EPOCH_ADDRESS_SIZE / 4] = {0};
	while (address[0] < DEVICES) {
		for (unsigned i = 0; i < AT_ONCE; i++, address[0]++)
			wake_letter(
				server, &(struct services_letter){.address = (uint8_t *)address});
		while (server->wake->counters[WAKE_waiting] > 0)
			uv_run(server->loop, UV_RUN_ONCE);
	}
	return clock() - begun;
}

// Returns the time of the last round.
static clock_t wake_all(const char *folder, uint8_t platform, uint64_t rounds)
{
	static struct server server = {.settings.epoch_seconds = 86400};
	const struct store_config config = {.folder = folder, .epochs = 1, .count = 1, .kib = 16};
	char error[STORE_ERROR_SIZE] = "no memory";
	clock_t used = 0;
	struct control_push_report report;
	server.loop = uv_default_loop();
	if (store_open(&config, server.loop, server_epoch(&server), &server.store, error) != 0 ||
		wake_open(&server) != 0 || !server.wake)
		errx(1, "%s", error);
	enrol(&server, platform);
	for (unsigned i = 0; i < rounds; i++) {
		used = write_to_all(&server);
		rations_close(&server.wake->rations); // or the next round would wait for 30 s
		rations_open(&server.wake->rations);
	}
	push_report(server.wake->push, &report);
	if (report.results[platform - 1][PUSH_accepted] != rounds * DEVICES)
		errx(1, "not all pushes were accepted");
	return used;
}

static void on_posted(void *context, CURL *curl, CURLcode result)
{
	(void)context;
	if (result != CURLE_OK)
		errx(1, "%s", curl_easy_strerror(result));
	curl_loop_remove(transfers, curl);
	curl_easy_cleanup(curl);
	running--;
}

static size_t discard(char *data, size_t one, size_t size, void *context)
{
	(void)data, (void)one, (void)context;
	return size;
}

// Computes what RFC 8291 demands for each push: a new key pair, and ECDH.
static void agree(void)
{
	uint8_t secret[P256_SECRET_SIZE], point[P256_POINT_SIZE], shared[P256_POINT_SIZE];
	randombytes_buf(secret, sizeof(secret));
	if (!p256_multiply(point, secret, NULL) || !p256_multiply(shared, secret, point))
		errx(1, "P-256 fails");
}

static clock_t post_all(bool agrees)
{
	const clock_t begun = clock();
	transfers = curl_loop_begin(
		uv_default_loop(), &(struct curl_loop_calls){.done = on_posted}, NULL);
	for (unsigned i = 1; i <= DEVICES; i++) {
		if (agrees)
			agree();
		CURL *curl = curl_easy_init();
		curl_easy_setopt(curl, CURLOPT_URL, settings.config.apns_url);
		curl_easy_setopt(curl, CURLOPT_CAINFO, settings.config.ca);
		curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
		curl_easy_setopt(curl, CURLOPT_PROXY, "");
		curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
		curl_easy_setopt(curl, CURLOPT_PIPEWAIT, 1L);
		curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, 4096L);
		curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, 16384L);
		curl_easy_setopt(curl, CURLOPT_POSTFIELDS, "{}");
		curl_easy_setopt(curl, CURLOPT_TIMEOUT, 10L);
		curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, discard);
		curl_loop_add(transfers, curl);
		running++;
		while (i % AT_ONCE == 0 && running > 0)
			uv_run(uv_default_loop(), UV_RUN_ONCE);
	}
	return clock() - begun;
}

int main(int argc, char **argv)
{
	size_t size;
	if (argc != 6 || sodium_init() < 0 ||
		file_read(argv[4], settings.keys[0].text, sizeof(settings.keys[0].text) - 1,
			&size) != 0)
		errx(2, "usage: push web|web-again|apns|bare|floor URL CA-FILE APNS-KEY STORE");
	snprintf(settings.config.apns_url, sizeof(settings.config.apns_url), "%s", argv[2]);
	snprintf(settings.config.ca, sizeof(settings.config.ca), "%s", argv[3]);
	const bool is_floor = strcmp(argv[1], "floor") == 0;
	const uint8_t platform = strcmp(argv[1], "apns") == 0 ? SERVICES_APNS : SERVICES_WEB_PUSH;
	const clock_t used =
		is_floor || strcmp(argv[1], "bare") == 0
			? post_all(is_floor)
			: wake_all(argv[5], platform, strcmp(argv[1], "web-again") == 0 ? 2 : 1);
	printf("%.0f\n", (double)DEVICES * CLOCKS_PER_SEC / (double)used);
	return 0;
}
