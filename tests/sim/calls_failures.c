// SPDX-License-Identifier: BSD-3-Clause
// One call for each kind of path and each failure, in a new mesh and between new places. Caller and
// callee have two relays each. After the failure, one of two things must hold:
//
// - If a path is left that works in both directions, the call moves there and loses nothing more.
// - If none is left, both users are told so, and the call ends as lost at both ends.
#include "tests/sim/calls.h"

#include "endpoint/phone/phone_gate.h"
#include "tests/sim/clock.h"

#include <stdio.h>
#include <string.h>

enum {
	CALLERS = 2, // its first relay; the second follows. Relays 0 and 1 have no clients
	CALLEES = 4,
	ALL_RELAYS = (1 << CALLS_MESH) - 1,
	RECOVERY_US = 25 * CLOCK_S,
};

enum kind { DIRECT, LEG, TRUNK, CIRCUIT, COVERED, KINDS };
enum { ANY = (1 << KINDS) - 1, HIDDEN = 1 << CIRCUIT | 1 << COVERED };

static const char *const kind_names[KINDS] = {"direct", "leg", "trunk", "circuit", "covered"};

static struct {
	struct dice dice;
	struct user users[2]; // caller and callee
	enum kind kind;
	bool has_seconds; // relays, for circuits
	uint64_t struck_at;
	char name[96];
} play;

static bool is_hidden(void)
{
	return HIDDEN >> play.kind & 1;
}

static unsigned first_relay(const struct user *user)
{
	return user->number == 1 && play.kind != LEG ? CALLEES : CALLERS;
}

static void wait_for(uint64_t us)
{
	calls_phase(play.name, us);
}

// A direct pair that works in one direction loses its consent later, and a frame with it. Under
// cover, control messages take the slots of a few frames.
static void require_voice(const struct user *user, uint64_t since_us, const char *when)
{
	const unsigned allowed = play.kind == COVERED ? 8 : play.kind == DIRECT;
	uint64_t first_us = 0, last_us = 0;
	const unsigned missing = user_missing(user, since_us, 1000, &first_us, &last_us);

	calls_counts[CALLS_checked]++;
	if (missing > allowed)
		sim_fail(user->number, user->peer->number,
			"%u frames did not come %s (said from %.3f to %.3f s)", missing, when,
			(double)first_us / CLOCK_S, (double)last_us / CLOCK_S);
}

// ---- failures ----

// A cable is plugged in, or a VPN starts.
static void new_route(struct user *user)
{
	user->stays = true;
	user_move(user);
}

static void nothing_out(struct user *user)
{
	user->unreached = ALL_RELAYS;
	user->cut = true;
}

static void nothing_in(struct user *user)
{
	user->unheard = ALL_RELAYS;
	user->peer->cut = true;
}

static void mend_later(struct user *user)
{
	wait_for(dice_between(&play.dice, CLOCK_S, 12 * CLOCK_S));
	user->unreached = user->unheard = 0;
	user->cut = user->peer->cut = false;
}

static void nothing_out_for_a_while(struct user *user)
{
	nothing_out(user);
	mend_later(user);
}

static void nothing_in_for_a_while(struct user *user)
{
	nothing_in(user);
	mend_later(user);
}

static void peer_unreached(struct user *user)
{
	user->cut = true;
}

static void middle_one_way(struct user *user)
{
	calls_mesh_cut(hops_middle(), first_relay(user));
}

static void middle_dies(struct user *user)
{
	(void)user;
	calls_mesh_kill(hops_middle());
}

static void relay_dies(struct user *user)
{
	calls_mesh_kill(first_relay(user));
}

static void relay_drains(struct user *user)
{
	calls_mesh_drain(first_relay(user));
}

static void relay_unreached(struct user *user)
{
	user->unreached = 1u << first_relay(user);
}

static void relay_unheard(struct user *user)
{
	user->unheard = 1u << first_relay(user);
}

// The relay still serves its clients, but sends nothing into its trunks.
static void trunks_one_way(struct user *user)
{
	for (unsigned i = 0; i < CALLS_MESH; i++)
		if (i != first_relay(user))
			calls_mesh_cut(first_relay(user), i);
}

static void both_relays_die(struct user *user)
{
	relay_dies(user);
	wait_for(dice_between(&play.dice, 0, 2 * CLOCK_S));
	relay_dies(user->peer);
}

// The call has to come back to the first relay.
static void relays_fail_in_turn(struct user *user)
{
	relay_unreached(user);
	wait_for(RECOVERY_US);
	user->unreached = 0;
	calls_mesh_kill(first_relay(user) + 1);
}

