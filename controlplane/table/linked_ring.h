// SPDX-License-Identifier: BSD-3-Clause
// An intrusive, circular, doubly linked list. A member can leave without knowing the head, and two
// lists are joined in constant time. The head is a member like the others. Not thread-safe.
#pragma once

struct ring {
	struct ring *next, *previous;
};

static inline void ring_init(struct ring *ring)
{
	ring->next = ring->previous = ring;
}

static inline bool ring_is_empty(const struct ring *head)
{
	return head->next == head;
}

// Appends a member, which must be in no ring.
static inline void ring_append(struct ring *head, struct ring *member)
{
	member->next = head;
	member->previous = head->previous;
	head->previous->next = member;
	head->previous = member;
}

// Removes a member from its ring. Does nothing if it is in none.
static inline void ring_leave(struct ring *member)
{
	member->previous->next = member->next;
	member->next->previous = member->previous;
	ring_init(member);
}

// Moves all members of `from` to the end of `to`.
static inline void ring_move_all(struct ring *to, struct ring *from)
{
	if (ring_is_empty(from))
		return;
	from->next->previous = to->previous;
	to->previous->next = from->next;
	from->previous->next = to;
	to->previous = from->previous;
	ring_init(from);
}
