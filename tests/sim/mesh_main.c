// SPDX-License-Identifier: BSD-3-Clause
// sim-mesh [--seed N] [--relays N] [--sybils N] [--quiet], or --spread N (mesh_spread.c): relays
// that join, tell each other of records, move, die and lie. Prints figures; 1 when something that
// must hold did not.
#include "tests/sim/mesh_sim.h"
#include "tests/sim/mesh_spread.h"
#include "tests/sim/number.h"

#include <sodium.h>

#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	JOIN_S = 60,   // all relays start within
	KNOWN_S = 240, // and know each other so long after that
	UPDATE = 12,   // records whose way is measured
	UPDATE_S = 10, // the longest that one may take
	STORM_S = 1800,
	SPLIT_S = 3600,
	HEALED_S = 30, // after a split, until all but 20 of 1000 know what was new
	HEALED_BUT = 20,
	HEALED_ALL_S = 240, // and until all do
	CALM_S = 300,
	CALLS_S = 300,
	CALL_EACH_S = 5,
	OVER_S = 150, // longer than a pair of handles lives without its clients
	TEXTS_S = 90, // and of these, people begin to write
	LOSE_EACH_S = 10,
	LEAVE_S = 30,   // longer than the last box needs
	LIARS = 200000, // of a million relays
	NATS = 400000,
	CLOCKS = 50000,      // 10 minutes off
	NARROW = 100000,     // paths of 1,280 bytes
	TOLD_EACH = 20,      // Sybils a second
	PEERS_EACH = 20,     // relays: two that name each other
	GOSSIP_MOST = 10240, // bytes a minute for each neighbour
};

struct mesh_options mesh_options = {.seed = 1, .relays = 1000, .sybils = NO_NODE};
static const char *phase;

static struct {
	double joined_s, update_s, update_worst_s, healed_s, healed_all_s;
	unsigned gossip, stopped, started, moved, restarted;
} figures;

void mesh_fail(const char *format, ...)
{
	va_list arguments;
	printf("seed %llu, %u relays: FAILED after %.3f s, %s: ",
		(unsigned long long)mesh_options.seed, mesh_options.relays,
		(double)clock_now() / CLOCK_S, phase);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	printf("\nmake sim-mesh SEED=%llu RELAYS=%u\n", (unsigned long long)mesh_options.seed,
		mesh_options.relays);
	fflush(stdout);
	_exit(1);
}

// Tells what the phase before has cost.
static void enter(const char *next)
{
	static double before_s;
	const double now_s = (double)clock() / CLOCKS_PER_SEC;
	if (phase && !mesh_options.quiet)
		printf("  %s: %.1f s\n", phase, now_s - before_s);
	before_s = now_s;
	phase = next;
}

// ---- relays ----

static struct node *any(void)
{
	return &nodes[dice_below(&chance, mesh_options.relays)];
}

// Others take no more than three records at once from one key. A relay that has lost its control
// plane does not know how many it has made, so they are asked.
static bool may_change(const struct node *node)
{
	const uint64_t now_ms = clock_monotonic_ms();
	struct token_bucket changes = node->core->self.changes;
	bool may = token_bucket_take_one(
		&changes, now_ms, MESH_SELF_CHANGE_MS * 1000ull, MESH_BOOK_OF_KEY);
	for (unsigned i = 0; may && i < mesh_options.relays; i++) {
		const struct mesh_entry *entry =
			nodes[i].core ? mesh_book_find(nodes[i].core->book, node->key.public_key,
						TRUNK_ID_SIZE)
				      : NULL;
		changes = entry ? entry->changes : (struct token_bucket){0};
		may = token_bucket_take_one(
			&changes, now_ms, MESH_BOOK_OF_KEY_MS * 1000ull, MESH_BOOK_OF_KEY);
	}
	return may;
}

// Others are told of a relay that they can reach, also by an anchor.
static bool is_told(const struct node *node)
{
	const struct mesh_entry *own =
		mesh_book_find(node->core->book, node->key.public_key, TRUNK_ID_SIZE);
	return own && mesh_book_tells(own);
}

// One that tells the truth and may tell something new.
static struct node *any_known(void)
{
	for (;;) {
		struct node *node = any();
		if (node->runs && node->lie == HONEST && node->clock_ms == 0 && is_told(node) &&
			may_change(node))
			return node;
	}
}

