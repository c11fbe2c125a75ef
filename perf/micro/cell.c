// SPDX-License-Identifier: BSD-3-Clause
// Scenario cell: cycles of the stage cell_open for a cell, with many circuits in random order:
//   away      from a client, to be opened for the next relay
//   back      from the next relay, to be enciphered for the client
// and, on the same memory, of parts one after the other:
//   lines     memory gives what is read of a circuit, but for its key
//   window    the replay window is asked, and marked
//   open      IPsec-MB's AES-256-GCM opens the same bytes with the circuits' keys, sent for ahead
//   seal      it enciphers them for the client
//   one_key   as open, all with one key, which stays in the core's cache
// One relay plays all: its trunk leads to itself. What leaves is thrown away.
#include "dataplane/stage/cell.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/handles_far.h"
#include "perf/generator/flow_frames.h"
#include "perf/world/doors.h"
#include "perf/world/native_world.h"

#include <rte_cycles.h>
#include <rte_eal.h>
#include <sodium.h>

#include <string.h>

enum { POOL = 8191, WAITING = 32, KEYS_AHEAD = 7, CELL_AT = FLOW_STAMP_PLAIN };
enum part { AWAY, BACK, LINES, WINDOW, OPEN, SEAL, ONE_KEY, PARTS };
static const char *const part_names[PARTS] = {
	"away", "back", "lines", "window", "open", "seal", "one_key"};

struct client {
	struct cell_path path;
	struct api_circuit_made made;
	struct net_endpoint at;
};

// A packet that is made before its burst arrives. Making cells fills the caches with the clients'
// keys, so many are made at once.
struct waiting {
	struct net_endpoint from;
	unsigned client, size;
	uint8_t bytes[TRUNK_FRAME_HEADER + CELL_SIZE_MAX + TRUNK_TAG_SIZE];
};

struct bench {
	struct waiting waiting[WAITING][BURST_MAX];
	struct mapping_world world;
	struct native_world native;
	struct trunks *trunks;
	struct api_trunk_name trunk;
	struct circuits *circuits;
	struct client *clients;
	unsigned count, rounds;
	uint64_t random;
	double *cycles[PARTS];
};

static void open_trunk(struct bench *b)
{
	struct native_settings *settings = &b->native.settings;
	struct net_endpoint peer;
	struct api_trunk_set set = {
		.slot = API_TRUNK_NEW,
		.sequence_spaces = TRUNK_SPACES_MAX,
		.receive_index = 1,
		.send_index = 1,
		.receive_key = {1},
		.send_key = {1},
		.lifetime_ms = TRUNK_KEYS_MS,
		.room = TRUNK_ROOM_LARGE,
		.flags = API_TRUNK_ONE_PORT | API_TRUNK_PEER,
	};
	struct trunk *changed;
	b->trunks = settings->trunks = trunks_create(1, 1, rte_get_tsc_hz());
	settings->trunk_bytes = settings->trunk_bytes_tick = 1 << 30;
	world_ends(&b->world, 0, 0, &set.remote, &peer);
	set.remote.port = b->world.addresses.port;
	if (b->trunks == NULL ||
		trunks_set(b->trunks, &set, 0, b->world.now, &b->trunk, &changed) != 0)
		lost("without a trunk");
	trunks_adopt(b->trunks, 0, b->trunk.slot, &b->world.addresses);
	trunks_settled(b->trunks, changed);
}

// Each client has a path of two relays, the second of which is nowhere.
static void open_circuits(struct bench *b, enum cell_class class)
{
	const struct net_endpoint server = {
		b->world.addresses.listen[0], b->world.addresses.port, 0};
	// One network may have a quarter of all.
	b->circuits = circuits_create(4 * b->count, 1, rte_get_tsc_hz());
	b->native.settings.circuits = b->circuits;
	if (b->circuits == NULL)
		lost("without memory");
	for (unsigned i = 0; i < b->count; i++) {
		struct client *client = &b->clients[i];
		struct net_endpoint peer;
		struct api_circuit_set set = {
			.server = server, .class = class, .lifetime_ms = CELL_CIRCUIT_S * 1000};
		uint8_t far[2][CELL_KEY_SIZE];
		world_ends(&b->world, 0, i, &client->at, &peer);
		set.client = client->at;
		randombytes_buf(set.key_away, sizeof(set.key_away));
		randombytes_buf(set.key_back, sizeof(set.key_back));
		randombytes_buf(far, sizeof(far));
		if (circuits_set(b->circuits, &set, 0, NET_IPV4, b->world.now, &client->made) != 0)
			lost("without a circuit");
		struct api_handles_join join = {
			.slot = b->trunk.slot, .generation = b->trunk.generation};
		memcpy(join.handle, client->made.next, sizeof(join.handle));
		memcpy(join.far_handle, client->made.handle, sizeof(join.far_handle));
		if (circuits_join(b->circuits, &join) != 0)
			lost("without a next relay");
		const struct native_handle handle = handles_far_decode(client->made.handle);
		cell_path_begin(&client->path, class);
		cell_path_set_handle(&client->path, &handle);
		if (cell_path_add(&client->path, set.key_away, set.key_back, i) != 0 ||
			cell_path_add(&client->path, far[0], far[1], i) != 0)
			lost("without memory");
	}
}

