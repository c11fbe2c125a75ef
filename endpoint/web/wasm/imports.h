// SPDX-License-Identifier: BSD-3-Clause
// The functions that the module imports from JavaScript (src/engine.ts). None waits, and none calls
// the module back. JavaScript copies what it keeps.
#pragma once

#include <stddef.h>
#include <stdint.h>

#ifdef __wasm__
#define HOST(name)   __attribute__((import_module("host"), import_name(#name))) host_##name
#define EXPORT(name) __attribute__((export_name(#name))) name
#else // for linters
#define HOST(name)   host_##name
#define EXPORT(name) name
#endif

double HOST(monotonic_ms)(void);
double HOST(wall_ms)(void);
void HOST(random)(void *out, size_t size);
bool HOST(has_gcm)(void);
// Seals or opens with AES-256-GCM, if the platform has it. The tag follows the ciphertext.
bool HOST(gcm)(bool seals, const uint8_t *key, const uint8_t *nonce, const void *aad,
	size_t aad_size, const void *in, size_t size, void *out);
void HOST(event)(int type, double id, const char *json, const char *description);
// Passes the bytes of a BR_PART.
void HOST(part)(double id, const void *data, size_t size);
// Lists a sent message. words: its id, state and recipient, with line feeds between.
void HOST(sent)(const char *words, double until);

// Returns the size of a record, -1 if it is missing, or -2 if JavaScript has to load it first.
// Copies the record if it fits.
int HOST(record_read)(const char *name, void *out, size_t capacity);
// Returns false only if a record is as it was at the last call with its name.
bool HOST(record_changed)(const char *name);
// Replaces a record, or removes it if data is NULL.
void HOST(record_write)(const char *name, const void *data, size_t size);

// Returns the handle of a new incoming file, or -1 without memory.
int HOST(file_open)(double size);
// Appends to an incoming file. Returns false if `offset` is not its end.
bool HOST(file_write)(int file, double offset, const void *bytes, size_t size);
// These two are for an outgoing file.
double HOST(file_size)(int file);
bool HOST(file_read)(int file, double offset, void *out, size_t size);
void HOST(file_drop)(int file);

// Returns true if a relay needs a certificate for its host name, as in a browser.
bool HOST(checks_names)(void);
// Begins a request, which web_answer ends. tls_key: the only one to accept; NULL: any. Only
// requests with the same `connection` share a socket.
void HOST(request)(void *connection, void *handle, unsigned delay_ms, const char *method,
	const char *place, const char *path, const char *header, const uint8_t *body, size_t size,
	const uint8_t *tls_key);
// Ends a request without web_answer, or closes a connection.
void HOST(cancel)(void *handle);