static void make_relay(unsigned i)
{
	struct node *node = &nodes[i];
	node->number = i;
	node->half = i % 2;
	bool behind_nat = false;
	if (i >= SEEDS) {
		behind_nat = dice_chance(&chance, NATS);
		node->narrow = dice_chance(&chance, NARROW);
		if (dice_chance(&chance, LIARS))
			node->lie = 1 + (enum lie)dice_below(&chance, LIES - 1);
		if (dice_chance(&chance, CLOCKS))
			node->clock_ms = dice_below(&chance, 2) ? 600000 : -600000;
		if (i == SEEDS)
			node->clock_ms = 86400000;
	}
	node_make(node, behind_nat);
	if (i == 0)
		return;
	const struct node *seed = &nodes[dice_below(&chance, i < SEEDS ? i : SEEDS)];
	struct config_peer *line = &node->config->federation.seeds[0];
	memcpy(line->key, seed->key.public_key, sizeof(line->key));
	memcpy(line->addresses, seed->at, sizeof(seed->at));
	line->address_count = seed->places;
	node->config->federation.seed_count = 1;
}

static void name_peer(struct node *node, const struct node *other)
{
	struct config_peer *line =
		&node->config->federation.peers[node->config->federation.peer_count++];
	memcpy(line->key, other->key.public_key, sizeof(line->key));
	memcpy(line->addresses, other->at, sizeof(other->at));
	line->address_count = other->places;
}

// Some pairs name each other, if both can be reached by IPv4.
static void make_peers(void)
{
	for (unsigned i = SEEDS; i + 1 < mesh_options.relays; i += PEERS_EACH) {
		struct node *a = &nodes[i], *b = &nodes[i + 1];
		if (a->nat || b->nat || a->at[0].address.family != NET_IPV4 ||
			b->at[0].address.family != NET_IPV4)
			continue;
		name_peer(a, b);
		name_peer(b, a);
	}
}

static void start_one(void *object, uint64_t argument)
{
	(void)argument;
	node_start(object);
}

// Its region changes, so there is a new record.
static void publish(struct node *node)
{
	uint64_t made_ms = node->core->self.made_ms;
	snprintf(node->config->node.region, sizeof(node->config->node.region), "r%llu",
		(unsigned long long)clock_now() / CLOCK_MS);
	mesh_core_reconfigure(node->core, node->config, &node->key, clock_monotonic_ms());
	if (node->core->self.made_ms == made_ms)
		mesh_fail("relay %u does not tell of a change", node->number);
}

static void pass(double seconds)
{
	clock_run(clock_now() + (uint64_t)(seconds * CLOCK_S));
}

// Seconds until all but `but` of a thousand know it, at most `most`.
static double until_known(struct node *const *about, unsigned count, unsigned but, double most)
{
	uint64_t begin = clock_now();
	unsigned of;
	for (unsigned i = 0; i < count; i++)
		while (count_lacking(about[i], &of) * 1000 > but * of) {
			double passed = (double)(clock_now() - begin) / CLOCK_S;
			if (passed > most)
				mesh_fail(
					"after %.1f s %u of %u do not know the record of relay %u",
					passed, count_lacking(about[i], &of), of, about[i]->number);
			pass(0.1);
		}
	return (double)(clock_now() - begin) / CLOCK_S;
}

// ---- phases ----

static void join(void)
{
	enter("joining");
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		make_relay(i);
		clock_at(i < SEEDS ? i * (uint64_t)CLOCK_S
				   : SEEDS * (uint64_t)CLOCK_S +
					     dice_below(&chance, JOIN_S * (uint64_t)CLOCK_S),
			start_one, &nodes[i], 0);
	}
	make_peers();
	calls_begin();
	pass(SEEDS + JOIN_S + 1);
	uint64_t begin = clock_now();
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		struct node *one = &nodes[i];
		if (one->lie != HONEST || one->clock_ms != 0 || !is_told(one))
			continue;
		until_known(&one, 1, 0, KNOWN_S - (double)(clock_now() - begin) / CLOCK_S);
	}
	figures.joined_s = (double)(clock_now() - begin) / CLOCK_S;
	check_books();
}

static void tell_updates(void)
{
	enter("updates");
	for (unsigned i = 0; i < UPDATE; i++) {
		struct node *one = any_known();
		publish(one);
		double taken = until_known(&one, 1, 0, UPDATE_S);
		figures.update_s += taken / UPDATE;
		if (taken > figures.update_worst_s)
			figures.update_worst_s = taken;
		pass(5);
	}
}

