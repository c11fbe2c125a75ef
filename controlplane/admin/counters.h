// SPDX-License-Identifier: BSD-3-Clause
// Names the counters of the control plane's services, as dataplane/api/counters.h does for the
// dataplane. A file that names a counter includes the header with that counter's list.
#pragma once

#include "controlplane/admin/messages.h"
#include "dataplane/api/counters.h"

// clang-format off
#define COUNTER_TURN(name)         COUNTER_CHECKED(ADMIN_COUNTER_TURN, #name, TURN_COUNTER_##name)
#define COUNTER_REGISTRATION(name) COUNTER_CHECKED(ADMIN_COUNTER_REGISTRATION, #name, REGISTRATION_COUNTER_##name)
#define COUNTER_TOKENS(name)       COUNTER_CHECKED(ADMIN_COUNTER_TOKENS, #name, TOKENS_COUNTER_##name)
#define COUNTER_FRONT(name)        COUNTER_CHECKED(ADMIN_COUNTER_SERVICE, "front_" #name, FRONT_COUNT_##name)
#define COUNTER_MESH(name)         COUNTER_CHECKED(ADMIN_COUNTER_SERVICE, "mesh_" #name, MESH_COUNTER_##name)
#define COUNTER_ONION(name)        COUNTER_CHECKED(ADMIN_COUNTER_SERVICE, "onion_" #name, ONION_COUNTER_##name)
#define COUNTER_SERVICES(name)     COUNTER_CHECKED(ADMIN_COUNTER_SERVICE, "services_" #name, SERVICES_COUNT_##name)
#define COUNTER_WAKES(name)        COUNTER_CHECKED(ADMIN_COUNTER_SERVICE, "services_wakes_" #name, WAKE_##name)

// Counters that are in no list. The service and the reader both use these names.
#define COUNTER_KEEPER_RESTARTS   "keeper_restarts"
#define COUNTER_KEEPER_RESTORED   "keeper_restored"
#define COUNTER_KEEPER_SKIPPED    "keeper_skipped"
#define COUNTER_CONNECTIONS       "connections" // of relay-front
#define COUNTER_PUSH_PROVIDERS    {"apns", "fcm", "web"}
#define COUNTER_PUSH_PREFIX       "push_" // then a provider and a result
#define COUNTER_PUSH_ERROR_STATUS "%s_error_status" // of a provider
#define COUNTER_PUSH_ERROR_NAME   "%s_error_name"
// clang-format on
