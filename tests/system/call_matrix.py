# SPDX-License-Identifier: BSD-3-Clause
"""Calls between every kind of network and every other, in one lab, many at a time; test_call_matrix.py holds them to what theory
says, `make matrix` makes twenty of each, prints and keeps all of it.

    caller's host a0, a1... == its NAT == core, relay == NAT == callee's host b0, b1...

Each cell is people of its own: relaycall answer --once --auto, and relaycall call, both sending a tone, fifty frames a
second. Their records (--stats) have both sides' times on the machine's monotonic clock.
"""
import dataclasses
import pathlib
import threading
import time

import calls
import lab
import pairs

RELAY_AFTER = 800
SLACK = 40  # ms: for two processes, a wire program and a relay to be scheduled
SEARCH_S = 30  # a search may fail once or twice by chance
SETTLE_S = 8
AT_ONCE = 14
TRIES = 4

# ---- the networks, and what theory says ----

EI, AD, APD = "endpoint-independent", "address-dependent", "address- and port-dependent"
ALL_PORTS, SEQUENCE = 64512, "sequence"
RELAYED = "tls", "relay"  # ways by which a call stays on the relay


@dataclasses.dataclass(frozen=True)
class Kind:
    """A network: its name in the table and in the lab; mapping and filtering per family, in RFC 4787's terms, towards other
    endpoints (None: nothing gets through); where IPv4's mapping depends on the destination, among how many ports the next
    one is, or SEQUENCE. open: the router takes what comes too early for its own, and keeps that port. tls: no UDP gets out
    at all, so the relay is reached by TLS."""
    name: str
    network: str
    v4: tuple | None = None
    v6: tuple | None = None
    ports: int | str = 1
    open: bool = False
    tls: bool = False


KINDS = (
    Kind("none", "none", (EI, EI)),
    Kind("full cone", "full-cone", (EI, EI)),
    Kind("address-restricted", "address-restricted", (EI, AD)),
    Kind("port-restricted", "cone", (EI, APD)),
    Kind("other ports", "eim", (EI, APD)),
    Kind("open router", "open-router", (EI, APD), open=True),
    Kind("double NAT", "double-nat", (EI, APD)),
    Kind("address-dependent", "address-dependent", (AD, APD), ports=20000),
    Kind("sequential", "symmetric-sequential", (APD, APD), ports=SEQUENCE),
    Kind("sequential, shared", "sequential-shared", (APD, APD), ports=SEQUENCE),
    Kind("block of 512", "symmetric-block", (APD, APD), ports=512),
    Kind("block of 2,048", "symmetric-block-2048", (APD, APD), ports=2048),
    Kind("symmetric", "symmetric", (APD, APD), ports=ALL_PORTS),
    Kind("symmetric, mapped", "mapped-symmetric", (EI, EI)),  # to whom the router was asked to let in
    Kind("UDP blocked", "udp-blocked"),
    Kind("all UDP blocked", "udp-blocked-all", tls=True),
    Kind("TCP to port 443 alone", "tcp-only", tls=True),
    Kind("IPv6 only", "v6", None, (EI, APD)),
    Kind("symmetric + IPv6", "symmetric/v6", (APD, APD), (EI, APD), ports=ALL_PORTS),
)


def reaches(one, other):
    """Whether a datagram of `one` ever comes in at `other`, both being (mapping, filtering) of one family.

    Each sends to the address that the relay sees of the other. That is right only where the other's mapping does not depend
    on the destination. It gets in if the other lets in everybody, or whom it has sent to: it has sent to one's address, but to
    one's port only if that is the one the relay sees as well."""
    if other[0] != EI:
        return False
    return other[1] != APD or one[0] == EI


def theory(caller, callee):
    """How the call gets to a direct path: by "checks", while it rings; by a "walk" through sequences, in time, too; by a
    "search" behind the relay; or not at all: "relay", or "tls" where one of both reaches the relay by that. For checks
    one direction is enough: the first datagram that comes in shows where it is from, and the answer goes through the hole
    that it has made."""
    if caller.tls or callee.tls:
        return "tls"
    for one, other in (caller.v4, callee.v4), (caller.v6, callee.v6):
        if one and other and (reaches(one, other) or reaches(other, one)):
            spoilt = one is caller.v4 and (caller.open or callee.open) and APD in (one[1], other[1])
            return "checks or search" if spoilt else "checks"
    if not caller.v4 or not callee.v4:
        return "relay"
    ports = caller.ports, callee.ports
    if all(number in (1, SEQUENCE) for number in ports):
        # The probe that comes first may spoil the port that the other's would have needed.
        return "search" if caller.open or callee.open else "walk"
    if 1 in ports:
        return "search"
    # Of a sequence only what will come soon is known.
    few = all(number != SEQUENCE and number <= 2048 for number in ports)
    return "search" if few or set(ports) == {SEQUENCE, 512} else "relay"