static const struct failure {
	const char *name;
	void (*strike)(struct user *user);
	unsigned kinds;
	unsigned gap_ms; // the most voice that it may cost; 0: up to RECOVERY_US
	bool is_fatal;
	bool moves; // to a second relay; a direct path is cut as well, or the call would not notice
	bool needs_contact; // at the callee, only its silence shows the failure
} failures[] = {
	{"new-route", new_route, ANY, .gap_ms = 10000},
	{"nothing-out", nothing_out, ANY, .is_fatal = true},
	{"nothing-in", nothing_in, ANY, .is_fatal = true},
	{"gap-out", nothing_out_for_a_while, ANY, .is_fatal = false},
	{"gap-in", nothing_in_for_a_while, ANY, .is_fatal = false},
	{"peer-unreached", peer_unreached, 1 << DIRECT, .is_fatal = false},
	{"middle-one-way", middle_one_way, HIDDEN, .is_fatal = false},
	{"middle-dies", middle_dies, HIDDEN, .is_fatal = false},
	{"relay-dies", relay_dies, ANY, .moves = true},
	{"relay-drains", relay_drains, ANY, .moves = true},
	{"relay-unreached", relay_unreached, ANY, .moves = true, .needs_contact = true},
	{"relay-unheard", relay_unheard, ANY, .moves = true, .needs_contact = true},
	{"trunks-one-way", trunks_one_way, ANY & ~(1 << LEG), .moves = true},
	{"both-relays-die", both_relays_die, ANY, .moves = true},
	{"in-turn", relays_fail_in_turn, ANY & ~(1 << COVERED), .moves = true},
};

// ---- the call ----

// The caller is registered only while it calls, and knows foreign relays only by their keys.
static void configure(struct user *user)
{
	struct phone_config *config = &user->config;

	config->relay_only = play.kind != DIRECT;
	if (user->number == 0) {
		if (!is_hidden())
			config->witness = calls_mesh_relay(CALLERS);
		return;
	}
	for (unsigned i = 0; i < PHONE_RELAYS_MAX; i++) {
		config->relays[i] = user->card.relays[i] = calls_mesh_relay(first_relay(user) + i);
		if (play.kind == DIRECT || play.kind == TRUNK)
			user->card.relays[i].address_count = 0;
	}
	config->relay_count = PHONE_RELAYS_MAX;
	user->card.relay_count = is_hidden() ? 1 : PHONE_RELAYS_MAX;
}

static void not_passed(
	void *context, const struct phone_relay *own, const struct endpoint_event *why)
{
	(void)context;
	(void)own;
	(void)why;
}

static void exposes(void *context, const struct endpoint_transport *relay, bool for_proof)
{
	(void)context;
	(void)relay;
	if (!for_proof)
		sim_fail(0, 1, "goes to the callee's relay itself");
}

static struct hidden_second second_of(unsigned first)
{
	const struct phone_relay relay = calls_mesh_relay(first + 1);
	struct hidden_second second = {
		.addresses = {relay.addresses[0]}, .count = 1, .pinned = true};

	memcpy(second.key, relay.key, sizeof(second.key));
	return second;
}

static void dial(struct user *caller)
{
	const struct phone_relay own = calls_mesh_relay(CALLERS), its = calls_mesh_relay(CALLEES);
	const struct phone_gate gate = {.not_passed = not_passed,
		.exposes = exposes,
		.second_witness = calls_mesh_relay(CALLERS + 1),
		.patience_ms = 5000,
		.callee_is_recent = true};
	struct hidden_config config = {.own = {own.addresses[0]},
		.own_count = 1,
		.relay = {its.addresses[0]},
		.relay_count = 1,
		.voice = true,
		.cover = play.kind == COVERED};

	memcpy(config.relay_key, its.key, sizeof(its.key));
	if (play.has_seconds) {
		config.second_own = second_of(CALLERS);
		config.second_relay = second_of(CALLEES);
	}
	if (is_hidden()) {
		user_call_hidden(caller, &config);
		return;
	}
	phone_set_gate(caller->phone, &gate);
	user_call(caller);
}

