// SPDX-License-Identifier: BSD-3-Clause
// Held ports by token; see reservations.h.
#include "controlplane/turn/reservations.h"

void reservations_init(struct reservations *reservations)
{
	id_table_init(&reservations->by_token, sizeof(struct reservation));
	reservations_clear(reservations);
}

void reservations_free(struct reservations *reservations)
{
	id_table_free(&reservations->by_token);
}

void reservations_clear(struct reservations *reservations)
{
	id_table_clear(&reservations->by_token);
	reservations->first = reservations->last = 0;
	reservations->next_expiry_ms = UINT64_MAX;
}

struct reservation *reservations_add(struct reservations *reservations, uint64_t token)
{
	if (id_table_find(&reservations->by_token, token) != NULL)
		return NULL;
	struct reservation *added = id_table_insert(&reservations->by_token, token);
	if (added != NULL)
		*added = (struct reservation){.expires_ms = UINT64_MAX, .token = token};
	return added;
}

struct reservation *reservations_find(const struct reservations *reservations, uint64_t token)
{
	return id_table_find(&reservations->by_token, token);
}

// Makes two entries neighbours in the order of expiry. Token 0 stands for an end of the list.
static void join(struct reservations *reservations, uint64_t earlier, uint64_t later)
{
	struct reservation *before = reservations_find(reservations, earlier);
	struct reservation *after = reservations_find(reservations, later);
	*(before ? &before->later : &reservations->first) = later;
	*(after ? &after->earlier : &reservations->last) = earlier;
	if (!before)
		reservations->next_expiry_ms = after ? after->expires_ms : UINT64_MAX;
}

static bool is_listed(const struct reservations *reservations, const struct reservation *entry)
{
	return entry->earlier != 0 || reservations->first == entry->token;
}

static void unlist(struct reservations *reservations, struct reservation *entry)
{
	if (is_listed(reservations, entry))
		join(reservations, entry->earlier, entry->later);
	entry->earlier = entry->later = 0;
}

void reservations_start(
	struct reservations *reservations, struct reservation *reservation, uint64_t now_ms)
{
	unlist(reservations, reservation);
	reservation->expires_ms = now_ms + RESERVATION_LIFETIME_MS;
	join(reservations, reservations->last, reservation->token);
	join(reservations, reservation->token, 0);
}

void reservations_remove(struct reservations *reservations, uint64_t token)
{
	struct reservation *reservation = reservations_find(reservations, token);
	if (reservation != NULL)
		unlist(reservations, reservation);
	id_table_remove(&reservations->by_token, token);
}

void reservations_unclaim(struct reservations *reservations, struct reservation *reservation)
{
	reservation->claimed = false;
	if (is_listed(reservations, reservation) || reservation->expires_ms == UINT64_MAX)
		return;
	// It has expired during the claim.
	join(reservations, reservation->token, reservations->first);
	join(reservations, 0, reservation->token);
}

size_t reservations_expire(
	struct reservations *reservations, uint64_t now_ms, struct reservation *out, size_t max)
{
	size_t count = 0;
	while (count < max) {
		struct reservation *oldest = reservations_find(reservations, reservations->first);
		if (oldest == NULL || oldest->expires_ms > now_ms)
			break;
		unlist(reservations, oldest);
		if (!oldest->claimed) {
			out[count++] = *oldest;
			id_table_remove(&reservations->by_token, oldest->token);
		}
	}
	return count;
}