static void tell_sybils(unsigned *told)
{
	for (unsigned i = 0; i < TOLD_EACH && *told < mesh_options.sybils; i++) {
		struct node *liar = any();
		struct sybil *sybil = &sybils[*told];
		const uint64_t wall_ms = world_wall_ms(&nodes[0]);
		uint8_t boxes[RECORD_BOXES_SIZE];
		struct record record = {.flags = RECORD_PUBLIC | RECORD_CIRCUITS | RECORD_BOXES,
			.made_ms = wall_ms,
			.box_day = (uint16_t)(wall_ms / 86400000),
			.boxes = boxes,
			.life = 48,
			.address_count = 1,
			.name = (const uint8_t *)"sybil",
			.name_size = 5};
		struct record_signer signer;
		uint8_t bytes[RECORD_MAX];
		if (!liar->runs || liar->lie == HONEST)
			continue;
		sybil_make(sybil, *told);
		dice_fill(&chance, boxes, sizeof(boxes));
		record.addresses[0] = sybil->at;
		record_signer_make(&signer, sybil->key.secret);
		*told += node_tells(
			liar, bytes, record_build(bytes, sizeof(bytes), &record, &signer));
	}
}

// A tenth leaves and comes within an hour, and some move or lose their control plane.
static void trouble_one(void)
{
	struct node *node = &nodes[dice_between(&chance, SEEDS, mesh_options.relays - 1)];
	unsigned what = (unsigned)dice_below(&chance, 4);
	if (!node->runs) {
		node_start(node);
		figures.started++;
	} else if (what < 2) {
		node_stop(node);
		figures.stopped++;
	} else if (what == 2) {
		node_move(node);
		figures.moved++;
	} else {
		node_restart_core(node);
		figures.restarted++;
	}
}

static void storm(void)
{
	enter("storm");
	unsigned told = 0;
	make_old();
	for (unsigned second = 0; second < STORM_S; second++) {
		// Four kinds of trouble, each for a tenth of all in an hour.
		if (dice_below(&chance, 36000) < mesh_options.relays * 4)
			trouble_one();
		tell_sybils(&told);
		if (second % CALL_EACH_S == 0)
			calls_one();
		pass(1);
		if (second % 60 == 0)
			check_books();
	}
	while (told < mesh_options.sybils) {
		tell_sybils(&told);
		pass(1);
	}
	for (unsigned i = 0; i < mesh_options.relays; i++)
		if (!nodes[i].runs)
			node_start(&nodes[i]);
	pass(CALM_S);
}

static void split(void)
{
	enter("split");
	struct node *about[8];
	weather.split = true;
	pass(SPLIT_S - 60);
	for (unsigned i = 0; i < 8; i++) {
		about[i] = any_known();
		publish(about[i]);
		pass(60.0 / 8);
	}
	enter("after the split");
	weather.split = false;
	// A few relays have none but liars and Sybils around them, until they try others.
	figures.healed_s = until_known(about, 8, HEALED_BUT, HEALED_S);
	figures.healed_all_s = until_known(about, 8, 0, HEALED_ALL_S) + figures.healed_s;
}

// People write to each other by boxes, while relays lose their control planes, and with these their
// keys. Those with callers keep them.
static void write_texts(void)
{
	enter("texts");
	texts_begin();
	for (unsigned second = 0; second < OVER_S; second++) {
		struct node *node = dice_below(&chance, 2) ? texts_relay() : any();
		if (second % LOSE_EACH_S == 0 && !node->registrar && may_change(node)) {
			node_restart_core(node);
			figures.restarted++;
		}
		if (second == TEXTS_S)
			texts_finish();
		pass(1);
	}
	texts_leave();
	pass(LEAVE_S);
	texts_check();
}

// Clients call each other while nobody moves, and at last all hang up.
static void talk(void)
{
	enter("calls");
	calls_judge(true);
	circuits_begin();
	for (unsigned second = 0; second < CALLS_S; second++) {
		calls_one();
		pass(1);
		if (second % 60 == 59)
			calls_check();
	}
	circuits_check();
	circuits_leave();
	while (calls_live() > 0)
		pass(1);
	write_texts();
	enter("the end");
	calls_check_over();
	onions_check_over();
}

static void calm(void)
{
	enter("calm");
	pass(CALM_S);
	check_books();
	check_calm();
	talk();
	uint64_t bytes = 0, links = 0;
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		if (nodes[i].lie != HONEST)
			continue;
		bytes += nodes[i].core->gossip.traffic.last;
		for (unsigned k = 0; k < nodes[i].core->gossip.link_count; k++)
			links += nodes[i].core->gossip.links[k]->gets_updates;
	}
	figures.gossip = (unsigned)(bytes / (links + 1));
	if (figures.gossip > GOSSIP_MOST)
		mesh_fail("gossip takes %u bytes a minute for each neighbour", figures.gossip);
}