static void close_circuits(struct bench *b)
{
	for (unsigned i = 0; i < b->count; i++)
		cell_path_end(&b->clients[i].path);
	circuits_free(b->circuits);
}

static unsigned any(struct bench *b)
{
	b->random ^= b->random << 13;
	b->random ^= b->random >> 7;
	b->random ^= b->random << 17;
	return (unsigned)(b->random % b->count);
}

// A datagram from that place to the relay, with `size` bytes that the caller writes.
static void frame(struct bench *b, struct rte_mbuf *mbuf, const struct net_endpoint *from,
	const uint8_t *bytes, unsigned size)
{
	const struct datagram d = {
		.source = from->address.bytes,
		.destination = b->world.addresses.listen[0].bytes,
		.source_port = from->port,
		.destination_port = b->world.addresses.port,
		.family = NET_IPV4,
		.ttl = DATAGRAM_TTL,
	};
	rte_pktmbuf_reset(mbuf);
	uint8_t *payload = (uint8_t *)rte_pktmbuf_append(mbuf, (uint16_t)size);
	memcpy(payload, bytes, size);
	if (!datagram_wrap(mbuf, &d, 0))
		lost("without room");
	uint8_t *ethernet = (uint8_t *)rte_pktmbuf_prepend(mbuf, HEADERS_ETHERNET_LENGTH);
	memset(ethernet, 0, HEADERS_ETHERNET_LENGTH);
	ethernet[12] = 0x08;
}

// Cells of clients to the relay.
static void make_away(struct bench *b, struct waiting burst[static BURST_MAX])
{
	static const uint8_t voice[160];
	for (unsigned i = 0; i < BURST_MAX; i++) {
		burst[i].client = any(b);
		struct client *client = &b->clients[burst[i].client];
		burst[i].from = client->at;
		burst[i].size =
			(unsigned)cell_seal(&client->path, voice, sizeof(voice), burst[i].bytes);
	}
}

// Cells in frames of the trunk, for the side of the next relay.
static void make_back(
	struct bench *b, struct waiting burst[static BURST_MAX], enum cell_class class)
{
	struct trunk_line *line = trunks_line(b->trunks, 0, b->trunk.slot);
	const struct net_endpoint far = {net_address_v4(line->remote), line->remote_port, 0};
	const unsigned size = (unsigned)(CELL_TEXT + cell_text(class));
	for (unsigned i = 0; i < BURST_MAX; i++) {
		uint8_t *cell = burst[i].bytes + TRUNK_FRAME_HEADER;
		burst[i].client = any(b);
		burst[i].from = far;
		memset(cell, (int)i, size);
		memcpy(cell, b->clients[burst[i].client].made.next, NATIVE_HANDLE_SIZE);
		cell[0] = CELL_FIRST;
		cell[1] = (uint8_t) class;
		cell[CELL_NUMBER] = 0x80;
		burst[i].size = (unsigned)trunk_seal_bytes(
			b->world.workers[0], line, cell, size, ticks_of(b->world.now));
	}
}

// Cycles of cell_open alone, per packet.
static double timed(struct bench *b, struct rte_mbuf **mbufs)
{
	struct worker *worker = b->world.workers[0];
	const uint64_t before = worker->stats.stage[STAGE_cell_open].cycles;
	finished = 0;
	pipeline_run(worker, 0, mbufs, BURST_MAX, b->world.now);
	if (finished != BURST_MAX)
		lost("lost");
	memcpy(mbufs, out, sizeof(out));
	return (double)(worker->stats.stage[STAGE_cell_open].cycles - before) / BURST_MAX;
}

