// SPDX-License-Identifier: BSD-3-Clause
// Files, in chunks: they are announced on the event loop, which takes them from the sender's
// credit. Their data goes block by block between the connection and the disk, on threads of the
// HTTP server or of the store in Ceph. Only the end of a piece comes to the loop again, to be
// synced.
#include "services/server.h"

#include "lib/wire/native.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// One request for data.
struct transfer {
	struct store_file *file;
	struct services_range range; // of the chunk
	uint32_t begun;              // of a GET: when the last block had gone; server_time
	uint32_t filled;             // of a PUT: bytes in `block`
	uint32_t wanted;             // of a GET: the number of `block`
	int result;                  // of reading it; -EINPROGRESS until then
	uint8_t block[STORE_BLOCK_ROOM];
};

static void refuse(const struct server *server, struct exchange *exchange, int result)
{
	if (result == -ESTALE)
		result = -ENOENT;
	if (result == -EEXIST)
		server_refuse(server, exchange, 409, SERVICES_CONFLICT, 0);
	else
		server_refuse_store(server, exchange, result);
}

static void answer_stored(struct exchange *exchange, uint32_t bytes)
{
	enum { SIZE = 4 };
	const struct services_stored stored = {.bytes = bytes};
	uint8_t *body = malloc(SIZE);
	exchange_answer(exchange, body ? 200 : 503, body,
		body ? services_stored_build(body, SIZE, &stored) : 0);
}

// ---- announcing ----