def behaviour(kind):
    """Kinds of equal behaviour are one class."""
    return kind.v4, kind.v6, kind.ports, kind.open, kind.tls and kind.network


def class_pairs():
    """One pair of kinds, in one of both directions, for each pair of classes. Both ends behind one kind stand for both ends
    in one class. By TLS all calls are alike, so one other kind is enough for them."""
    chosen, turn = {}, False
    for caller in KINDS:
        for callee in KINDS:
            if (caller.tls or callee.tls) and not {caller.network, callee.network} <= {"tcp-only", "udp-blocked-all", "cone"}:
                continue
            key = frozenset((behaviour(caller), behaviour(callee)))
            if key not in chosen:
                chosen[key] = (caller, callee) if turn else (callee, caller)
                turn = not turn
    return list(chosen.values())


def each_class(chosen):
    """Of these pairs, so many that each class which is among them is in one: for what no pair does differently."""
    seen, out = set(), []
    for pair in chosen:
        classes = set(map(behaviour, pair))
        if classes - seen:
            out.append(pair)
        seen |= classes
    return out


def all_pairs():
    return [(caller, callee) for caller in KINDS for callee in KINDS]


# ---- the lab ----

def enter(**knobs):
    """Returns inside a lab with a host of each kind on both sides."""
    hosts = " ".join(f"a{n}={kind.network} b{n}={kind.network}" for n, kind in enumerate(KINDS))
    pairs.enter(hosts, addresses=2, front_lines="enabled = yes", **knobs)
    if lab.coturn():
        lab.skip("turnserver knows nothing of the native protocol")
    key = lab.status()["registration"]["relay_key"]
    CARD[:] = ["--relay", lab.RELAY4, "--relay", lab.RELAY6, "--relay-key", key]


CARD = []


# ---- one call ----