static uint8_t *text_of(struct rte_mbuf *mbuf)
{
	return rte_pktmbuf_mtod_offset(mbuf, uint8_t *, CELL_AT + CELL_TEXT);
}

// One key: that of the first circuit.
static uint64_t timed_open(const struct bench *b, struct rte_mbuf **mbufs, struct circuit **of,
	enum cell_class class, bool one_key)
{
	struct gcm_context_data context;
	uint8_t iv[16] = {0}, tag[16];
	const uint64_t start = rte_rdtsc();
	for (unsigned i = 0; !one_key && i < KEYS_AHEAD; i++)
		circuit_key_prefetch(b->circuits, &of[i]->away, class);
	for (unsigned i = 0; i < BURST_MAX; i++) {
		if (!one_key && i + KEYS_AHEAD < BURST_MAX)
			circuit_key_prefetch(b->circuits, &of[i + KEYS_AHEAD]->away, class);
		cipher_of(0)->decrypt(&of[one_key ? 0 : i]->away, &context, text_of(mbufs[i]),
			text_of(mbufs[i]), cell_text(class), iv, NULL, 0, tag, sizeof(tag));
	}
	return rte_rdtsc() - start;
}

static uint64_t timed_seal(
	const struct bench *b, struct rte_mbuf **mbufs, struct circuit **of, enum cell_class class)
{
	const unsigned size = (unsigned)(cell_text(class) + CELL_LAYER - CELL_CUT);
	struct gcm_context_data context;
	uint8_t iv[16] = {0}, tag[16];
	const uint64_t start = rte_rdtsc();
	for (unsigned i = 0; i < KEYS_AHEAD; i++)
		circuit_key_prefetch(b->circuits, &of[i]->back, class);
	for (unsigned i = 0; i < BURST_MAX; i++) {
		if (i + KEYS_AHEAD < BURST_MAX)
			circuit_key_prefetch(b->circuits, &of[i + KEYS_AHEAD]->back, class);
		cipher_of(0)->encrypt(&of[i]->back, &context, text_of(mbufs[i]), text_of(mbufs[i]),
			size, iv, NULL, 0, tag, sizeof(tag));
	}
	return rte_rdtsc() - start;
}

// What is read of a circuit, sent for at once, as the stage does it.
static uint64_t timed_lines(struct circuit **of, const uint32_t numbers[static BURST_MAX])
{
	uint64_t sum = 0;
	const uint64_t start = rte_rdtsc();
	for (unsigned i = 0; i < BURST_MAX; i++) {
		rte_prefetch0(of[i]);
		rte_prefetch0(&of[i]->number);
		rte_prefetch0(trunk_window_word(&of[i]->window, numbers[i]));
	}
	for (unsigned i = 0; i < BURST_MAX; i++)
		sum += of[i]->generation + of[i]->number +
		       *trunk_window_word(&of[i]->window, numbers[i]);
	const uint64_t end = rte_rdtsc();
	return sum == 0 ? 0 : end - start;
}

static uint64_t timed_window(struct circuit **of, const uint32_t numbers[static BURST_MAX])
{
	unsigned good = 0;
	const uint64_t start = rte_rdtsc();
	for (unsigned i = 0; i < BURST_MAX; i++)
		good += !trunk_window_has(&of[i]->window, numbers[i]);
	for (unsigned i = 0; i < BURST_MAX; i++)
		good += trunk_window_take(&of[i]->window, numbers[i]);
	const uint64_t end = rte_rdtsc();
	if (good != 2 * BURST_MAX)
		lost("taken for a repetition");
	return end - start;
}

