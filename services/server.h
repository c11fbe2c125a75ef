// SPDX-License-Identifier: BSD-3-Clause
// The HTTPS server of relay-services, the daemon that stores offline messages, prekeys and files.
// The server is closed and reopened when the settings change.
//
// Each HTTP route has a `check` function, which runs on the HTTP threads. It may read only the
// constant members of struct server. The other members belong to the event loop's thread.
//
// Terms:
// - letter: an offline message;
// - exchange: one HTTP request and its answer;
// - source: the IP network, or the other relay, from which a request comes;
// - credit: an upload allowance that the relay gives to a client;
// - forwarded request: a request that a client sends to another relay through its own relay;
// - middle relay: an intermediate hop of a forwarded request.
#pragma once

#include "services/budget.h"
#include "services/http.h"
#include "services/api/messages.h"
#include "services/names.h"
#include "services/store/store.h"
#include "services/tls_key.h"
#include "lib/wire/services.h"

#include <stdatomic.h>

struct control_link;
struct notices;
struct waiting;

// The kinds of stored data that have separate space limits. Files may use only a part of the store.
enum room { ROOM_LETTERS, ROOM_FILES, ROOMS, ROOM_NONE = ROOMS };

struct room_share {
	// An estimate of the store's total size: free space plus used space. It keeps the highest
	// value seen since the server opened.
	uint64_t whole_kib;
	uint64_t left_kib; // the free space when it was last measured, less what was admitted since
	uint64_t daily_kib; // how much one source network may store in a day
};

struct server {
	struct uv_loop_s *loop;
	struct control_link *control;
	// The next members are constant while the server is open.
	struct services_settings settings;
	// The IP addresses that all machines of this relay share (`entrances`), and those of this
	// machine (`own`). Both come from struct control_site.
	struct net_address entrances[2], own[2];
	struct tls_key *tls;
	uint16_t epochs; // for how many epochs (hours, by default) letters are kept
	// The key for hashing the IP network of a letter's sender. The store uses the hash to limit
	// each network's share of a recipient's queue. The key is random and never written to disk,
	// so the stored hashes reveal no network.
	uint8_t share_key[16];

	struct http *http;
	struct store *store;
	struct server_names names;
	struct waiting *waiting;
	struct notices *notices;
	// Tells devices of new letters by push notifications. NULL if [push] is off.
	struct wake *wake;
	struct forwards *forwards;
	struct https_routes *https_routes;
	struct target *target;
	struct exchange *middles; // HTTP requests that wait for the list of middle relays
	// Tracks how much this relay has forwarded. There is one entry for each pair (source,
	// destination relay). credit_charge_target enforces the limit.
	struct budget targets;
	struct budget credits; // KiB used of each credit (upload allowance)
	struct budget sources; // how much of its daily storage quota each network and /48 has used
	struct room_share rooms[ROOMS]; // space limits, updated every second
	// Counts the recent fetches of each user's one-time prekeys, to limit their rate.
	struct budget items;
	atomic_uint_least64_t counters[SERVICES_COUNTER_COUNT];
};

extern const struct route server_routes[];

static inline void server_count(const struct server *server, enum services_counter counter)
{
	// The counters are the only members that the HTTP server's threads change.
	atomic_fetch_add_explicit(
		&((struct server *)(uintptr_t)server)->counters[counter], 1, memory_order_relaxed);
}

// Returns the seconds since 1970.
uint32_t server_time(void);
uint32_t server_epoch(const struct server *server);

// Starts serving. The caller has set the members `settings`, `control`, `tls` and `loop`. Returns
// 0, or a negative errno and a one-line message in `error`.
[[nodiscard]] int server_open(struct server *server, char error[static STORE_ERROR_SIZE]);
// Stops serving. Runs the event loop until all requests are answered, so no callback of the loop
// may call it. Set `exits` if the process ends afterwards: waiting push notifications are then sent
// first.
void server_close(struct server *server, bool exits);
void server_tick(struct server *server);
void server_report(const struct server *server, struct services_report *report);