@dataclasses.dataclass
class Call:
    """What became of it."""
    wanted: str
    delay: int
    failure: str = ""
    late_by: str = ""  # what was beyond its time
    unlucky: bool = False  # its only failure is a search that has found nothing
    path: str = ""  # at the end, of both: "direct", "relay", or whatever else it was
    way: str = ""  # the step of the search that has won; "relay"
    direct_ms: tuple = ()  # caller's and callee's first frame on a direct path, after the callee's answer
    relay_sent_ms: tuple = ()  # first frame on the relay's leg of each, after its own answer
    relay_heard_ms: tuple = ()  # first frame from the relay's leg, after the other's answer
    probes: int = 0  # of both, for a search
    probing_ms: int = 0  # from the first probe of the later end until it was found
    lost: int = 0  # frames of voice, both directions
    late: int = 0
    sent: int = 0
    changes: list = ()

    @property
    def direct_bound(self):
        return 1.5 * 4 * self.delay + SLACK

    @property
    def relay_bound(self):
        """Of the first frame that is heard: it leaves after 800 ms and goes from one end to the other."""
        return RELAY_AFTER + 2 * self.delay + SLACK

    def judge(self, caller, callee, steps):
        both = caller, callee

        def at(record, what):
            return None if record["ms"][what] is None else record["start_monotonic_ms"] + record["ms"][what]

        def after(moment, since):
            return None if moment is None else moment - since

        answer = [at(record, "answered") for record in both]
        self.direct_ms = tuple(after(at(record, "sent_direct"), answer[1]) for record in both)
        self.relay_sent_ms = tuple(after(at(record, "sent_relay"), own) for record, own in zip(both, answer))
        self.relay_heard_ms = tuple(after(at(record, "heard_relay"), other) for record, other in zip(both, answer[::-1]))
        self.lost = sum(record["voice"]["lost"] for record in both)
        self.late = sum(record["voice"]["late"] for record in both)
        self.sent = sum(record["voice"]["sent"] for record in both)
        self.probes = sum(step["probes"] for record in both for step in record["search"])
        last = [record["changes"][-1]["now"] if record["changes"] else [] for record in both]
        # On all of them at once, because a busy machine has made a pause: that is a matter of time.
        kinds = ["direct" if "direct" in now else " ".join(now) or "none" for now in last]
        self.path = kinds[0] if kinds[0] == kinds[1] else f"{kinds[0]} one way, {kinds[1]} back"
        self.changes = [[change["why"] for change in record["changes"]] for record in both]
        won = [step["step"] for step in caller["search"] if step["state"] == "won"]
        direct = [step for step in won if step != "relay"]
        self.way = (direct or won or [""])[-1]
        tried = [[step["at"] for step in events if step["step"] == self.way and step["state"] == state]
                 for events in steps for state in ("trying", "won")]
        self.probing_ms = min((won[-1] - trying[0] for trying, won in zip(tried[::2], tried[1::2]) if trying and won), default=0)
        lab.expect("frames lost", self.lost, 0)
        lab.expect("rejected or replayed", [(record["rejected"], record["replays"]) for record in both], [(0, 0)] * 2)
        lab.expect("an end heard nothing", [record["voice"]["received"] > 0 for record in both], [True, True])
        self.unlucky = self.wanted not in ("checks", *RELAYED) and self.path != "direct"
        lab.expect("path", self.path, "relay" if self.wanted in RELAYED else "direct")
        self.late_by = "; ".join(self.beyond())

    def beyond(self):
        """The times that are not what they should be."""
        whys = {why for changes in self.changes for why in changes[1:]}
        if whys - {"both", "silent", "better"}:
            yield f"changes of path: {self.changes}"
        if self.wanted == "checks":
            if None in self.direct_ms or max(self.direct_ms) > self.direct_bound:
                yield f"direct after {self.direct_ms} ms, expected at most {self.direct_bound:.0f}"
            return
        # Four round trips by the relay, one between the ends: with 75 ms a wire these alone take longer.
        if self.wanted == "walk" and self.delay <= 25 and (None in self.direct_ms or max(self.direct_ms) > RELAY_AFTER):
            yield f"direct after {self.direct_ms} ms, expected before the relay is used"
        if all(ms is None for ms in self.relay_sent_ms) and self.wanted not in RELAYED:
            return
        if any(ms is not None and not RELAY_AFTER <= ms <= RELAY_AFTER + SLACK for ms in self.relay_sent_ms):
            yield f"on the relay {self.relay_sent_ms} ms after the answer, expected {RELAY_AFTER}"
        # What the caller hears is counted from the callee's answer, and the other way round.
        if any(ms is not None and ms > self.relay_bound for ms in self.relay_heard_ms):
            yield f"heard from the relay after {self.relay_heard_ms} ms, expected at most {self.relay_bound:.0f}"

    def took(self):
        """What stands in the table: the later end's first frame on a direct path, or from the relay's leg."""
        times = self.direct_ms if self.path == "direct" else self.relay_heard_ms
        return None if not times or None in times else max(times)


# ---- one cell ----

def has_settled(events):
    """Tells if the path has not changed for a second. An earlier hang-up can overtake the last frames on the old path."""
    names = [event["event"] for event in events if event.get("event") in ("path", "status")]
    return names.count("path") == 1 or names[-2:] == ["status", "status"]


