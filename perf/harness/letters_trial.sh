#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# One HTTPS server in a lab network, and senders of letters. Prints a JSON line of letters_load for each trial.
# Without trials as arguments, it reads one from each line of its input.
#
#   letters_trial.sh nginx|blindrelay "SENDERS SECONDS"...
#
#   senders (core 0) == TLS 1.3, POST /v1/letters ==> relay-front --> relay-services --> disk (core 1)
set -euo pipefail
server=$1
export RELAY=blindrelay LAB_PROFILE='' LAB_IDLE=sleep LAB_FRONT_LINES='enabled = yes' LAB_SERVICES_LINES='enabled = yes'
shift
ulimit -n "$(ulimit -Hn)"
. "$(dirname "${BASH_SOURCE[0]}")/../lab_cores.sh"

listens() { lab_in relay ss -Hltn "sport = :443" | grep -q .; }

# Takes the relay's place. nginx reads each body, stores and logs nothing, and answers with one byte.
nginx_start() {
	lab_stop_all
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=lab \
		-keyout "$LAB_DIR/nginx.key" -out "$LAB_DIR/nginx.pem" 2>/dev/null
	cat >"$LAB_DIR/nginx.conf" <<-END
		daemon off;
		master_process off;
		pid nginx.own-pid;
		events { worker_connections 8192; }
		http {
			access_log off;
			keepalive_requests 1000000000;
			default_type application/octet-stream;
			server {
				listen $RELAY4:443 ssl;
				ssl_protocols TLSv1.3;
				ssl_certificate nginx.pem;
				ssl_certificate_key nginx.key;
				add_header Cache-Control no-store;
				location = /v1/letters { return 200 0; }
			}
		}
	END
	lab_spawn nginx relay nginx -e stderr -p "$LAB_DIR" -c nginx.conf
	lab_wait 10 "nginx to listen" listens
}

send() { # SENDERS SECONDS
	preferred ip netns exec "$NS_CLIENT" taskset -c 0 "$LAB_ROOT/build/perf/letters_load" "$server" "$RELAY4:443" \
		"$(server_pids | paste -sd,)" "$@"
}

server_up
ip -n "$NS_CLIENT" route add local 11.64.0.0/11 dev lo
[ "$server" = blindrelay ] || nginx_start
lab_wait 20 "$server to take letters" send 1 0.01
server_prefer # also the threads that the first letter has started

server_announce
[ $# = 0 ] || exec < <(printf '%s\n' "$@")
while read -r senders seconds; do
	send "$senders" "$seconds"
done