// Answers a request with the HTTP error `status` and a reason code (enum services_reason).
//
// If the reason is SERVICES_CREDIT_WANTED, the client must get a new credit. For that it needs the
// answer to GET /v1/node. The error includes that answer, to save a round trip.
void server_refuse(const struct server *server, struct exchange *exchange, unsigned status,
	unsigned reason, uint32_t detail);
// Refuses a request because the store has failed with this negative errno.
void server_refuse_store(const struct server *server, struct exchange *exchange, int result);

static inline bool server_has_entrance(const struct server *server)
{
	return server->entrances[0].family || server->entrances[1].family;
}

// ---- credit.c ----
size_t credit_write_node_body(const struct server *server, const struct exchange *exchange,
	uint8_t out[static SERVICES_NODE_SIZE]);
bool credit_cookie_good(
	const struct server *server, const uint8_t cookie[static SERVICES_COOKIE_SIZE]);
// Returns true if this relay has issued the credit (upload allowance), and it is still valid.
// Always returns true for a request that another relay has forwarded.
bool credit_good(const struct server *server, const struct exchange *exchange,
	const uint8_t credit[static SERVICES_CREDIT_SIZE]);
// Recomputes how much one source network may store in a day, for letters or for files. left_kib is
// the free space, and held_kib is the space that the store already uses.
void credit_set_daily_share(
	struct server *server, enum room room, uint64_t left_kib, uint64_t held_kib);
// Charges `kib` to the daily storage quota of the request's source network, and stored data also to
// that of its IPv6 /48. Also charges it to `credit`, the sender's upload allowance, unless that is
// NULL. If a limit is exceeded, answers the request with an error and returns false.
bool credit_take(struct server *server, struct exchange *exchange, const uint8_t *credit,
	uint32_t kib, enum room room);
// Gives back the amounts that credit_take has charged for a request. Call it if the request has
// stored nothing new. `credit` is the one that credit_take got, and may be NULL.
void credit_refund(
	struct server *server, struct exchange *exchange, const uint8_t *credit, uint32_t kib);
// Creates a pass: a bearer token that this relay gives to another relay. The other relay shows the
// pass in its later HTTPS requests, to authenticate itself. `source` identifies the other relay.
// The caller must already have authenticated it.
void credit_make_pass(
	const struct server *server, uint64_t source, uint8_t out[static SERVICES_CREDIT_SIZE]);
// Returns true if the relay that issued `pass` runs on several machines behind a shared IP address.
// A pass is the bearer token that credit_make_pass creates.
bool credit_pass_is_of_site(const uint8_t pass[static SERVICES_CREDIT_SIZE]);
bool credit_read_pass(const struct server *server, const uint8_t pass[static SERVICES_CREDIT_SIZE],
	uint64_t *source);
// Limits how much one source may forward to another relay (`relay`). That relay gives one daily
// quota to all our clients together, and a single source must not use it up.
//
// Returns false if the source is already over its limit. Otherwise charges `cost` to the source and
// returns true. `cost` is in fixed point: credit_part_of_day(100) is 1% of the quota.
bool credit_charge_target(struct server *server, uint64_t source,
	const uint8_t relay[static SERVICES_RELAY_ID_SIZE], uint32_t cost);
// Returns 1/parts of what a source may use in a day. The result is in the fixed-point unit in which
// the server counts the cost of a request.
uint32_t credit_part_of_day(uint32_t parts);
// Removes expired entries from the tables that track the use of credits and quotas.
void credit_tick(struct server *server);
void credit_check_node(const struct server *server, struct exchange *exchange);
void credit_check_purchase(const struct server *server, struct exchange *exchange);
void credit_run_purchase(struct server *server, struct exchange *exchange);

// ---- letters.c ----
void letters_check_put(const struct server *server, struct exchange *exchange);
void letters_run_put(struct server *server, struct exchange *exchange);
void letters_check_pull(const struct server *server, struct exchange *exchange);
void letters_run_pull(struct server *server, struct exchange *exchange);

