#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# quiet
# limit: 400
"""A call goes on when the network changes in its middle: a path is cut, a NAT forgets, an address changes, the relay dies.
No frame is lost when it takes a better path, or when the relay's control plane is killed. Several calls run at a time, each
between two hosts of its own.

The gaps are printed for `make bench B=real-time`. It allows 20 ms where nothing may be lost, 1 s for the relay's death, and
else what `found_out` says. MOVE_DELAYS names the milliseconds of a wire. `make test-long T=calls` has two, and
the benchmark four.
"""
import os
import pathlib
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import call_moves
import lab
import pairs
from call_moves import Move

SLOWER = 60  # ms, one way: the first access of who finds a better path


def found_out(delay):
    """300 ms; or, where the ends are far apart, what nobody can avoid who sends each frame once: 60 ms of silence, or three
    frames, until it is noticed, a round trip (the other one is told, and what it sends then arrives), and 40 ms for the raster of
    frames on both sides."""
    return max(300, 60 + 4 * delay + 40)


def planned(_):
    return 20


def dead(_):
    return 1000


def nft(space, text):
    done = lab.run_in(space, "nft", "-f", "-", input=text)
    lab.expect(f"nft in {space}: {done.stderr}", done.returncode, 0)


RELAYS_ALONE = 'oifname "wan" ip daddr != { 11.0.0.1, 11.0.9.1 } meta l4proto udp drop'


def unblock(one, _):
    """The router does not care any more where UDP goes."""
    space = one.routers[0]
    rules = lab.run_in(space, "nft", "-a", "list", "chain", "ip", "fw", "forward_f").stdout
    for line in rules.splitlines():
        if "ip daddr" in line and "drop" in line:
            nft(space, f"delete rule ip fw forward_f handle {line.rsplit(' ', 1)[1]}\n")


def block(one, other):
    unblock(one, other)
    nft(one.routers[0], f"insert rule ip fw forward_f {RELAYS_ALONE}\n")


def drop(one, rules):
    """Drops in the core, until `mend`."""
    nft("core", f"table ip cut{one.name} {{ chain f {{ type filter hook forward priority filter;\n{rules}}}\n}}\n")


def cut(*ways):
    """Nothing gets from the one to the other by the direct path, without a word of the network."""
    def happens(one, other):
        ends = {">": (one, other), "<": (other, one)}
        drop(one, "".join(f"ip saddr {ends[way][0].outside4} ip daddr {ends[way][1].outside4} drop\n" for way in ways))
    return happens


def mute_spare_relay(one, other):
    """Each end would take the relay that answers first. With no data by handle through the spare, both take the one that dies."""
    drop(one, f"ip saddr {{ {one.outside4}, {other.outside4} }} ip daddr {lab.RELAY4} meta l4proto udp @th,64,8 6 drop\n")


def mend(one, _):
    nft("core", f"table ip cut{one.name} {{ }}\ndelete table ip cut{one.name}\n")


def faster(one, _):
    if not one.up[1]:
        one.restore(1)


def slow(one, other):
    pairs.wire().set(one.uplinks[0]["wire"], delay=2 * DELAY[0] + SLOWER)
    one.down(1)


def at_once(*orders):
    threads = [threading.Thread(target=order) for order in orders]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def move_both(one, other, to=1):
    at_once(lambda: one.move(to), lambda: other.move(to))


def rebind_both(one, other):
    at_once(one.rebind, other.rebind)


SYMMETRIC = ("symmetric", "symmetric")
MOVES = [
    Move("a", "UDP to others is let through: planned switch from the relay", ("udp-blocked", "cone"), "relay", unblock,
         planned, lost=0, planned=True, after="direct", undo=block),
    Move("b", "a faster access comes up: planned switch from one direct path to another", ("cone+v6", "cone/v6"), "direct",
         faster, planned, lost=0, planned=True, prepare=slow, undo=faster),
    Move("c", "the direct path is cut", ("cone", "cone"), "direct", cut(">", "<"), found_out, after="relay", undo=mend),
    Move("d", "the direct path is cut in one direction", ("cone", "eim"), "direct", cut(">"), found_out, after="any", undo=mend),
    Move("e", "the caller's NAT forgets", ("cone", "cone"), "direct", lambda one, _: one.rebind(), found_out, after="any"),
    Move("f", "both NATs forget", ("eim", "cone"), "direct", rebind_both, found_out, after="any"),
    Move("g", "the caller goes to another access", ("cone+cone", "cone"), "direct", lambda one, _: one.move(1), found_out,
         after="any", undo=lambda one, _: one.move(0)),
    Move("h", "the callee goes to another access", ("cone", "cone+eim"), "direct", lambda _, other: other.move(1), found_out,
         after="any", undo=lambda _, other: other.move(0)),
    Move("i", "both go to another access", ("cone+eim", "cone+cone"), "direct", move_both, found_out, after="any",
         undo=lambda one, other: move_both(one, other, 0)),
    Move("j", "the caller goes to another access, on the relay", ("symmetric+symmetric", "symmetric"), "relay",
         lambda one, _: one.move(1), found_out, undo=lambda one, _: one.move(0)),
    Move("k", "the callee's NAT forgets, on the relay", SYMMETRIC, "relay", lambda _, other: other.rebind(), found_out),
]
# The second relay is theirs alone, so that nobody else suffers.
KILLED = [Move("l", "the relay's control plane is killed, on the relay", SYMMETRIC, "relay", None, planned, lost=0,
               card="second"),
          Move("m", "the relay's control plane is killed, direct", ("cone", "cone"), "direct", None, planned, lost=0,
               card="second")]
DEATH = [Move("n", "the relay dies, on the relay", SYMMETRIC, "relay", None, dead, after="second relay", card="second and first",
              prepare=mute_spare_relay, settled=mend, undo=mend),
         Move("o", "the relay dies, direct", ("cone", "cone"), "direct", None, planned, lost=0, card="second and first")]
ALL = MOVES + KILLED + DEATH
DELAY = [0]
call_moves.enter(ALL)


def restart(*_):
    pairs.relay(2).stop_controlplane()
    pairs.relay(2).start_controlplane()


def die(*_):
    """Callers find it dead from now on. The processes are killed when no call is measured any more (`bury`): the kernel is
    busy for a tenth of a second with what such a process leaves, and so is a core with the start of another."""
    pairs.relay(2).silence()


def bury():
    pairs.relay(2).kill()
    pairs.relay(2).start()


def relays():
    """What happens to the second relay, one after the other."""
    call_moves.run_group(KILLED, restart)
    call_moves.run_group(DEATH, die)


for each in map(float, os.environ.get("MOVE_DELAYS", "75").split()):
    @lab.check(f"{each:g} ms a wire, {2 * each:g} from end to end")
    def moves(delay=each):
        DELAY[0] = delay
        pairs.delay(delay)
        for move in ALL:
            move.delay, move.failure, move.ends = delay, "it was not made", ()
        at_once(relays, lambda: call_moves.run(MOVES))
        call_moves.listen(ALL)
        bury()
        for move in ALL:
            call_moves.judge(move)
        print("\n".join(map(call_moves.told, ALL)), flush=True)
        wrong = [f"{move.name}: {move.failure}" for move in ALL if move.failure]
        if wrong:
            raise AssertionError("\n".join([f"{len(wrong)} of {len(ALL)}", *wrong]))


lab.run_checks()
