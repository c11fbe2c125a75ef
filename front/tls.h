// SPDX-License-Identifier: BSD-3-Clause
// Sessions of TLS 1.2 and 1.3, without waiting. GnuTLS makes each handshake. Afterwards records.h
// serves TLS 1.3 with AES-GCM, and GnuTLS the rest.
#pragma once

#include "front/tls_store.h"

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct tls_session;

enum { TLS_READ_MIN = 48 * 1024, TLS_SEAL_ADDS = 49 };
enum tls_alert { TLS_DECODE_ERROR = 50, TLS_INTERNAL_ERROR = 80 }; // RFC 8446 6

// Begins a session on a connection whose first bytes are still in the socket. NULL: no memory.
struct tls_session *tls_begin(struct tls_store *store, int fd);
// Sends a fatal alert on a connection that gets no session. The caller then closes it.
void tls_refuse(int fd, enum tls_alert alert);
// 0: done; -EAGAIN: more has to come, or to go (tls_wants_write); others: it has failed.
int tls_shake(struct tls_session *session);
// Returns the bytes that the handshake has sent since the last call.
size_t tls_take_sent(struct tls_session *session);
// Whether tls_read has something to give that epoll does not tell of, because it was taken from the
// socket already: what came behind the handshake, or the end that came behind the last data.
bool tls_holds(const struct tls_session *session);
bool tls_wants_write(const struct tls_session *session);
// How many bytes; 0: the end; -EAGAIN; others: it is broken. Takes from the socket once, and gives
// all that has become whole: room is at least TLS_READ_MIN.
ssize_t tls_read(struct tls_session *session, uint8_t *bytes, size_t room);
// Asks the CPU for the session's memory. tls_prefetch_keys reads that, and asks for the ciphers'.
void tls_prefetch(const struct tls_session *session);
void tls_prefetch_keys(const struct tls_session *session);
// Whether a record is still on its way to the socket: tls_write goes on with it, also without
// bytes.
bool tls_pending(const struct tls_session *session);
// How many bytes were taken. -EAGAIN: none, since earlier ones are still on their way.
ssize_t tls_write(struct tls_session *session, const uint8_t *bytes, size_t length);

// ---- for a caller that reads and writes the socket itself ----

// Tells if the caller may read the socket: the session holds no part of a record.
bool tls_is_between_records(const struct tls_session *session);
// Works as tls_read, for up to 32 KiB that the caller has read.
[[nodiscard]] ssize_t tls_open(
	struct tls_session *session, const uint8_t *received, size_t size, uint8_t *bytes);
// Returns how many bytes tls_seal takes now. 0: use tls_write.
size_t tls_seal_room(const struct tls_session *session);
// Writes a record of at most length + TLS_SEAL_ADDS bytes. Returns its size, or a negative errno.
[[nodiscard]] ssize_t tls_seal(
	struct tls_session *session, const uint8_t *bytes, size_t length, uint8_t *out);
// Keeps the rest of a record for tls_write. sent: the result of send, or a negative errno. Returns
// 0, or a negative errno if the session is broken.
int tls_sent(struct tls_session *session, const uint8_t *sealed, size_t size, ssize_t sent);

// ---- the end ----

// Says goodbye if that does not wait, and frees it.
void tls_end(struct tls_session *session);