// Starts an asynchronous read of the letters that a client's request asks for. Returns 0 if the
// read has started, and the caller must then leave the request alone. After a negative errno, the
// caller must answer the request.
int letters_pull(struct server *server, struct exchange *exchange);

// ---- prekeys.c ----
void prekeys_check_put(const struct server *server, struct exchange *exchange);
void prekeys_run_put(struct server *server, struct exchange *exchange);
void prekeys_check_take(const struct server *server, struct exchange *exchange);
void prekeys_run_bundle(struct server *server, struct exchange *exchange);
void prekeys_run_take(struct server *server, struct exchange *exchange);
void prekeys_check_left(const struct server *server, struct exchange *exchange);
void prekeys_run_left(struct server *server, struct exchange *exchange);

// ---- blobs.c ----
extern const struct route_stream blobs_put_stream, blobs_get_stream;
void blobs_check_announce(const struct server *server, struct exchange *exchange);
void blobs_run_announce(struct server *server, struct exchange *exchange);
void blobs_check_put(const struct server *server, struct exchange *exchange);
void blobs_run_put(struct server *server, struct exchange *exchange);
void blobs_check_get(const struct server *server, struct exchange *exchange);
void blobs_check_delete(const struct server *server, struct exchange *exchange);
void blobs_run_delete(struct server *server, struct exchange *exchange);

// ---- notices.c: tells online devices that a letter has arrived ----
[[nodiscard]] int notices_open(struct server *server);
void notices_close(struct server *server);
void notices_add(struct server *server, const uint8_t address[static EPOCH_ADDRESS_SIZE]);
void notices_tick(struct server *server);

// ---- waiting.c: long polls, which are pull requests that wait for a letter ----
[[nodiscard]] int waiting_open(struct server *server);
void waiting_close(struct server *server); // answers all long polls, and refuses new ones
void waiting_tick(struct server *server);
unsigned waiting_count(const struct server *server);
// Registers a request for letters as a long poll, which waits until a letter arrives. Call it
// before the first read of the store, so that no letter is missed. Returns false if too many
// requests wait.
bool waiting_add(
	struct server *server, struct exchange *exchange, const struct services_pull *pull);
// Handles a long poll for which the store has found no letter. Returns true if the request keeps
// waiting, or false if the caller must answer it now.
bool waiting_handle_empty_pull(struct exchange *exchange);
void waiting_remove(struct exchange *exchange);
// Reports a new letter for the recipient `address`. Each long poll that waits for this recipient
// reads the store again.
void waiting_wake(struct server *server, const uint8_t address[static EPOCH_ADDRESS_SIZE]);

// ---- forward.c: requests for other relays ----

extern const struct route_stream forward_stream;
[[nodiscard]] int forward_open(struct server *server);
// Answers all requests that are still being forwarded, and refuses new ones.
void forward_drain(struct server *server);
// Frees the forwarding state. Call it after all requests have ended.
void forward_close(struct server *server);
void forward_tick(struct server *server);
void forward_check(const struct server *server, struct exchange *exchange);
void forward_run(struct server *server, struct exchange *exchange);
void forward_take_piece(struct server *server, const struct forward_sender *from,
	const struct trunk_forward *forward);

// ---- middles.c: GET /v1/relays ----

void middles_check(const struct server *server, struct exchange *exchange);
void middles_run(struct server *server, struct exchange *exchange);
// Answers all requests that wait for the list of middle relays. Pass NULL if no list is available.
void middles_answer(struct server *server, const struct control_middles *middles);
void middles_tick(struct server *server);

// ---- target.c: requests that other relays have forwarded ----

[[nodiscard]] int target_open(struct server *server);
// Runs the event loop until all requests that other relays have forwarded are answered.
void target_close(struct server *server);
void target_tick(struct server *server);
void target_check(const struct server *server, struct exchange *exchange);
void target_run(struct server *server, struct exchange *exchange);
void target_take_forward(struct server *server, const struct forward_sender *from,
	const struct trunk_forward *forward);
