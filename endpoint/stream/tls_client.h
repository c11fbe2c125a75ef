// SPDX-License-Identifier: BSD-3-Clause
// A TLS 1.2 and 1.3 client on a non-blocking socket, built on GnuTLS. It does not verify the
// server's certificate. Only one thread at a time may use a session.
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct tls_client;

// Creates a session. name: the server name to send (SNI), or NULL. Returns NULL if memory runs out.
struct tls_client *tls_client_begin(int fd, const char *name);
// Continues the handshake. Returns 0 when it is done; -EAGAIN: wait for the socket (see
// tls_client_wants_write); -EPROTO: it has failed.
int tls_client_handshake(struct tls_client *client);
bool tls_client_wants_write(const struct tls_client *client);
// Reads up to `room` decrypted bytes. Returns their number, 0 at the end of the connection, -EAGAIN
// or -EPROTO. If `room` is at least 16 KiB (a whole TLS record), no decrypted data stays buffered
// inside the session.
ssize_t tls_client_read(struct tls_client *client, void *bytes, size_t room);
// Sends `bytes` as one TLS record. If the socket is full, the session buffers the unsent rest; call
// again with size 0 to flush it. Returns 0 if the bytes were sent or buffered. Returns -EAGAIN, and
// takes no bytes, if an earlier record is still buffered. Returns -EPROTO if the connection is
// broken.
int tls_client_write(struct tls_client *client, const void *bytes, size_t size);
// Returns true if a record is not yet completely sent.
bool tls_client_pending(const struct tls_client *client);
// Sends close_notify if that does not block, and frees the session. NULL is fine.
void tls_client_end(struct tls_client *client);
