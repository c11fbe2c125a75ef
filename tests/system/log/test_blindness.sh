#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# The house keeps its arrows, and nothing that could write or format an address is reachable from the dataplane, neither in its
# sources nor in the linked program; and the check would notice: the control plane, which may format, does not pass it.
set -euo pipefail
cd "$(dirname "$0")/../../.."
scripts/lint arrows blindness logs

# The same for what is given to a log.
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
mkdir -p "$folder"/{scripts,controlplane}
cp scripts/lint-logs "$folder/scripts"
cat >"$folder/controlplane/x.c" <<'END'
	say(LOG_DEBUG, "%u ports of \"%s\"", hello.ports, config->turn.users[0].name);
	say(LOG_DEBUG, "%s", format(&client->address, text));
	status_warn(warnings, "no answer from %s", text);
	log_say("relay", LOG_DEBUG, "refused: %s",
		request->username);
	// told: the operator's own
	say(LOG_DEBUG, "peer %s", text);
END
found=$("$folder/scripts/lint-logs" | cut -d: -f2 | paste -sd' ' || true)
[ "$found" = "2 3 4" ] || {
	echo "FAILED: lint-logs finds lines $found, not 2 3 4"
	exit 1
}
if ! nm build/bin/relay-controlplane | grep -w net_address_format >/dev/null; then
	echo "FAILED: nm shows no formatter in relay-controlplane, so it would not show one in relay-dataplane"
	exit 1
fi
