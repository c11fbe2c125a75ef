// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes the connections of running calls in batches (uring.h). A connection that needs
// more than one read or write in a turn is left to client.c.
#include "front/private.h"

#include "front/tls.h"
#include "front/uring.h"

#include <sodium.h>
#include <sys/epoll.h>

#include <errno.h>
#include <stdlib.h>

enum {
	READS = 16,
	READ_SIZE = 2048,
	SHORTEST_DATAGRAM = 4,
	WRITE_SIZE = 16 * 1024, // one record
	WRITES_SIZE = 64 * 1024,
};
static_assert(READS * READ_SIZE / SHORTEST_DATAGRAM * FRONT_ALIGN <= FRONT_RING / 2,
	"what a batch has read fits into a ring that has room");

struct batch {
	unsigned count;
	size_t used; // of `bytes`
	struct client *clients[URING_BATCH];
	struct uring_transfer transfers[URING_BATCH];
	uint8_t bytes[WRITES_SIZE];
};
static_assert(READS * READ_SIZE <= WRITES_SIZE, "both use it");

// Empty between two calls, and without plaintext.
static thread_local struct batch batch;

static void add(struct client *client, size_t length)
{
	batch.clients[batch.count] = client;
	batch.transfers[batch.count++] = (struct uring_transfer){
		.fd = client->fd, .length = (uint32_t)length, .bytes = batch.bytes + batch.used};
	batch.used += length;
}

// ---- in ----

static void read_all(struct front *front)
{
	uring_run(front->uring, false, batch.transfers, batch.count);
	for (unsigned i = 0; i < batch.count; i++) {
		const struct uring_transfer *read = &batch.transfers[i];
		const bool is_plain = !batch.clients[i]->tls;
		if (read->result <= 0)
			continue;
		client_receive(front, batch.clients[i], read->bytes, (size_t)read->result);
		if (is_plain)
			sodium_memzero(read->bytes, (size_t)read->result);
	}
	// The socket may have more, or has ended.
	for (unsigned i = 0; i < batch.count; i++) {
		const int result = batch.transfers[i].result;
		if (result == READ_SIZE || (result <= 0 && result != -EAGAIN))
			client_ready(front, batch.clients[i], EPOLLIN);
	}
	batch.count = 0;
	batch.used = 0;
}

void batches_read(struct front *front, struct client *const *clients, unsigned count)
{
	struct client *others[LOOP_BATCH];
	unsigned other_count = 0;
	for (unsigned i = 0; i < count; i++) {
		struct client *client = clients[i];
		if (client->state != CLIENT_OPEN || client->partial ||
			(client->tls && !tls_is_between_records(client->tls)) ||
			!links_have_room(front, client)) {
			others[other_count++] = client;
			continue;
		}
		add(client, READ_SIZE);
		if (batch.count == READS)
			read_all(front);
	}
	read_all(front);
	for (unsigned i = 0; i < other_count; i++)
		client_ready(front, others[i], EPOLLIN);
}

// ---- out ----

// Keeps what the socket has not taken. Returns false if the connection is broken.
static bool keep_unsent(struct client *client, const struct uring_transfer *write)
{
	const size_t sent = write->result > 0 ? (size_t)write->result : 0;
	if (client->tls)
		return tls_sent(client->tls, write->bytes, write->length, write->result) == 0;
	return (write->result >= 0 || write->result == -EAGAIN) &&
	       queue_return(&client->queue, write->bytes + sent, write->length - sent);
}

static void write_all(struct front *front)
{
	uring_run(front->uring, true, batch.transfers, batch.count);
	for (unsigned i = 0; i < batch.count; i++) {
		const struct uring_transfer *write = &batch.transfers[i];
		struct client *client = batch.clients[i];
		const bool is_plain = !client->tls;
		if (write->result != (int)write->length) {
			if (keep_unsent(client, write))
				client_flush(front, client);
			else
				clients_end(front, client, FRONT_COUNT_none);
		}
		if (is_plain)
			sodium_memzero(write->bytes, write->length);
	}
	batch.count = 0;
	batch.used = 0;
}

// Puts all that waits for a client into the batch. Returns false if one write cannot take it.
static bool stage(struct front *front, struct client *client)
{
	static thread_local uint8_t plaintext[WRITE_SIZE];
	const size_t length = client->queue.bytes;
	if (client->state != CLIENT_OPEN || client->blocked || length == 0 ||
		length > client->unasked ||
		length > (client->tls ? tls_seal_room(client->tls) : WRITE_SIZE))
		return false;
	if (batch.count == URING_BATCH || batch.used + length + TLS_SEAL_ADDS > WRITES_SIZE)
		write_all(front);
	uint8_t *out = batch.bytes + batch.used;
	ssize_t size = (ssize_t)queue_take(&client->queue, client->tls ? plaintext : out, length);
	if (client->tls) {
		size = tls_seal(client->tls, plaintext, length, out);
		sodium_memzero(plaintext, length);
	}
	if (size < 0)
		clients_end(front, client, FRONT_COUNT_none);
	else
		add(client, (size_t)size);
	return true;
}

void batches_flush(struct front *front)
{
	while (!TAILQ_EMPTY(&front->flush)) {
		struct client *client = TAILQ_FIRST(&front->flush);
		TAILQ_REMOVE(&front->flush, client, link);
		client->listed = false;
		if (!stage(front, client))
			client_flush(front, client);
	}
	write_all(front);
}
