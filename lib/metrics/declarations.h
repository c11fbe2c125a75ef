// SPDX-License-Identifier: BSD-3-Clause
// Every metric of /metrics. A row has the name after "blindrelay_", the type, the help, and an L
// for each label. An L has the label's name, and its values in Markdown. scripts/metrics-page
// writes the rows into the manual. Names, types and labels stay compatible between releases.
#pragma once

// clang-format off
#define METRICS(X, L) \
	X(healthy, gauge, "Whether the relay serves its clients; /ready has the reason if not.") \
	X(draining, gauge, "Whether the relay refuses new allocations.") \
	X(build_info, gauge, "Versions of the running programs.", L(program, "") L(version, "")) \
	X(program_outdated, gauge, "Whether another commit runs than is installed.", L(program, "")) \
	X(start_time_seconds, gauge, "When relay-dataplane started.") \
	X(dataplane_restarts_total, counter, "Restarts of relay-dataplane.") \
	X(restart_mappings, gauge, "Allocations, permissions and channels that relay-dataplane found at its start.", \
		L(result, "`restored`, `skipped`")) \
	X(config_reload_failed, gauge, "Whether the configuration was refused at the last reload.") \
	X(config_pending, gauge, "Keys of the file whose values are not in force.", L(needs, "`reload`, `restart`")) \
	X(config_invalid, gauge, "Whether the file has a mistake, or is unreadable.") \
	X(probe_seconds, histogram, "Delay of the relay's own probe datagrams.", L(target, "`self`, or a name from `[relays]`")) \
	X(probe_lost_total, counter, "The relay's own probe datagrams that were lost.", L(target, "as above")) \
	X(worker_seconds_total, counter, "Time of each worker, since relay-controlplane started.", \
		L(worker, "") L(state, "`busy`, `idle`")) \
	X(allocations, gauge, "Live allocations by the transport of their clients; two allocations are the relay's own.", \
		L(transport, "`udp`, `tcp`, `tls`")) \
	X(allocations_max, gauge, "Allocations that the relay can hold.") \
	X(relayed_ports_free, gauge, "Relayed ports that no allocation or other program uses.", L(family, "`ipv4`, `ipv6`")) \
	X(relayed_packets_total, counter, "Packets between clients and peers.", \
		L(direction, "`to_peer`, `to_client` (also between clients)")) \
	X(relayed_bytes_total, counter, "Payload between clients and peers.", L(direction, "as above")) \
	X(dropped_packets_total, counter, "Packets that were dropped, by reason.", L(reason, "[below](#drop-reasons)")) \
	X(requests_total, counter, "Answers to clients' requests, by error code.", \
		L(method, "") L(code, "`ok`, or the error code (`error` for `binding`)")) \
	X(credentials_refused_total, counter, "Requests whose credential was refused, by reason.", \
		L(reason, "`password`, `expired`, `name`")) \
	X(limit_refusals_total, counter, "Times that a limit has refused a client.", L(limit, "[above](#limits)")) \
	X(tenant_relayed_bytes_total, counter, "Payload of each tenant.", L(tenant, "") L(direction, "`to_peer`, `to_client`")) \
	X(tenant_allocations, gauge, "Live allocations of each tenant.", L(tenant, "")) \
	X(tenant_refused_allocations_total, counter, "Allocations refused because of a tenant's quota.", L(tenant, "")) \
	X(tenant_dropped_packets_total, counter, "A tenant's packets above a bandwidth limit.", L(tenant, "")) \
	X(connections, gauge, "Connections to relay-front and relay-services.", L(protocol, "`tcp`, `tls`, `https`")) \
	X(handshakes_total, counter, "TLS handshakes by result.", L(result, "`done`, `failed`")) \
	X(slow_reader_drops_total, counter, "Datagrams that were dropped because a client by TCP or TLS read too slowly.") \
	X(certificate_start_timestamp_seconds, gauge, "When the certificate for clients by TLS became valid.", L(name, "")) \
	X(certificate_expiry_timestamp_seconds, gauge, "When the certificate for clients by TLS expires.", L(name, "")) \
	X(certificates_missing, gauge, "Configured certificates that the relay cannot present.") \
	X(leases, gauge, "Devices that are registered for addresses.") \
	X(handles, gauge, "Endpoints of native calls at this relay; each endpoint has one handle.") \
	X(rooms, gauge, "Rooms of group calls.") \
	X(room_seats, gauge, "Seats that are taken, in all rooms.") \
	X(duplicate_keys, gauge, "Relay keys that are in use at two addresses.", L(of, "`self`, `peer`")) \
	X(letters, gauge, "Letters (offline messages) that wait to be fetched.") \
	X(letters_bytes, gauge, "Size of the letters that wait to be fetched.") \
	X(blobs_bytes, gauge, "Size of the files stored for offline users.") \
	X(store_free_bytes, gauge, "Free space on the disk that stores letters and files.") \
	X(store_failed, gauge, "Whether the disk that stores letters has failed, so that no letter is accepted.") \
	X(store_partly_down, gauge, "1 while a part of the Ceph pool does not answer.") \
	X(commit_seconds, summary, "Time spent writing and syncing each group of letters.") \
	X(group_letters, summary, "Number of letters in each group that was written and synced together.") \
	X(puts_total, counter, "Letters received, by result.", \
		L(result, "`stored`, `repeated`, `queue_full` (also without [postage](../protocol/services.md#postage))")) \
	X(pulls_total, counter, "Times that owners asked for letters, by result.", L(result, "`found`, `empty`")) \
	X(takes_total, counter, "Prekey bundles that senders fetched, with or without a one-time prekey.", L(item, "`yes`, `no`")) \
	X(forwards_total, counter, "Requests that were forwarded to other relays, by result.", L(result, "`answered`, `failed`")) \
	X(services_refused_total, counter, "Requests that relay-services has refused, by reason.", \
		L(reason, "`malformed`, `proof`, `credit`, `source`, `disk`")) \
	X(wakes, gauge, "Addresses whose letters wait for a push.") \
	X(pushes_total, counter, "Pushes that wake devices, by provider and result.", \
		L(provider, "`apns`, `fcm`, `web`") L(result, "[the results](../users/waking.md#turn-it-on-at-a-relay)")) \
	X(push_error_status, gauge, "HTTP status of the last failed push, or 0 without an answer.", \
		L(provider, "as above") L(reason, "[the failures](../users/waking.md#failures)")) \
	X(names, gauge, "Names in the store, including names reserved for their last owner.") \
	X(name_changes_total, counter, "Records of names that were stored, by kind.", \
		L(kind, "`claimed`, `renewed`, `transferred`, `released`")) \
	X(name_lookups_total, counter, "Requests for the id of a name, by result.", L(result, "`answered`, `limited`")) \
	X(site_address_held, gauge, "Whether this machine serves a shared address.", L(address, "") L(role, "`home`, `entrance`")) \
	X(site_broken, gauge, "Whether a part of this machine fails its clients.", L(part, "[the parts](sites.md#health)")) \
	X(site_differs, gauge, "Whether another machine of the site differs.", \
		L(subject, "`key`, `credentials`, `tenants`, `blocks`")) \
	X(site_repairs_total, counter, "Times that the entrances were restored.") \
	X(site_bgp_connected, gauge, "Whether a BGP connection is open.")
// clang-format on
