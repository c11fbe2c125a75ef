// SPDX-License-Identifier: BSD-3-Clause
// What the files of relay-front share. Each thread has a struct front with an epoll and clients of
// its own (threads.c). Nothing here waits for a client.
#pragma once

#include "front/api/messages.h"
#include "edge/pacer.h"
#include "front/queue.h"
#include "dataplane/api/front.h"
#include "lib/rate/gather.h"
#include "lib/wire/stream.h"

#include <sys/queue.h>

#include <stddef.h>
#include <stdint.h>

struct kept_request; // requests.c
struct metrics;      // metrics.h
struct tls_session;  // tls.h
struct tls_store;
struct thread; // threads.c
struct uring;  // uring.h

enum {
	TICK_MS = 100,
	LOOP_BATCH = 256,        // most events, and messages of a ring, in one turn
	FIRST_MS = 10000,        // until the first message
	SILENT_MS = 60000,       // without an allocation
	STUCK_MS = 30000,        // nothing could be sent
	REQUEST_MS = 39500,      // until a client gives a request up (RFC 8489 6.2.2)
	UNASKED_MAX = 16 * 1024, // the most for client.unasked
	PREFIXES = 1 << 16,      // places of counters; two prefixes may share one
	// Listeners: one for each listen address and port, then those of [front] listen.
	LISTENERS_OF_PORTS = FRONT_LISTEN_MAX * FRONT_PORTS_MAX,
	LISTENERS_MAX = LISTENERS_OF_PORTS + FRONT_EXTRA_MAX,
};

enum client_state : uint8_t {
	CLIENT_NEW,       // its first bytes are looked at, and stay in the socket
	CLIENT_PROXY,     // a proxy has not yet sent its whole header
	CLIENT_WAITS,     // for its turn to shake hands
	CLIENT_HANDSHAKE, // of TLS
	CLIENT_SECRET,    // by TLS, before its first message
	CLIENT_OPEN,      // its datagrams are relayed
	CLIENT_PAGE,      // HTTP
	CLIENT_TUNNEL,    // HTTP that is copied to and from a server
	CLIENT_CLOSED,    // freed at the end of the turn
};

// One connection.
struct client {
	struct client *next;      // of the same bucket
	TAILQ_ENTRY(client) link; // in one list: to be flushed, to shake hands, or to be freed
	struct tls_session *tls;
	uint8_t *partial; // what has come of a datagram or a request that is not whole
	uint32_t partial_length;
	int fd;
	int tunnel; // only in CLIENT_TUNNEL
	uint32_t slot;
	struct net_address address;
	uint16_t port;
	uint16_t worker, prefix;
	uint16_t wanted;  // bytes in the socket before epoll tells of them
	uint16_t unasked; // bytes that may be written without asking unsent_room
	uint8_t listen, way;
	enum client_state state;
	enum stream_kind kind;
	bool listed;  // in the flush list
	bool blocked; // epoll tells when it can be written
	bool once;    // epoll tells of each segment once (EPOLLET)
	bool proxied; // the address is from a PROXY header
	bool pins;    // it wants the TLS key of relay-services, so a tunnel would look forged
	uint16_t requests_cost;        // of `requests`, in bytes
	struct kept_request *requests; // the oldest first; NULL: none
	struct queue queue;
	uint64_t deadline_ms;             // of silence
	uint64_t until_ms;                // of its allocation; 0: it has none
	uint64_t stuck_ms;                // since when nothing could be sent; 0: it can
	uint64_t connected_ms;            // when
	uint32_t drops[FRONT_DROP_COUNT]; // that its worker has yet to be told
};

TAILQ_HEAD(client_list, client);
TAILQ_HEAD(network_list, waiting_network);

// The clients of one network that wait for a handshake, the oldest first.
struct waiting_network {
	struct client_list clients;
	struct network_list *list; // that it is in; NULL: no client waits
	TAILQ_ENTRY(waiting_network) link;
};

struct listener {
	int fd; // -1: none
	uint8_t listen, way;
	bool paused; // until the next tick
};

// What the limits count, for all threads together.
struct front_limits {
	uint8_t hash_key[16];                 // written once
	_Atomic uint32_t live;                // connections that have not ended
	_Atomic uint32_t prefixes[PREFIXES];  // of each
	_Atomic uint8_t handshakes[PREFIXES]; // of each in this second
	uint64_t handshakes_until;            // when that ends; main thread
	struct pacer pacer;                   // of handshakes and pages; workers count the rest
};