@dataclasses.dataclass
class Cell:
    caller: Kind
    callee: Kind
    delay: int  # ms, one way, of each access wire
    times: int = 1  # calls to be made
    calls: list = dataclasses.field(default_factory=list)
    options: tuple = ()  # of relaycall, for both
    repeated: int = 0
    people: tuple = ()

    @property
    def name(self):
        return f"{self.caller.name} calls {self.callee.name}, {self.delay} ms"

    @property
    def wanted(self):
        return theory(self.caller, self.callee)

    @property
    def failures(self):
        return [call.failure for call in self.calls if call.failure] or ([] if self.calls else ["it was not made"])

    @property
    def late(self):
        return [call.late_by for call in self.calls if not call.failure and call.late_by]

    def run(self):
        """One call more."""
        call = Call(self.wanted, self.delay)
        try:
            call.judge(*self.talk())
        except Exception as error:  # whatever it was, the others go on
            call.failure = f"{type(error).__name__}: {error}"
        self.calls.append(call)

    def again(self, call):
        """Makes a call in the place of that one."""
        self.repeated += 1
        self.calls.remove(call)
        self.run()

    def meet(self):
        """Identities of the two, and each other's card in their contacts."""
        who = f"{KINDS.index(self.caller)}to{KINDS.index(self.callee)}at{self.delay}{''.join(self.options)}"
        self.people = "caller" + who, "callee" + who
        for name, host in zip(self.people, (f"a{KINDS.index(self.caller)}", f"b{KINDS.index(self.callee)}")):
            calls.PLACES[name] = host
            made = calls.Run(name, "id", *CARD)
            lab.expect("exit of id", made.wait(10), 0)
            made.close()
            calls.CARDS[name] = made.events[0]["contact"]
        for name, other in zip(self.people, self.people[::-1]):
            book = pathlib.Path(calls.path(name + ".id.contacts"))
            book.touch(0o600)
            book.write_text(f"other = {calls.CARDS[other]}\n")

    def talk(self):
        """Both records, and the steps that each side told."""
        if not self.people:
            self.meet()
        caller, callee = self.people
        direct = self.wanted not in RELAYED
        sound = "--in", "tone", "--out", "none", *self.options
        answering = calls.answer(callee, "--once", *sound)
        calling = calls.Run(caller, "call", "other", *sound, "--duration", SEARCH_S if direct else 2)
        try:
            if direct:
                # Until both are on a direct path, and some voice has gone that way; or for the whole time.
                deadline = time.monotonic() + SEARCH_S
                for run in calling, answering:
                    run.until(lambda events: any(e.get("event") == "path" and calls.on("direct", e["now"]) for e in events),
                              deadline - time.monotonic())
                said = len(calling.events)
                calling.until(lambda events: any(e.get("event") == "status" for e in events[said:]), 2)
                calling.until(has_settled, SETTLE_S)
                calling.interrupt()
            lab.expect("exit of call", calling.wait(20), 0)
            lab.expect("exit of answer", answering.wait(10), 0)
            steps = [[e for e in run.events if e.get("event") == "step"] for run in (calling, answering)]
            return calling.record(), answering.record(), steps
        except AssertionError as error:
            said = f"{calling.events} {calling.errors()} {answering.events} {answering.errors()}"
            raise AssertionError(f"{error} {said}") from error
        finally:
            calling.close()
            answering.close()


def next_of(queue, running):
    """The first cell that may begin, or None. A walk foresees the next ports of its NATs: nobody else is behind them
    meanwhile."""
    for n, cell in enumerate(queue):
        if not any("walk" in (cell.wanted, other.wanted) and (cell.caller == other.caller or cell.callee == other.callee)
                   for other in running + queue[:n]):
            return cell
    return None


def late(call):
    """Returns the times that a good call has missed."""
    return "" if call.failure else call.late_by


def run(cells, at_once=AT_ONCE, missed=late, tries=TRIES):
    """Runs them, by delay. A call for which `missed` names a reason is made again, alone. Returns how often that was."""
    repetitions = 0
    for delay in dict.fromkeys(cell.delay for cell in cells):
        pairs.delay(delay)
        todo = [cell for cell in cells if cell.delay == delay]
        # Calls that wait for a NAT come first, then long ones, and no two of a row at once.
        order = "walk", "search", "checks or search", *RELAYED, "checks"
        queue = sorted(todo, key=lambda cell: (
            order.index(cell.wanted), (KINDS.index(cell.callee) - KINDS.index(cell.caller)) % len(KINDS)))
        running, changed = [], threading.Condition()

        def work(queue=queue, running=running, changed=changed):
            while True:
                with changed:
                    changed.wait_for(lambda: not queue or next_of(queue, running))
                    if not queue:
                        return
                    cell = next_of(queue, running)
                    queue.remove(cell)
                    running.append(cell)
                for _ in range(cell.times):
                    cell.run()
                with changed:
                    running.remove(cell)
                    changed.notify_all()
        workers = [threading.Thread(target=work) for _ in range(at_once)]
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join()
        for cell in todo:
            while (call := next(filter(missed, cell.calls), None)) and cell.repeated < tries - 1 + cell.times // 4:
                print(f"again, alone: {cell.name}: {missed(call)}")
                repetitions += 1
                cell.again(call)
    return repetitions
