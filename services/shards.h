// SPDX-License-Identifier: BSD-3-Clause
// An HTTP server that consists of many small daemons of libmicrohttpd, on a thread for each core.
// To resume one connection, libmicrohttpd (0.9.75 to 1.0.1) walks all suspended connections of its
// daemon. So each daemon, a shard, gets 128 connections at most. Shards open as they are needed.
#pragma once

#include <microhttpd.h>

struct shards;

// The callbacks get `context`, and run on the server's threads.
struct shards_config {
	const char *certificate, *key; // PEM; NULL: no TLS
	unsigned silent_s;             // after which a connection ends
	MHD_AcceptPolicyCallback admits;
	MHD_NotifyConnectionCallback notify;
	MHD_AccessHandlerCallback handle;
	MHD_RequestCompletedCallback ended;
	void *context;
};

// Returns 0 or a negative errno.
[[nodiscard]] int shards_open(const struct shards_config *config, struct shards **out);
// Ends all connections, none of which may be suspended. NULL is fine.
void shards_close(struct shards *shards);
// Takes a connected socket. Returns 0, or closes it and returns -ENFILE or -ENOMEM. Only one thread
// may call it.
int shards_add(
	struct shards *shards, int fd, const struct sockaddr_storage *address, socklen_t size);
// Counts the connections. Any thread may call it.
unsigned shards_count(const struct shards *shards);
// Resumes a suspended connection, from any thread. MHD_resume_connection alone is not enough: a
// running daemon may clear that signal without acting on it.
void shards_resume(struct MHD_Connection *connection);
