# SPDX-License-Identifier: BSD-3-Clause
"""The system tests that `make test` runs beside the unit tests, and which tests need privileges."""

# These use only loopback and the packages "unit" of scripts/packages. They run for any user.
LOOPBACK = {
    "letters": "letters letters_files prekeys names attack_mail_flood",
    "TURN": "socket_port",
    "administration": "config_typed relayctl_usage relaycall_usage",
}
# These need a lab network, and the packages "lab" and "quick".
LAB = {
    "TURN and STUN": "forwarding errors uclient_channel uclient_rest natdiscovery attack_open_proxy tenants",
    "ports and workers": "door_same_machine shared_af_xdp shared_tap packet_ring client_elsewhere channel_cache routes_followed",
    "TCP and TLS": "front front_proxy",
    "native calls": "native_register native_two_hosts call_basic tokens direct_files",
    "federation and onion hops": "mesh_data letters_forwarding cover",
    "push": "attack_wake",
    "rooms": "room_relay",
    "a relay without root": "local run_loopback",
    "LAN": "lan_island",
    "letters and devices": "relaycall_letters relaycall_devices",
    "administration": "backup drain operators health setup_again kill_controlplane sandbox_filters",
    "privacy": "memory",
}
# These unit tests make interfaces, load BPF programs or mount file systems.
PRIVILEGED_UNITS = ("core_io host routes_socket steer steer_cache steer_guard_frames steer_guard_maps steer_loader "
                    "store_forgets store_power_cut")


def names(*lists: str) -> set[str]:
    return {f"test_{name}" for words in lists for name in words.split()}
