#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# Clients whose network lets no UDP out: over TCP, over TLS, and over IPv6.
#
#   turnutils_uclient == TCP, TLS ==> relay-front == rings ==> relay -- UDP --> turnutils_peer
. "$(dirname "$0")/../lab.sh"
export LAB_FRONT_LINES="enabled = yes"
lab_up
peer_echo
uclient 200 -t -n 50 -m 4 -l 172 -e "$PEER4" "$RELAY4"
uclient 100 -t -s -n 50 -m 2 -l 1000 -e "$PEER4" "$RELAY4"