// links.c: a thread's rings to and from the workers
struct links {
	int wake; // pipe: readable when a worker has rung; -1: none
	uint32_t workers, next;
	uint64_t far_workers; // a bit for each that gets no new connections (numa.h)
	uint32_t latency_us;  // of the last message of a worker
	uint8_t ways;         // before the first of ours (struct front_welcome)
	bool full;            // a client had to wait in this turn, since its worker is behind
	struct front_link {
		struct front_rings rings;
		int wake;
		bool told;
	} worker[FRONT_WORKERS_MAX];
};

struct front {
	int epoll;
	uint64_t now_ms;
	uint64_t fed_ms;                                // when the watchdog was fed
	const char *run;                                // folder of the sockets
	_Atomic uint64_t counters[FRONT_COUNTER_COUNT]; // this thread: w, main thread: ro

	// threads.c
	unsigned number;  // of this thread. 0: the main one, which alone has what is marked (*)
	unsigned threads; // 0: not known before there are settings
	struct thread *others; // (*)
	struct thread *self;   // NULL in the main thread
	struct front_limits *limits;

	// control.c: the control plane (*), whose settings each thread has
	struct {
		int fd;
		uint64_t again_ms, told_ms;
		int fixed_descriptors; // in use when the front last had no connection
		bool is_paced;         // the control plane wants CONTROL_SENT
		bool whole;            // settings and all certificates have come
		struct front_settings settings, coming;
		struct tls_store *store; // that is coming
		uint32_t missing;        // certificates
		int certificate_error;
	} control;

	struct links links;
	_Atomic bool links_broken; // a worker has written nonsense
	// links.c (*)
	struct {
		int fd; // -1: none
		uint64_t again_ms;
		int error;
		unsigned threads;      // that have rings
		bool asked;            // for those of the next one
		uint64_t key;          // of front_thread
		uint64_t gap_until_ms; // when a gap ends all connections
	} dataplane;

	// gap.c
	struct {
		bool lasts;
		uint32_t unnamed;      // slots that the new dataplane has not heard of
		struct client *closed; // copies of the clients that have left meanwhile
	} gap;

	// nap.c
	struct {
		struct gather gather; // in nanoseconds
		uint64_t datagrams;   // until the end of the last turn
		bool backlog;         // this turn may have left work behind
	} nap;

	struct uring *uring; // NULL: this thread has none

	int services; // services.c: the connection to relay-services; -1: none

	// handover.c (*)
	struct {
		enum handover_state {
			HANDOVER_NONE,
			HANDOVER_COMES,  // the new one waits for settings and rings,
			HANDOVER_ASKS,   // for the listening sockets,
			HANDOVER_TAKES,  // and for the other one to stop listening
			HANDOVER_GIVES,  // the old one still listens,
			HANDOVER_LEAVES, // and does not any more
		} state;
		int fd;     // to the other one; -1: none
		int caller; // pipe: of the process that started the new one; -1: none
		uint64_t until_ms;
		uint64_t alone_ms; // when the new one stops looking for an old one; 0: not set yet
	} handover;
	int signals;       // a signalfd
	bool done, failed; // it is time to stop

	// accept.c (*)
	struct listener listeners[LISTENERS_MAX];
	int port_errors[FRONT_PORTS_MAX], extra_errors[FRONT_EXTRA_MAX];
	uint64_t listen_again_ms, warn_again_ms;

	// clients.c
	struct client **slots, **buckets;
	uint32_t *free_slots;
	uint32_t slots_used, free_count, scan;
	uint32_t scan_left; // slots whose deadlines are due for a check
	struct client_list flush, dead;

	// handshakes.c
	struct {
		int epoll;              // of the waiting clients
		int running;            // the epoll of the clients in CLIENT_HANDSHAKE
		bool is_due, is_behind; // that epoll may have events; it had a full turn's
		struct waiting_network *networks;   // PREFIXES of them
		struct network_list ready, limited; // limited: at their rate, until the next tick
		int64_t left_ns;                    // of CPU time in this tick
	} handshakes;

	struct tls_store *tls;   // for new connections; NULL: none
	struct metrics *metrics; // (*)
};

// Tags of epoll beside pointers to clients.
enum front_tag {
	TAG_CONTROL = 1,
	TAG_LINKS,
	TAG_WAKE,
	TAG_SIGNALS,
	TAG_METRICS,
	TAG_HANDOVER,
	TAG_ORDERS,
	TAG_WAITING,
	TAG_LISTENERS = 16,
	TAG_END = 4096
};