static void begin_call(void)
{
	struct user *caller = &play.users[0], *callee = &play.users[1];
	const uint64_t seed = dice_throw(&play.dice);

	calls_mesh_open();
	calls_forget_answers();
	memset(play.users, 0, sizeof(play.users));
	for (unsigned i = 0; i < 2; i++) {
		play.users[i].peer = &play.users[!i];
		user_open(&play.users[i], i, seed, configure);
	}
	user_listen(callee);
	wait_for(2 * CLOCK_S);
	dial(caller);
	for (unsigned i = 0; i < 20 && callee->call == 0; i++)
		wait_for(CLOCK_S);
	user_answer(callee);
	wait_for(dice_between(&play.dice, 4 * CLOCK_S, 8 * CLOCK_S));
	for (unsigned i = 0; i < 2; i++) {
		calls_require_alive(&play.users[i]);
		require_voice(&play.users[i], clock_now() - 2 * CLOCK_S, "before the failure");
		if (user_path_class(&play.users[i]) != (play.kind == DIRECT ? 2 : 1))
			sim_fail(i, !i, "is on another kind of path");
	}
}

static void end_call(void)
{
	if ((play.users[0].sent_to & ~(3u << CALLERS)) != 0)
		sim_fail(0, 1, "has shown its address to a foreign relay");
	if (is_hidden() && hops_middle() == CALLERS)
		sim_fail(0, 1, "has its first relay in the middle of a circuit");
	for (unsigned i = 0; i < 2; i++)
		user_stop(&play.users[i]);
	wait_for(CLOCK_S);
	for (unsigned i = 0; i < 2; i++)
		user_close(&play.users[i]);
	calls_mesh_close();
}

// ---- what must hold ----

static void require_loss(void)
{
	wait_for(8 * CLOCK_S);
	for (unsigned i = 0; i < 2; i++)
		if (!play.users[i].told_gone)
			sim_fail(i, !i, "is not told that no packets get through");
	wait_for(27 * CLOCK_S);
	for (unsigned i = 0; i < 2; i++)
		if (!play.users[i].ended || play.users[i].why != PHONE_END_LOST)
			sim_fail(
				i, !i, "is not told that the call is lost (%d)", play.users[i].why);
}

static void require_short_gap(unsigned most_ms)
{
	uint64_t first_us, last_us;
	const unsigned one =
		user_missing(&play.users[0], play.struck_at, 1000, &first_us, &last_us);
	const unsigned other =
		user_missing(&play.users[1], play.struck_at, 1000, &first_us, &last_us);
	const unsigned gap_ms = (one > other ? one : other) * CALLS_FRAME_MS;

	if (!sim_options.quiet)
		printf("%-32s%6u ms of voice lost\n", play.name, gap_ms);
	if (most_ms != 0 && gap_ms > most_ms)
		sim_fail(0, 1, "%u ms of voice did not come after the failure", gap_ms);
}

static void require_recovery(unsigned gap_ms)
{
	wait_for(RECOVERY_US);
	const uint64_t since = clock_now();
	wait_for(8 * CLOCK_S);
	for (unsigned i = 0; i < 2; i++) {
		calls_require_alive(&play.users[i]);
		require_voice(&play.users[i], since, "after the failure");
		if (play.users[i].told_gone)
			sim_fail(i, !i, "is not told that packets get through again");
	}
	require_short_gap(gap_ms);
	struct user *leaver = &play.users[dice_below(&play.dice, 2)];
	user_hang_up(leaver);
	wait_for(2 * CLOCK_S);
	if (!leaver->peer->ended || leaver->peer->why != PHONE_END_BY_PEER)
		sim_fail(leaver->peer->number, leaver->number,
			"is not told that the peer has hung up");
}

static void play_one(const struct failure *failure, unsigned side)
{
	const char *only = calls_options.only;

	snprintf(play.name, sizeof(play.name), "%s/%s/%s", kind_names[play.kind], failure->name,
		side == 0 ? "caller" : "callee");
	if (only != NULL && strncmp(play.name, only, strlen(only)) != 0)
		return;
	play.has_seconds = failure->moves || dice_chance(&play.dice, 500000);
	begin_call();
	play.struck_at = clock_now();
	play.users[0].cut = play.users[1].cut = failure->moves;
	failure->strike(&play.users[side]);
	// Cover traffic does not follow what the callee does.
	if (failure->is_fatal || (failure->needs_contact && side == 1 && play.kind == COVERED))
		require_loss();
	else
		require_recovery(failure->gap_ms);
	end_call();
}

void failures_run(void)
{
	dice_seed(&play.dice, sim_options.seed, 0xFA1);
	calls_network_open(sim_options.seed);
	for (play.kind = 0; play.kind < KINDS; play.kind++)
		for (size_t i = 0; i < sizeof(failures) / sizeof(failures[0]); i++)
			for (unsigned side = 0; side < 2 && failures[i].kinds >> play.kind & 1;
				side++)
				play_one(&failures[i], side);
	if (calls_counts[CALLS_calls] == 0)
		sim_fail(SIM_NOBODY, SIM_NOBODY, "no failure has this name");
	clock_clear();
	calls_network_close();
}