// On a burst of clients' cells that has arrived.
static void timed_apart(struct bench *b, struct rte_mbuf **mbufs, const struct waiting *burst,
	enum cell_class class, unsigned round)
{
	struct circuit *of[BURST_MAX];
	uint32_t numbers[BURST_MAX];
	uint64_t cycles[PARTS] = {0};
	for (unsigned i = 0; i < BURST_MAX; i++) {
		const uint8_t *cell = burst[i].bytes;
		of[i] = circuits_find_by_index(b->circuits,
			handles_far_decode(b->clients[burst[i].client].made.handle).index);
		memcpy(&numbers[i], cell + CELL_NUMBER, sizeof(numbers[i]));
		numbers[i] = __builtin_bswap32(numbers[i]) & ~CELL_NUMBER_BIT;
	}
	cycles[LINES] = timed_lines(of, numbers);
	cycles[WINDOW] = timed_window(of, numbers);
	cycles[OPEN] = timed_open(b, mbufs, of, class, false);
	cycles[SEAL] = timed_seal(b, mbufs, of, class);
	cycles[ONE_KEY] = timed_open(b, mbufs, of, class, true);
	for (unsigned p = LINES; p < PARTS; p++)
		b->cycles[p][round] = (double)cycles[p] / BURST_MAX;
}

// Runs a slice of up to WAITING bursts, from round `first` on. part: AWAY, BACK, or LINES for all
// that are measured apart.
static void run_slice(struct bench *b, struct rte_mbuf **mbufs, enum cell_class class,
	enum part part, unsigned first)
{
	for (unsigned i = 0; i < WAITING; i++)
		if (part == BACK)
			make_back(b, b->waiting[i], class);
		else
			make_away(b, b->waiting[i]);
	for (unsigned r = first; r < first + WAITING && r < b->rounds; r++) {
		const struct waiting *burst = b->waiting[r - first];
		// No circuit may run out of its budget.
		b->world.now += rte_get_tsc_hz() / 100;
		for (unsigned i = 0; i < BURST_MAX; i++)
			frame(b, mbufs[i], &burst[i].from, burst[i].bytes, burst[i].size);
		if (part == LINES)
			timed_apart(b, mbufs, burst, class, r);
		else
			b->cycles[part][r] = timed(b, mbufs);
	}
}

static int compare(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

static void run_class(struct bench *b, struct rte_mbuf **mbufs, enum cell_class class)
{
	open_circuits(b, class);
	// The sides of a ratio alternate, because the speed of a virtual core changes within a run.
	for (unsigned first = 0; first < b->rounds; first += WAITING)
		for (enum part p = AWAY; p <= LINES; p++)
			run_slice(b, mbufs, class, p, first);
	for (unsigned p = 0; p < PARTS; p++) {
		qsort(b->cycles[p], b->rounds, sizeof(double), compare);
		printf(",\"%s_%s\":%.1f", class == CELL_SMALL ? "small" : "large", part_names[p],
			b->cycles[p][b->rounds / 2]);
	}
	close_circuits(b);
}

int main(int argc, char **argv)
{
	static struct bench b = {.random = 88172645463325252u};
	struct rte_mbuf *mbufs[BURST_MAX];
	int used = rte_eal_init(argc, argv);
	if (used < 0 || sodium_init() < 0)
		return 1;
	argc -= used;
	argv += used;
	b.count = argc == 3 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
	b.rounds = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
	if (b.count == 0 || 4 * b.count > API_CIRCUITS_MAX || b.rounds == 0) {
		fprintf(stderr, "usage: cell [EAL OPTIONS] -- CIRCUITS ROUNDS\n");
		return 2;
	}
	struct rte_mempool *pool = rte_pktmbuf_pool_create(
		"packets", POOL, 0, PACKET_PRIVATE_SIZE, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
	b.clients = calloc(b.count, sizeof(*b.clients));
	for (unsigned p = 0; p < PARTS; p++)
		b.cycles[p] = calloc(b.rounds, sizeof(double));
	if (pool == NULL || b.clients == NULL || b.cycles[PARTS - 1] == NULL ||
		rte_pktmbuf_alloc_bulk(pool, mbufs, BURST_MAX))
		return 1;
	world_open(&b.world, 1, b.count, pool);
	native_world_open(&b.native, &b.world, WORLD_ADDRESS);
	b.world.native = &b.native;
	b.world.workers[0]->native = &b.native.settings;
	b.world.workers[0]->leases = b.native.leases;
	b.world.workers[0]->handles = b.native.handles;
	open_trunk(&b);
	printf("{\"hz\":%.0f", (double)rte_get_tsc_hz());
	run_class(&b, mbufs, CELL_SMALL);
	run_class(&b, mbufs, CELL_LARGE);
	printf("}\n");
	trunks_free(b.trunks);
	native_world_close(&b.native);
	world_close(&b.world);
	rte_eal_cleanup();
	return 0;
}