static inline void count_more(struct front *front, enum front_counter counter, unsigned more)
{
	_Atomic uint64_t *at = &front->counters[counter];
	atomic_store_explicit(
		at, atomic_load_explicit(at, memory_order_relaxed) + more, memory_order_relaxed);
}

static inline void count(struct front *front, enum front_counter counter)
{
	count_more(front, counter, 1);
}

// ---- loop.c ----
uint64_t front_clock(void);
// Until front->done.
void front_serve(struct front *front);
// Adds fd to the epoll of its tag, or changes its events. Returns 0 or a negative errno.
int front_watch(const struct front *front, int fd, uint64_t tag, uint32_t events, bool anew);
void front_say(int priority, const char *format, ...) __attribute__((format(printf, 2, 3)));

// ---- nap.c ----
// Returns the nanoseconds to nap, or 0. The loop calls it once, at the end of each turn.
uint64_t nap_length(struct front *front, uint64_t now_ns);

// ---- threads.c ----
// Starts the further threads, or as many of them as there can be.
void threads_start(struct front *front, unsigned count);
// Settings and certificates have changed.
void threads_tell(struct front *front);
// Rings for a thread, which owns them from now on, and frees the struct. False: no memory, and they
// stay the caller's.
bool threads_link(struct front *front, unsigned number, struct links *links);
// Calls the function in each thread, in this one at once.
void threads_call(struct front *front, void (*function)(struct front *front));
// Takes the descriptor of a new client, which may belong to another thread.
void threads_give(struct front *front, const struct client *client);
// Wakes threads that were told something.
void threads_flush(struct front *front);
void threads_end(struct front *front);
// Whether one of them cannot use its rings.
bool threads_broken(const struct front *front);
// Of all threads.
uint64_t threads_count(const struct front *front, enum front_counter counter);
// In one of them: the main thread has told it something.
void threads_ready(struct front *front);

// ---- control.c ----
void front_control_tick(struct front *front);
void front_control_ready(struct front *front);

// ---- links.c ----
void links_tick(struct front *front);
void links_ready(struct front *front);
// Whether this thread has rings.
[[nodiscard]] bool links_open(const struct front *front);
// Whether all threads have some.
bool links_complete(const struct front *front);
// Tells if new connections are accepted: all threads have rings, or wait for the next dataplane.
bool links_accept(const struct front *front);
// Returns the thread that serves a client.
unsigned links_thread(const struct front *front, const struct client *client);
// Takes rings over. 0 or -errno.
int links_adopt(struct front *front, const struct links *links);
// The worker for a new client.
uint16_t links_choose(struct front *front);
// A datagram of the client, or its end. False: dropped. While there is no room, its bytes can wait
// in the socket.
bool links_have_room(const struct front *front, const struct client *client);
bool links_send(struct front *front, const struct client *client, enum front_kind kind,
	const uint8_t *datagram, uint32_t length);
// Takes in what workers have for clients. Returns how many datagrams.
unsigned links_receive(struct front *front);
// Wakes workers that were told something.
void links_flush(struct front *front);
// Before a sleep. False: there is something.
bool links_announce(struct front *front);
void links_awake(struct front *front, bool rung);

// ---- gap.c ----
void gap_begin(struct front *front);
// Remembers a client that leaves during a gap, so that its allocation ends right after it.
void gap_note_closed(struct front *front, const struct client *client);
// Ends the gap, with new rings or without any.
void gap_end(struct front *front);
// Names some connections to the new dataplane. Returns true if more are due.
bool gap_work(struct front *front);

// ---- requests.c ----
// Copies a STUN message of the client, if it is a request that the relay answers.
void requests_keep(struct client *client, const uint8_t *bytes, size_t length, uint64_t now_ms);
// Stops the repeats of this STUN response's request. Returns false if that has its answer already.
[[nodiscard]] bool requests_note_answer(
	struct client *client, const uint8_t *response, size_t length, uint64_t now_ms);
// Sends the requests again that are due, and forgets those that the client has given up.
void requests_repeat(struct front *front, struct client *client);
void requests_clear(struct client *client);

// ---- services.c ----
// Gives relay-services the client's socket, or an end of its tunnel. 0; -ENOTCONN: relay-services
// does not run; others: it takes none now.
int services_give(struct front *front, const struct client *client, int fd);

