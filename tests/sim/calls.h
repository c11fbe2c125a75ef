// SPDX-License-Identifier: BSD-3-Clause
// The simulation of calls: pairs of phones (endpoint/phone, all of it) in networks of their own
// with NATs and firewalls, the simulation's relay, a second one, and a scenario. What the files
// share.
//
//     calls_main      options, and how a run fails
//     calls_network   places, NATs, wires, the core between, what may be on it
//     calls_second    the second relay
//     calls_user      a phone, its sockets, its voice and what it told
//     calls_theory    whether two places have a direct way
//     calls_scenario  what happens, and what must hold then
//     calls_links     the same where links change and voice adapts to them
//     calls_failures  the same where one direction or one relay fails, for each kind of path
//     calls_mesh      relays with trunks, for these failures
//     calls_hops      their circuits
//     calls_liars     users whose phones tell the peer what is not true
#pragma once

#include "endpoint/mesh/hidden.h"
#include "endpoint/phone/phone_quality.h"
#include "tests/lab/nat.h"
#include "tests/lab/wire.h"
#include "tests/sim/dice.h"
#include "tests/sim/sim.h"

enum {
	CALLS_PAIRS_MAX = 8,
	CALLS_USERS_MAX = 2 * CALLS_PAIRS_MAX,
	CALLS_PLACES = 2, // of a user: at home and elsewhere
	CALLS_FRAMES_MAX = 120000,
	CALLS_FRAME_MS = 20,
	CALLS_LEVELS_MAX = 500, // changes in a call
	CALLS_MESH = 6,         // relays
};

// A network that a user may be in: one NAT for IPv4, one firewall for IPv6.
struct place {
	uint16_t number;
	struct user *user;
	bool translates; // false: its users have public addresses
	struct nat_behaviour behaviour, behaviour6;
	struct nat *nat, *firewall; // firewall NULL: no IPv6
	struct net_address inside, inside6, outside;
	struct wire up, down;
};

struct user {
	uint16_t number;
	struct user *peer;
	struct phone *phone;
	struct phone_config config;
	struct phone_contact card; // its relays, as the peer knows them
	struct hidden *hidden;     // NULL: it uses no circuits
	uint64_t hidden_due;       // ms
	struct dice dice;          // the phone's randomness
	struct place places[CALLS_PLACES];
	unsigned at; // index of places
	bool up[PHONE_BASES_MAX];
	uint8_t family[PHONE_BASES_MAX];
	uint16_t port[PHONE_BASES_MAX];
	bool cut;   // what goes directly to the peer is lost
	bool stays; // the former place still receives after a move
	unsigned unreached,
		unheard;  // bits of the mesh's relays: all to them, or from them, is lost
	unsigned sent_to; // the same bits: it has sent there, other than STUN
	uint64_t tick_at, ticks;
	unsigned registered; // relays

	// The call.
	uint64_t call; // 0: none
	bool caller, answered, ended;
	bool told_gone; // the phone has said that no packets get through
	enum phone_end why;
	uint64_t answered_at, engaged_at, first_at; // clock_monotonic_ms; 0: not
	uint32_t said, say_life;
	uint64_t said_at[CALLS_FRAMES_MAX], heard_at[CALLS_FRAMES_MAX]; // clock_now; 0: not
	uint64_t direct_sent_at;                                        // last datagram to no relay

	// How the phone wants voice to be, if it adapts to the network.
	uint8_t packet_ms, packet_bytes;
	struct {
		uint64_t at; // clock_now
		uint8_t level;
		bool copies;
		enum phone_quality_why why;
	} levels[CALLS_LEVELS_MAX];
	unsigned level_count;
	bool lies;
	uint64_t bytes_sent; // with IP and UDP
};

struct calls_options {
	unsigned pairs;
	bool second_relay;
	bool links;       // they change, and voice adapts to them
	bool failures;    // calls_failures
	const char *only; // of these failures, those whose name begins so; NULL: all
};
extern struct calls_options calls_options;

// Changing links tell more if nothing else is on them: an hour and ten minutes, as in life.
static inline uint32_t calls_epoch_s(void)
{
	return calls_options.links || calls_options.failures ? 3600 : SIM_EPOCH_S;
}

static inline uint32_t calls_lease_s(void)
{
	return calls_options.links || calls_options.failures ? 600 : SIM_LEASE_S;
}

// ---- calls_network ----

void calls_network_open(uint64_t seed);
void calls_network_close(void);
void place_open(struct place *place, struct user *user, unsigned number, struct dice *dice);
void place_close(struct place *place);
// A datagram of a socket of the user's.
void calls_send(struct user *user, unsigned base, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size);
// From the second relay.
void calls_second_answer(const struct net_endpoint *destination, const uint8_t *data, size_t size);
// New calls begin, which are not answered yet.
void calls_forget_answers(void);
const struct net_endpoint *calls_second_relay(void);

// ---- calls_second ----

