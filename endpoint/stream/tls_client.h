// SPDX-License-Identifier: BSD-3-Clause
// The client's side of TLS 1.2 and 1.3 by GnuTLS, on a socket that does not block. No certificate
// is checked. One thread at a time.
#pragma once

#include <stdbool.h>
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
// Sends `bytes` as one TLS record. With size 0, it only continues to send a record that is partly
// sent (pending). Returns 0; -EAGAIN: not accepted, because an earlier record is pending; -EPROTO:
// the connection is broken.
int tls_client_write(struct tls_client *client, const void *bytes, size_t size);
// Returns true if a record is not yet completely sent.
bool tls_client_pending(const struct tls_client *client);
// Sends close_notify if that does not block, and frees the session. NULL is fine.
void tls_client_end(struct tls_client *client);