// ---- tunnel.c ----
enum tunnel_server : uint8_t { TUNNEL_SERVICES, TUNNEL_CREDENTIALS };
// Passes on the beginning of a request, and all that follows. Returns false if relay-services does
// not run.
bool tunnel_begin(struct front *front, struct client *client, enum tunnel_server server,
	const uint8_t *request, size_t length);
void tunnel_ready(struct front *front, struct client *client);

// ---- accept.c ----
void accept_tick(struct front *front);
void accept_ready(struct front *front, unsigned listener);
void accept_close(struct front *front);
// The listening sockets, which stay ours. Returns how many.
unsigned accept_list(const struct front *front, int out[static LISTENERS_MAX]);
// Takes a listening socket over, if it is for one of our addresses and ports.
void accept_adopt(struct front *front, int fd);

// ---- origin.c ----
// Takes the descriptor of an accepted connection. dialled: the listener's address.
void origin_find(struct front *front, struct client *client, const struct net_address *dialled);
// Reads the header of a connection in CLIENT_PROXY. ended: no more bytes will come.
void origin_ready(struct front *front, struct client *proxy, bool ended);

// ---- handover.c ----
// Returns only in the new front: 0 or -errno.
int handover_fork(struct front *front);
void handover_tick(struct front *front);
void handover_ready(struct front *front);
// Reads a signal. SIGUSR1 brings a replaced front back, and the others end the process.
void handover_signalled(struct front *front);
// The control plane has passed on that another front wants to replace this one, with a way to it.
void handover_asked(struct front *front, int fd);

// ---- clients.c ----
// limits: of the other threads; NULL: this one makes them. 0 or -errno.
[[nodiscard]] int clients_open(struct front *front, struct front_limits *limits);
// Takes the descriptor. NULL: there is no room, and it is closed.
struct client *clients_add(struct front *front, const struct client *from);
struct client *clients_find(const struct front *front, const struct front_message *message);
// Asks the CPU for the memory that serving these clients needs, so that the cache misses overlap.
void clients_prefetch(struct client *const *clients, unsigned count);
// The same for the clients of a ring's next messages.
void clients_prefetch_ring(const struct front *front, struct front_ring ring);
// Ends the connection; it is freed by clients_bury.
void clients_end(struct front *front, struct client *client, enum front_counter reason);
void clients_end_all(struct front *front);
void clients_list(struct front *front, struct client *client);
void clients_bury(struct front *front);
void clients_tick(struct front *front);
// Does a bounded part of the work that clients_tick has made due. Returns true if some may be left.
bool clients_work(struct front *front);
// Closed without a reason to count.
#define FRONT_COUNT_none FRONT_COUNTER_COUNT

// ---- batches.c ----
// Reads from at most LOOP_BATCH clients that epoll has found readable.
void batches_read(struct front *front, struct client *const *clients, unsigned count);
// Writes to the clients that clients_list has named.
void batches_flush(struct front *front);

// ---- handshakes.c ----
// Returns 0 or -errno.
[[nodiscard]] int handshakes_open(struct front *front);
// Ends some of the waiting clients that have given up.
void handshakes_ready(struct front *front);
// Returns true if the client may shake hands now. Otherwise it queues the client.
bool handshakes_admit(struct front *front, struct client *client);
// Takes a client out of its queue.
void handshakes_leave(struct front *front, struct client *client);
// Begins a few of the waiting handshakes. Returns true if more may be due.
bool handshakes_work(struct front *front);
void handshakes_tick(struct front *front);

// ---- client.c ----
// Read and write once, by TLS or not. Return the number of bytes, or a negative errno.
ssize_t client_read(struct client *client, uint8_t *bytes, size_t room);
ssize_t client_write(struct client *client, const uint8_t *bytes, size_t length);
// Copies bytes into `partial`, which is empty. Returns false without memory.
bool client_keep(struct client *client, const uint8_t *bytes, size_t length);
// Serves bytes that the caller has read from the socket. If `received` is NULL, it reads the
// socket.
void client_receive(
	struct front *front, struct client *client, const uint8_t *received, size_t size);
void client_ready(struct front *front, struct client *client, uint32_t events);
// A datagram from the relay.
void client_take(
	struct front *front, struct client *client, const uint8_t *datagram, uint16_t length);
// Drops the datagrams that have waited too long for the client.
void client_expire(struct front *front, struct client *client);
void client_flush(struct front *front, struct client *client);
// Until when the client has an allocation; 0: it has none.
void client_set_allocation(struct front *front, struct client *client, uint64_t until_ms);
void client_shake(struct front *front, struct client *client);
