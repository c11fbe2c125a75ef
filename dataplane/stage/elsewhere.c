// SPDX-License-Identifier: BSD-3-Clause
// Asking the shared index, see elsewhere.h. Off the fast path. Any worker.
#include "dataplane/stage/elsewhere.h"

#include "dataplane/stage/site_forward.h"
#include "dataplane/table/client_index.h"

bool elsewhere_hand_off_to(struct pass *pass, unsigned at, const struct client_key *client)
{
	struct worker *worker = pass->burst.worker;
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	uint32_t hash = 0;
	// A front keeps each client at one worker, and the door finds the owner itself.
	if (pass->handed || pass->way != 0)
		return false;
	int owner =
		worker->client_index ? client_index_find(worker->client_index, client, &hash) : -1;
	if (owner < 0)
		return site_forward(pass, at, client);
	if (owner == worker->id)
		return false;
	((struct packet_private *)rte_mbuf_to_priv(mbuf))->flow = hash;
	worker->stats.event[EVENT_client_elsewhere]++;
	worker_hand_off(worker, (uint16_t)owner, mbuf, pass->burst.port);
	return true;
}

bool elsewhere_hand_off(struct pass *pass, unsigned at)
{
	const struct headers *h = &pass->burst.headers[at];
	struct client_key key;
	client_key_set(&key, h->source, h->family, h->source_port, 0, pass->server[at]);
	return elsewhere_hand_off_to(pass, at, &key);
}
