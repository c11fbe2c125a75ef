// SPDX-License-Identifier: BSD-3-Clause
// See peer_review.h.
#include "dataplane/server/requests/peer_review.h"

#include "dataplane/server/command_all.h"
#include "dataplane/server/dataplane.h"

#include <errno.h>

static_assert(PEER_LIST_MAX % API_PEER_RANGES == 0, "the last piece fits");

int peer_review_stage(struct dataplane *dataplane, const void *payload)
{
	struct api_peer_list piece;
	memcpy(&piece, payload, sizeof(piece));
	if (piece.list >= PEER_LISTS || piece.first > PEER_LIST_MAX - API_PEER_RANGES)
		return -EINVAL;
	memcpy(&dataplane->peer_review.staged.ranges[piece.list][piece.first], piece.ranges,
		sizeof(piece.ranges));
	return 0;
}

static struct command_revoke payload_of(const struct peer_review *review)
{
	return (struct command_revoke){review->turn_off ? NULL : &review->lists};
}

int peer_review_start(struct dataplane *dataplane, const void *payload)
{
	struct peer_review *review = &dataplane->peer_review;
	struct api_peer_review request;
	memcpy(&request, payload, sizeof(request));
	for (unsigned list = 0; list < PEER_LISTS; list++) {
		if (request.count[list] > PEER_LIST_MAX)
			return -EINVAL;
		review->staged.count[list] = request.count[list];
	}
	const bool turn_off = request.turn_off != 0;
	if (review->current && review->turn_off == turn_off &&
		memcmp(&review->staged, &review->lists, sizeof(review->lists)) == 0)
		return 0;
	// A walk by the earlier rules must not meet a peer that the new ones have admitted.
	review->current = false;
	if (review->walking > 0 || !command_all_free(dataplane))
		return -EAGAIN;
	review->lists = review->staged;
	review->turn_off = turn_off;
	review->current = true;
	review->walking = dataplane->worker_count;
	const struct command_revoke revoke = payload_of(review);
	command_all_submit(
		dataplane, COMMAND_REVOKE, &(struct command_request){0}, &revoke, sizeof(revoke));
	return 0;
}

bool peer_review_reported(struct dataplane *dataplane, struct command *command)
{
	struct peer_review *review = &dataplane->peer_review;
	if (command->result != -EAGAIN || !review->current) {
		review->walking--;
		return false;
	}
	// The worker has wiped the payload.
	const struct command_revoke revoke = payload_of(review);
	memcpy(command->payload, &revoke, sizeof(revoke));
	return true;
}
