# SPDX-License-Identifier: BSD-3-Clause
"""The runs that only `make test-long T=variants` has. CI runs each of these tests with another build."""

# CI runs these system tests only with a sanitizer build. A test does not belong here if it is in the quick suite, if it has
# a check that such a build leaves out, or if it alone tries a feature within the sandbox, which such a build widens.
SHIPPED = {
    "TURN and STUN": "attack_messages attack_quota expiry revoke stun_only",
    "ports and workers": "attack_sockets door_af_xdp door_socket header_fields header_fields_socket node_bandwidth restart",
    "TCP and TLS": "attack_front_rings front_handshakes front_shared_port front_threads front_tunnel letters_front",
    "native calls": "attack_registration native_handles",
    "federation and onion hops": "attack_gossip_flood attack_mesh_scan chaff_headers mesh mesh_peer",
    "letters and push": "attack_push_internal letters_disk push_providers push_restart shared_store",
    "metrics": "blind_monitoring metrics",
}
# CI runs these only as they are shipped. Under ASan, it runs the tests named beside them, which reach the same code.
SANITIZED = {
    "letters_forwarding": "mail_flood",
    "mesh_gossip mesh_join": "mesh_records",
    "node_bandwidth": "stage_meter",
    "turn_tenants reload_walk": "tenants",
}
