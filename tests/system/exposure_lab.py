# SPDX-License-Identifier: BSD-3-Clause
"""The lab of test_exposure.py: one mesh for all situations, and two hosts for each.

  first              public, the seed                nat         in the LAN of the receiver's router; no port is open
  second             public, IPv4 only               moved       has left the address that the cards name
  ipv6               public, IPv6 only               dead        has lost its power after it joined
  tokens, tokens2    admit by token                  draining    relayctl drain
"""

import concurrent.futures

import lab
import mesh_lab
import pairs
import people
import push_provider
from exposure_table import ROLES, SITUATIONS

LEAST_RELAYS = 4  # for a box
OUTAGES = {"dead": lambda relay: relay.kill(),
           "draining": lambda relay: lab.expect("exit of drain", relay.ctl("drain").returncode, 0)}
RELAYS, KEYS = {}, {}  # by name
PROVIDERS = {}  # of pushes, by the name of the relay that uses it


def host_name(situation, role):
    return f"{role[0]}{list(SITUATIONS).index(situation)}x"


def networks_of(situation):
    first, second = SITUATIONS[situation].networks
    return first, "@" + host_name(situation, "sender") if SITUATIONS[situation].lan else second


def address(name, on_card=False):
    """Returns the address at which a relay's clients reach it, or the one that their contacts know."""
    relay = RELAYS[name]
    if name == "moved" and not on_card:
        return relay.address4.removesuffix("1") + "7"
    return relay.address6 if name == "ipv6" else relay.address4


def addresses(names):
    return {one for name in names for one in (address(name), *RELAYS[name].addresses)}


def each(function, items):
    """Calls the function for all items at once, and returns the results."""
    with concurrent.futures.ThreadPoolExecutor(max(len(items), 1)) as pool:
        return list(pool.map(function, items))


def join(name):
    relay, first = RELAYS[name], RELAYS["first"]
    relay.configure("name = lab", f"name = {name}")
    relay.configure("[services]", "[names]\npuzzle = 8\n[services]")
    if name.startswith("tokens"):
        relay.configure("[registration]", "[registration]\nadmission = token")
        relay.stop_controlplane("TERM")
        relay.start_controlplane()
    if name in ("second", "ipv6"):
        mesh_lab.listen_at(relay, address(name))
    if name == "nat":
        mesh_lab.move_behind(relay, pairs.host(host_name("nat", "receiver")).routers[0])
    seed = f"seed = {KEYS['first']} {first.address6 if name == 'ipv6' else first.address4}"
    mesh_lab.join(relay, *[seed] * (relay is not first))


def wait_for_mesh():
    for name, relay in RELAYS.items():
        def is_ready(name=name, relay=relay):
            told = mesh_lab.told(relay, "mesh")
            return told["records"] == len(RELAYS) - 1 and (name != "nat" or told["anchors"] > 0)
        lab.wait_for(is_ready, 60, f"relay {name} to join the mesh")


def enter(situations):
    """Returns inside a lab that has the relays and hosts of these situations. All relays work."""
    names = list(dict.fromkeys(["first", *(name for one in situations for name in SITUATIONS[one].relays())]))
    names += [f"spare{number}" for number in range(LEAST_RELAYS - len(names))]
    hosts = [f"{host_name(one, role)}={network}" for one in situations for role, network in zip(ROLES, networks_of(one))]
    hosts += ["push=none"] * ("asleep" in situations)
    pairs.enter(" ".join(hosts), relays=len(names), front_lines="enabled = yes", services_lines="enabled = yes", quiet=1)
    if lab.coturn():
        lab.skip("turnserver knows nothing of the native protocol")
    RELAYS.update((name, pairs.relay(number)) for number, name in enumerate(names, 1))
    KEYS.update((name, mesh_lab.key(relay)) for name, relay in RELAYS.items())
    if "asleep" in situations:
        with lab.namespace("push"):
            PROVIDERS["second"] = push_provider.Provider(people.folder("provider"), pairs.host("push").address4)
        RELAYS["second"].configure("[services]", PROVIDERS["second"].lines + "delay = 0\n[services]")
    join("first")
    each(join, names[1:])
    wait_for_mesh()
    if "moved" in RELAYS:
        mesh_lab.listen_at(RELAYS["moved"], address("moved"))
        wait_for_mesh()


def has_outage(situation):
    return not OUTAGES.keys().isdisjoint(SITUATIONS[situation].relays())


def begin_outages():
    for name in OUTAGES.keys() & RELAYS.keys():
        OUTAGES[name](RELAYS[name])