void second_open(void);
void second_alive(bool alive);
void second_receive(const struct net_endpoint *source, const uint8_t *data, size_t size);

// Writes the answer to a Binding request, and returns its size; 0: it is none.
size_t second_binding(const struct net_endpoint *source, const uint8_t *data, size_t size,
	uint8_t reply[static 128]);

// ---- calls_mesh ----

void calls_mesh_open(void);
void calls_mesh_close(void);
struct net_endpoint calls_mesh_address(unsigned relay);
struct phone_relay calls_mesh_relay(unsigned relay);
// Returns the relay at that address, or -1.
int calls_mesh_number(const struct net_endpoint *address);
// Takes a datagram from the network.
void calls_mesh_receive(
	unsigned relay, const struct net_endpoint *source, const uint8_t *data, size_t size);
// Takes a datagram that is not for the relay's circuits, or has come out of one.
void calls_mesh_serve(
	unsigned relay, const struct net_endpoint *source, const uint8_t *data, size_t size);
// Returns false if the trunk between two relays loses all in this direction.
bool calls_mesh_passes(unsigned from, unsigned to);
void calls_mesh_cut(unsigned from, unsigned to);
void calls_mesh_kill(unsigned relay);
// Ends the relay's calls and circuits, as the deadline of a drain does, and refuses new ones.
void calls_mesh_drain(unsigned relay);

// ---- calls_hops ----

void hops_open(void);
void hops_close(void);
const uint8_t *hops_secret(unsigned relay);
void hops_receive(
	unsigned relay, const struct net_endpoint *source, const uint8_t *data, size_t size);
// Sends a relay's datagram to a host, or into a circuit.
void hops_send(unsigned relay, const struct net_endpoint *to, const uint8_t *data, size_t size);
void hops_kill(unsigned relay);
void hops_drain(unsigned relay);
// Returns the middle relay that has passed the last small cell.
unsigned hops_middle(void);

// ---- calls_user ----

// configure: sets the relays in user->config and user->card. NULL: the simulation's relays.
void user_open(
	struct user *user, unsigned number, uint64_t seed, void (*configure)(struct user *user));
// Sends all through circuits from now on, and calls the peer when they are ready.
void user_call_hidden(struct user *user, const struct hidden_config *config);
// Ends the user's program. Its places stay until user_close.
void user_stop(struct user *user);
void user_close(struct user *user);
void user_listen(struct user *user);
void user_call(struct user *user);
void user_answer(struct user *user);
void user_hang_up(struct user *user);
void user_move(struct user *user);
void user_withdraw(struct user *user);
void user_receive(struct user *user, unsigned base, const struct net_endpoint *source,
	const uint8_t *data, size_t size);
// Frames the peer said from that time on that have not come, and when it said the first and the
// last of them; those of the last ms do not count.
unsigned user_missing(const struct user *user, uint64_t since_us, unsigned slack_ms,
	uint64_t *first_us, uint64_t *last_us);
// 0 none, 1 relay, 2 direct, 3 both.
unsigned user_path_class(const struct user *user);

// ---- calls_theory ----

// Whether what two places are lets frames go directly, in both directions.
bool theory_direct(const struct place *a, const struct place *b);

// ---- calls_scenario ----

void calls_run(void);
// Everything goes on for so long.
void calls_phase(const char *name, uint64_t for_us);
// One of the pair calls the other within two seconds, and is answered within five.
void calls_begin(unsigned pair);
void calls_require_alive(const struct user *user);

// ---- calls_links ----

// Calls of all users until they hang up. Everything is drawn from the dice.
void links_run(struct user *users, unsigned count, struct dice *dice);

// ---- calls_failures ----

// Plays one call for each kind of path and each failure.
void failures_run(void);

// ---- calls_liars ----

// From now on this user's phone acts, until the next call; NULL: no liar's.
void liars_act(struct user *user);

// Counts, for printing.
#define CALLS_COUNTS(X)                                                                            \
	X(datagrams)                                                                               \
	X(direct)                                                                                  \
	X(calls)                                                                                   \
	X(direct_calls)                                                                            \
	X(relayed_calls)                                                                           \
	X(searched_calls) /* direct where the usual checks find no way */                          \
	X(moves)                                                                                   \
	X(rebindings)                                                                              \
	X(cuts)                                                                                    \
	X(control_kills)                                                                           \
	X(relay_kills)                                                                             \
	X(second_kills)                                                                            \
	X(switches)                                                                                \
	X(both)                                                                                    \
	X(frames)                                                                                  \
	X(frames_lost)                                                                             \
	X(falls) /* of levels, on links that stayed as they were */                                \
	X(checked)
#define CALLS_ENUM_COUNT(name) CALLS_##name,
enum calls_count { CALLS_COUNTS(CALLS_ENUM_COUNT) CALLS_COUNT_COUNT };
extern uint64_t calls_counts[CALLS_COUNT_COUNT];