void blobs_check_announce(const struct server *server, struct exchange *exchange)
{
	const uint32_t now = server_epoch(server);
	struct services_chunk chunk;
	if (services_chunk_parse(exchange->body, exchange->size, &chunk) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (!credit_good(server, exchange, chunk.credit))
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
	else if (chunk.epoch > now || chunk.epoch + SERVICES_CHUNK_EPOCHS <= now)
		server_refuse(server, exchange, 404, SERVICES_NOT_FOUND, 0);
}

static void announced(void *context, const struct store_filed *filed)
{
	struct exchange *exchange = context;
	struct services_chunk chunk;
	services_chunk_parse(exchange->body, exchange->size, &chunk);
	if (!filed->is_new)
		credit_refund(exchange->server, exchange, chunk.credit,
			services_chunk_size(chunk.size) / 1024);
	if (filed->result == 0)
		answer_stored(exchange, filed->stored);
	else // the store's folder may be gone
		refuse(exchange->server, exchange, filed->result == -ENOENT ? -EIO : filed->result);
}

void blobs_run_announce(struct server *server, struct exchange *exchange)
{
	struct services_chunk chunk;
	services_chunk_parse(exchange->body, exchange->size, &chunk);
	// Whether it is there already, only the disk knows.
	if (!credit_take(server, exchange, chunk.credit, services_chunk_size(chunk.size) / 1024,
		    ROOM_FILES))
		return;
	int result = store_file_announce(server->store, &chunk, announced, exchange);
	if (result != 0)
		announced(exchange, &(struct store_filed){.result = result});
}

// ---- leaving data ----

// Without Content-Range, the body is the whole chunk. size: the chunk's; becomes what the client
// says. False: the header is malformed.
static bool read_range(
	const struct exchange *exchange, struct services_range *range, uint32_t *size)
{
	const char *length = exchange_header(exchange, "Content-Length");
	const char *text = exchange_header(exchange, "Content-Range");
	const uint32_t bytes = length ? (uint32_t)strtoul(length, NULL, 10) : *size;
	*range = (struct services_range){.end = bytes};
	*size = bytes;
	return (!text || services_content_range_parse(text, range, size) == 0) &&
	       range->begin % SERVICES_BLOCK_SIZE == 0 && range->end % SERVICES_BLOCK_SIZE == 0 &&
	       range->begin < range->end && (!length || bytes == range->end - range->begin);
}

static void open_written(struct exchange *exchange)
{
	const struct server *server = exchange->server;
	struct services_chunk_path path;
	struct services_range range = {0};
	struct transfer *transfer = calloc(1, sizeof(*transfer));
	exchange->transfer = transfer;
	if (!transfer) {
		refuse(server, exchange, -EAGAIN);
		return;
	}
	int result = services_chunk_path_parse(exchange->path, &path) == 0
			     ? store_file_open(server->store, &path, true, &transfer->file)
			     : -ENOENT;
	const uint32_t whole = result == 0 ? store_file_size(transfer->file) : 0;
	uint32_t size = whole;
	if (result != 0)
		refuse(server, exchange, result);
	else if (!read_range(exchange, &range, &size) || size != whole)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (range.begin != store_file_stored(transfer->file))
		server_refuse(server, exchange, 409, SERVICES_CONFLICT,
			store_file_stored(transfer->file));
	transfer->range = range;
	sodium_memzero(&path, sizeof(path));
}

static void begin_put(const struct server *server, struct exchange *exchange)
{
	(void)server;
	exchange_defer(exchange, open_written);
}

static void write_block(struct exchange *exchange)
{
	const int result = store_file_write(exchange->transfer->file, exchange->transfer->block);
	if (result == -EFBIG)
		server_refuse(exchange->server, exchange, 413, SERVICES_WRONG_SIZE, 0);
	else if (result != 0)
		refuse(exchange->server, exchange, result == -ESTALE ? -EAGAIN : result);
}

static void take_data(
	const struct server *server, struct exchange *exchange, const uint8_t *data, size_t size)
{
	struct transfer *transfer = exchange->transfer;
	(void)server;
	while (size > 0 && !exchange->status) {
		const size_t room = SERVICES_BLOCK_SIZE - transfer->filled;
		const size_t part = size < room ? size : room;
		memcpy(transfer->block + transfer->filled, data, part);
		transfer->filled = (transfer->filled + (uint32_t)part) % SERVICES_BLOCK_SIZE;
		data += part;
		size -= part;
		if (transfer->filled == 0)
			exchange_defer(exchange, write_block);
	}
}

void blobs_check_put(const struct server *server, struct exchange *exchange)
{
	const struct services_range *range = &exchange->transfer->range;
	if (exchange->size != range->end - range->begin)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
}

static void finished(void *context, const struct store_filed *filed)
{
	struct exchange *exchange = context;
	if (filed->result != 0)
		refuse(exchange->server, exchange, filed->result);
	else if (filed->stored == filed->size)
		exchange_answer(exchange, 204, NULL, 0);
	else
		answer_stored(exchange, filed->stored);
}

void blobs_run_put(struct server *server, struct exchange *exchange)
{
	struct transfer *transfer = exchange->transfer;
	int result = store_file_finish(server->store, transfer->file, finished, exchange);
	if (result == 0)
		transfer->file = NULL;
	else // the client comes by another connection already
		refuse(server, exchange, result == -ESTALE ? -EAGAIN : result);
}

static void end_transfer(struct exchange *exchange)
{
	store_file_close(exchange->transfer->file);
	free(exchange->transfer);
	exchange->transfer = NULL;
}

const struct route_stream blobs_put_stream = {
	.room = sizeof(struct transfer),
	.begin = begin_put,
	.take = take_data,
	.end = end_transfer,
};

// ---- fetching data ----

static void read_block(struct exchange *exchange)
{
	struct transfer *transfer = exchange->transfer;
	transfer->result = store_file_read(transfer->file, transfer->wanted, transfer->block);
}

static ssize_t read_data(struct exchange *exchange, size_t at, uint8_t *out, size_t room)
{
	struct transfer *transfer = exchange->transfer;
	const uint32_t place = transfer->range.begin + (uint32_t)at, now = server_time();
	const uint32_t from = place % SERVICES_BLOCK_SIZE;
	size_t size = SERVICES_BLOCK_SIZE - from;
	if (now > transfer->begun + HTTP_BLOCK_S)
		return -1;
	if (transfer->wanted != place / SERVICES_BLOCK_SIZE) {
		transfer->wanted = place / SERVICES_BLOCK_SIZE;
		transfer->result = -EINPROGRESS;
		exchange_defer(exchange, read_block);
	}
	if (transfer->result != 0)
		return transfer->result == -EINPROGRESS ? 0 : -1;
	size = size < room ? size : room;
	size = size < transfer->range.end - place ? size : transfer->range.end - place;
	memcpy(out, transfer->block + from, size);
	transfer->begun = now;
	return (ssize_t)size;
}

static void answer_data(const struct server *server, struct exchange *exchange)
{
	struct transfer *transfer = exchange->transfer;
	const uint32_t size = store_file_size(transfer->file);
	const char *text = exchange_header(exchange, "Range");
	const int result = text ? services_range_parse(text, size, &transfer->range) : -EBADMSG;
	if (result == -ERANGE) {
		server_refuse(server, exchange, 416, SERVICES_WRONG_SIZE, size);
		return;
	}
	if (result != 0)
		transfer->range = (struct services_range){.end = size};
	transfer->begun = server_time();
	transfer->wanted = transfer->range.begin / SERVICES_BLOCK_SIZE;
	read_block(exchange);
	// A damaged block is gone for good. A failed read may work later.
	if (transfer->result != 0) {
		refuse(server, exchange, transfer->result == -EBADMSG ? -ENOENT : transfer->result);
		return;
	}
	if (result == 0)
		services_content_range_build(exchange->content_range, &transfer->range, size);
	exchange->read = read_data;
	exchange_answer(exchange, result == 0 ? 206 : 200, NULL,
		transfer->range.end - transfer->range.begin);
}

static void open_read(struct exchange *exchange)
{
	const struct server *server = exchange->server;
	struct services_chunk_path path;
	struct transfer *transfer = exchange->transfer = calloc(1, sizeof(*transfer));
	int result = !transfer ? -EAGAIN
		     : services_chunk_path_parse(exchange->path, &path) == 0
			     ? store_file_open(server->store, &path, false, &transfer->file)
			     : -ENOENT;
	if (result == 0)
		answer_data(server, exchange);
	else
		refuse(server, exchange, result);
	sodium_memzero(&path, sizeof(path));
}

void blobs_check_get(const struct server *server, struct exchange *exchange)
{
	(void)server;
	exchange_defer(exchange, open_read);
}

const struct route_stream blobs_get_stream = {
	.room = sizeof(struct transfer) + SERVICES_BLOCK_SIZE, // that of the HTTP server
	.end = end_transfer,
};

// ---- deleting ----

void blobs_check_delete(const struct server *server, struct exchange *exchange)
{
	struct services_chunk_path path;
	if (services_chunk_path_parse(exchange->path, &path) != 0)
		server_refuse(server, exchange, 404, SERVICES_NOT_FOUND, 0);
}

static void released(void *context, const struct store_filed *filed)
{
	struct exchange *exchange = context;
	if (filed->result == 0)
		exchange_answer(exchange, 204, NULL, 0);
	else
		refuse(exchange->server, exchange, filed->result);
}

void blobs_run_delete(struct server *server, struct exchange *exchange)
{
	struct services_chunk_path path;
	services_chunk_path_parse(exchange->path, &path);
	int result = store_file_release(server->store, &path, released, exchange);
	if (result != 0)
		refuse(server, exchange, result);
}