static void print_figures(void)
{
	printf("seed %llu, %u relays, %u Sybils: joined %.0f s, updates %.1f s (%.1f), healed %.1f "
	       "s "
	       "(%.0f), gossip %u bytes/min, %u/1000 Sybils, calls %u (%.1f s)\n",
		(unsigned long long)mesh_options.seed, mesh_options.relays, mesh_options.sybils,
		figures.joined_s, figures.update_s, figures.update_worst_s, figures.healed_s,
		figures.healed_all_s, figures.gossip, sybil_share(), call_figures.opened,
		call_figures.slowest_s);
	if (mesh_options.quiet)
		return;
	printf("  %.0f s in %.1f s; stopped %u, started %u, moved %u, control planes restarted "
	       "%u\n",
		(double)clock_now() / CLOCK_S, (double)clock() / CLOCKS_PER_SEC, figures.stopped,
		figures.started, figures.moved, figures.restarted);
	printf("  circuits after %.1f s at most, words %u, back %u, moved %u, %u/1000 Sybils on "
	       "paths\n",
		circuit_figures.slowest_s, circuit_figures.said, circuit_figures.back,
		circuit_figures.moved, circuit_figures.sybils);
	printf("  texts %u, arrived %u, confirmed %u, by %u tries, not sent %u, %u/1000 Sybils "
	       "between\n",
		text_figures.left, text_figures.arrived, text_figures.confirmed, text_figures.tries,
		text_figures.stuck, text_figures.sybils);
	printf("  calls begun %u, refused %u, lost %u; by a third relay %u of %u, to lying anchors "
	       "%u; words %u, heard "
	       "%u; signatures %llu, "
	       "handshakes with real keys %llu\n",
		call_figures.begun, call_figures.refused, call_figures.broken,
		call_figures.hard_opened, call_figures.hard, call_figures.cut_off,
		call_figures.words, call_figures.heard, (unsigned long long)signatures_checked,
		(unsigned long long)handshakes_real);
}

// ---- options ----

static unsigned spread; // relays
static bool some_silent;

static void usage(void)
{
	fprintf(stderr, "usage: sim-mesh [--seed N] [--relays N] [--sybils N] [--quiet]\n"
			"       sim-mesh [--seed N] --spread N [--silent]\n");
	exit(2);
}

static void read_options(int count, char **arguments)
{
	static const struct option options[] = {
		{"seed", required_argument, NULL, 's'},
		{"relays", required_argument, NULL, 'r'},
		{"sybils", required_argument, NULL, 'y'},
		{"spread", required_argument, NULL, 'p'},
		{"silent", no_argument, NULL, 'l'},
		{"quiet", no_argument, NULL, 'q'},
		{0},
	};
	int option;
	while ((option = getopt_long(count, arguments, "", options, NULL)) != -1) {
		if (option == 's')
			mesh_options.seed = option_number("seed", optarg, 0, UINT64_MAX);
		else if (option == 'r')
			mesh_options.relays = (unsigned)option_number("relays", optarg, 20, 10000);
		else if (option == 'y')
			mesh_options.sybils = (unsigned)option_number("sybils", optarg, 0, 16384);
		else if (option == 'p')
			spread = (unsigned)option_number("spread", optarg, 0, UINT32_MAX);
		else if (option == 'l')
			some_silent = true;
		else if (option == 'q')
			mesh_options.quiet = true;
		else
			usage();
	}
	if (mesh_options.sybils == NO_NODE)
		mesh_options.sybils = mesh_options.relays;
	if (optind != count)
		usage();
}

// A thousand relays take a gigabyte, and each message goes to another one. Without large pages a
// fifth of the time would be looking up pages. The C library reads this only when it starts.
static void take_large_pages(char **arguments)
{
	if (getenv("GLIBC_TUNABLES"))
		return;
	setenv("GLIBC_TUNABLES", "glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=1073741824",
		1);
	execv("/proc/self/exe", arguments);
}

int main(int count, char **arguments)
{
	take_large_pages(arguments);
	read_options(count, arguments);
	setvbuf(stdout, NULL, _IOLBF, 1 << 12);
	dice_replace_libsodium(mesh_options.seed);
	if (sodium_init() < 0)
		abort();
	if (spread > 0) {
		spread_run(spread, some_silent);
		return 0;
	}
	world_begin();
	weather = (struct mesh_weather){.loss = 20000, .doubled = 10000, .late = 10000};
	join();
	tell_updates();
	storm();
	split();
	calm();
	enter(NULL);
	print_figures();
	world_end();
	return 0;
}
