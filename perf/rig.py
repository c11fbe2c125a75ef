# SPDX-License-Identifier: BSD-3-Clause
"""The bench for memif scenarios: a device under test behind one memif port, and the packet generator at its other end.

    packet_load (core 0)  == memif ==  relay-dataplane (worker core 1; main lcore core 0), relay-controlplane (core 0)
                                       relay0, the exception TAP, has the relay's address and routes
    packet_load (core 0)  == memif ==  dpdk-testpmd, 5tswap, one port in a loop (forwarding core 1)

Everything lives in a network namespace and a directory of its own, which are removed at the end, whatever happens. Hugepages
that are missing are reserved, and given back at the end.
"""
import collections.abc
import contextlib
import glob
import itertools
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import types
import typing

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(HERE)
BIN = os.path.join(ROOT, "build", "bin")
PACKET_LOAD = os.path.join(ROOT, "build", "perf", "packet_load")
HUGEPAGES = "/sys/kernel/mm/hugepages/hugepages-2048kB"
GENERATOR_MAC = "02:00:00:00:00:02"
RELAY_MAC = "02:00:00:00:00:01"  # what testpmd is told; the relay has its own
ADDRESS, REALM, USER, PASSWORD = "11.0.0.1", "bench.blindrelay", "alice", "wonderland"
RELAY_MEMORY, GENERATOR_MEMORY, TESTPMD_MEMORY = 512, 256, 256  # MiB
START_SECONDS = 30
CAPACITY_SECONDS = 0.04  # of packet_load's step `capacity`
PRIORITY = -20
SKIPPED = 77  # a scenario's exit code, as in tests/run
Process = subprocess.Popen[typing.Any]
Floats = collections.abc.Sequence[float]
Figure = dict[str, typing.Any]  # a JSON line of a program
# After Ctrl-C there is nothing to tell.
sys.excepthook = lambda kind, error, trace: None if kind is KeyboardInterrupt else sys.__excepthook__(kind, error, trace)
WITH_US = ("setpriv", "--pdeathsig", "KILL", "--")  # nothing polls on when this process is killed


def say(text: str) -> None:
    print(text, flush=True)


def fail(text: str) -> typing.NoReturn:
    raise SystemExit(f"{os.path.basename(sys.argv[0])}: {text}")


def skip(reason: str) -> typing.NoReturn:
    say(f"skipped: {reason}")
    raise SystemExit(SKIPPED)


def wait_for(what: str, condition: collections.abc.Callable[[], object], seconds: float = START_SECONDS,
             process: Process | None = None) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if process is not None and process.poll() is not None:
            fail(f"{what}: the process ended with {process.returncode}")
        if time.monotonic() > deadline:
            fail(f"gave up waiting for {what}")
        time.sleep(0.02)


def command(*words: str, check: bool = True) -> str:
    out = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False)
    if check and out.returncode != 0:
        fail(f"{' '.join(words)}: {out.stderr.strip()}")
    return out.stdout


def json_lines(*words: str, **environment: str) -> list[Figure]:
    """What a program prints that is JSON, a line each."""
    out = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False,
                         env=dict(os.environ, **environment))
    if out.returncode != 0:
        fail(f"{' '.join(words)} failed with {out.returncode}\n{out.stderr}")
    return [json.loads(line) for line in out.stdout.splitlines() if line.startswith("{")]


def read_text(path: str) -> str:
    with open(path, encoding="ascii") as f:
        return f.read()


def read_number(path: str) -> int:
    return int(read_text(path))


def write_number(path: str, number: int) -> None:
    with open(path, "w", encoding="ascii") as f:
        f.write(str(number))


def available_hugepages() -> int:
    """Returns the free pages that no mapping has reserved. VPP reserves more than it touches."""
    return read_number(f"{HUGEPAGES}/free_hugepages") - read_number(f"{HUGEPAGES}/resv_hugepages")


@contextlib.contextmanager
def hugepages(mib: int) -> collections.abc.Iterator[None]:
    """Free 2 MiB pages for that much; what had to be added is given back, also after SIGTERM, which unwinds like Ctrl-C."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    missing = (mib + 1) // 2 - available_hugepages()
    before = read_number(f"{HUGEPAGES}/nr_hugepages")
    try:
        if missing > 0:
            write_number(f"{HUGEPAGES}/nr_hugepages", before + missing)
            got = available_hugepages() * 2
            if got < mib:
                fail(f"{mib} MiB of 2 MiB hugepages are needed, {got} are free and the kernel gives no more; free memory, "
                     f"or reserve them early: sysctl vm.nr_hugepages={before + missing}")
        yield
    finally:
        if missing > 0:
            write_number(f"{HUGEPAGES}/nr_hugepages", before)


def prefer(pid: int) -> None:
    """Gives the session of that process precedence over the others of the machine, where the kernel groups threads by session."""
    with contextlib.suppress(OSError):
        write_number(f"/proc/{pid}/autogroup", PRIORITY)


def end(process: Process) -> None:
    if process.poll() is None:
        process.send_signal(signal.SIGTERM)
        try:
            process.wait(5)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


def sweep() -> None:
    """Removes namespaces and directories of runs that were killed."""
    for path in glob.glob("/run/netns/brperf*") + glob.glob(os.path.join(tempfile.gettempdir(), "brperf*.*")):
        name = os.path.basename(path)
        owner = name[len("brperf"):].split(".")[0]
        if not owner.isdigit() or os.path.exists(f"/proc/{owner}"):
            continue
        if path.startswith("/run/netns/"):
            command("ip", "netns", "delete", name, check=False)
        else:
            shutil.rmtree(path, ignore_errors=True)


class Rig:
    """The namespace and the directory. A context manager; devices are made by relay() and testpmd()."""
    numbers = itertools.count()

    def __init__(self, memory: int = RELAY_MEMORY) -> None:
        self.memory = memory
        self.namespace = f"brperf{os.getpid()}.{next(self.numbers)}"
        self.stack = contextlib.ExitStack()

    def __enter__(self) -> typing.Self:
        if os.geteuid() != 0:
            fail("namespaces need root")
        for program in (PACKET_LOAD, os.path.join(BIN, "relay-dataplane"), os.path.join(BIN, "relay-controlplane")):
            if not os.access(program, os.X_OK):
                fail(f"{program} is missing: make build perf-programs")
        if (os.cpu_count() or 1) < 2:
            fail("two cores are needed: one for the generator, one for what it measures")
        with self.stack:
            self.stack.enter_context(hugepages(max(self.memory, TESTPMD_MEMORY) + GENERATOR_MEMORY))
            sweep()
            self.directory = tempfile.mkdtemp(prefix=f"{self.namespace}.")
            self.stack.callback(shutil.rmtree, self.directory, ignore_errors=True)
            command("ip", "netns", "add", self.namespace)
            self.stack.callback(command, "ip", "netns", "delete", self.namespace, check=False)
            self.stack = self.stack.pop_all()
        return self

    def __exit__(self, *what: object) -> None:
        self.stack.close()

    def path(self, name: str) -> str:
        return os.path.join(self.directory, name)

    def inside(self, *words: str, log: typing.IO[bytes] | None = None) -> Process:
        return subprocess.Popen(WITH_US + ("ip", "netns", "exec", self.namespace) + words, stdin=subprocess.PIPE, stdout=log,
                                stderr=subprocess.STDOUT, start_new_session=True)

    def ip(self, *words: str) -> None:
        command("ip", "-n", self.namespace, *words)

    def relay(self, **keywords: typing.Any) -> "Relay":
        return Relay(self, **keywords)

    def testpmd(self, **keywords: typing.Any) -> "Testpmd":
        return Testpmd(self, **keywords)


class Device:
    """What is measured. A context manager: started on entry, ended on exit."""
    name = ""
    mac = RELAY_MAC
    ports = 1
    worker_name = "-worker"  # a part of the names of its forwarding threads

    def __init__(self, rig: Rig, queues: int = 1) -> None:
        self.rig = rig
        self.queues = queues
        self.processes: dict[str, Process] = {}
        self.workers: list[int] = []  # ids of the forwarding threads

    def sockets(self) -> list[str]:
        return [self.rig.path(f"{self.name}-memif{n}.sock") for n in range(self.ports)]

    def spawn(self, name: str, *words: str) -> Process:
        with open(self.rig.path(f"{name}.log"), "ab") as log:
            self.processes[name] = self.rig.inside(*words, log=log)
        return self.processes[name]

    def prefer_workers(self, process: Process) -> None:
        """Whatever else the machine does, the forwarding thread goes first, as the generator does on its core."""
        def workers() -> list[str]:
            tasks = os.listdir(f"/proc/{process.pid}/task")
            return [task for task in tasks if self.worker_name in read_text(f"/proc/{process.pid}/task/{task}/comm")]
        wait_for("forwarding threads", workers, process=process)
        prefer(process.pid)
        self.workers = [int(task) for task in workers()]
        for task in self.workers:
            os.setpriority(os.PRIO_PROCESS, task, PRIORITY)

    def threads_beside(self) -> list[int]:
        """Returns the threads that must run during a trial, although they share the generator's core."""
        return []

    def last_words(self) -> str:
        text = ""
        for name in self.processes:
            with open(self.rig.path(f"{name}.log"), encoding="utf-8", errors="replace") as log:
                text += f"---- {name}\n" + "".join(log.readlines()[-15:])
        return text

    def __enter__(self) -> typing.Self:
        for socket in self.sockets():
            with contextlib.suppress(FileNotFoundError):
                os.unlink(socket)
        try:
            self.start()
        except BaseException:
            sys.stderr.write(self.last_words())
            self.stop()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: types.TracebackType | None) -> None:
        if kind not in (None, SystemExit, KeyboardInterrupt):
            sys.stderr.write(self.last_words())
        self.stop()

    def stop(self) -> None:
        for process in reversed(list(self.processes.values())):
            end(process)
        self.processes = {}

    def start(self) -> None:
        raise NotImplementedError

    def generator_options(self) -> list[str]:
        return []

    def driven_words(self, *options: str) -> list[str]:
        """Returns the command of a generator that reads its steps from standard input."""
        return self.generator_words(*options, "--seconds", str(CAPACITY_SECONDS / 2), "-")

    def generator_words(self, *arguments: str) -> list[str]:
        return [PACKET_LOAD, "--socket", self.sockets()[0], "--relay-mac", self.mac, "--server", f"{ADDRESS}:3478",
                "--core", "0", "--queues", str(self.queues), "--memory", str(GENERATOR_MEMORY), "--login", f"{USER}:{PASSWORD}",
                *self.generator_options(), *arguments]

    def load(self, *arguments: str) -> list[Figure]:
        """Runs the generator. Returns its JSON lines."""
        words = [*WITH_US, "nice", "-n", str(PRIORITY), *self.generator_words(*arguments)]
        figures: list[Figure] = []
        with subprocess.Popen(words, stdout=subprocess.PIPE, text=True, start_new_session=True) as process:
            try:
                prefer(process.pid)
                for line in process.stdout or ():
                    if line.startswith("{"):
                        figures.append(json.loads(line))
                    if os.environ.get("VERBOSE"):
                        sys.stderr.write(line)
            except BaseException:
                process.kill()
                raise
        if process.returncode != 0:
            sys.stderr.write(self.last_words())
            fail(f"the generator failed with {process.returncode} against {self.name}")
        for name, device in self.processes.items():
            if device.poll() is not None:
                sys.stderr.write(self.last_words())
                fail(f"{name} ended by itself with {device.returncode}")
        return figures


class Relay(Device):
    """relay-dataplane and relay-controlplane. Further lines of sections: dataplane=, address=, turn=, guard=."""
    name = "relay"
    programs = BIN
    login: tuple[str, ...] = ("auth = static", f"user = {USER}:{PASSWORD}", "quota = 0", "prefix-quota = 0")

    def __init__(self, rig: Rig, queues: int = 1, idle: str = "poll", **lines: list[str]) -> None:
        super().__init__(rig, queues)
        self.idle, self.lines = idle, lines

    def configure(self) -> str:
        sections = {
            "node": ["name = bench", f"state = {self.rig.path('state')}", f"run = {self.rig.path('run')}"],
            "dataplane": [*(f"port = memif:{socket},id=0,role=server,queues={self.queues},kernel=relay{n}"
                            for n, socket in enumerate(self.sockets())),
                          f"workers = {self.queues}", "cores = 0,1", f"idle = {self.idle}", "hugepages = yes",
                          f"memory = {self.rig.memory}"],
            "address": [f"listen = {ADDRESS}"],
            "turn": [f"realm = {REALM}", *self.login],
            "registration": ["enabled = yes"],
        }
        for section, more in self.lines.items():
            sections.setdefault(section, []).extend(more)
        for name in ("state", "run"):
            os.makedirs(self.rig.path(name), exist_ok=True)
        path = self.rig.path("blindrelay.conf")
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="ascii") as f:
            for section, lines in sections.items():
                f.write(f"[{section}]\n" + "".join(line + "\n" for line in lines))
        return path

    def route(self) -> None:
        """Behind the port are two routers, one towards the peers, one towards all others; both are the generator."""
        self.rig.ip("address", "add", f"{ADDRESS}/24", "dev", "relay0")
        self.rig.ip("link", "set", "relay0", "up")
        for host in ("11.0.0.2", "11.0.0.3"):
            self.rig.ip("neighbour", "replace", host, "lladdr", GENERATOR_MAC, "dev", "relay0", "nud", "permanent")
        self.rig.ip("route", "replace", "default", "via", "11.0.0.2")
        self.rig.ip("route", "replace", "12.0.0.0/8", "via", "11.0.0.3")

    def mac_of(self, interface: str) -> str:
        return command("ip", "-n", self.rig.namespace, "-o", "link", "show", interface).split("link/ether ")[1].split()[0]

    def start(self) -> None:
        config = self.configure()
        for name in ("dataplane.sock", "control.sock"):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self.rig.path(f"run/{name}"))
        dataplane = self.spawn("dataplane", os.path.join(self.programs, "relay-dataplane"), "-c", config)
        wait_for("the dataplane's socket", lambda: os.path.exists(self.rig.path("run/dataplane.sock")), process=dataplane)
        self.route()
        controlplane = self.spawn("controlplane", "taskset", "-c", "0", os.path.join(self.programs, "relay-controlplane"),
                                  "-c", config)
        wait_for("the control plane", self.serving, process=controlplane)
        self.mac = self.mac_of("relay0")
        self.prefer_workers(dataplane)

    def ctl(self, *words: str) -> str:
        return command(os.path.join(self.programs, "relayctl"), "-s", self.rig.path("run/control.sock"), *words, check=False)

    def serving(self) -> bool:
        return '"serving"' in self.ctl("-j", "status")

    def resident(self) -> dict[str, int]:
        """KiB of memory of both processes, hugepages included."""
        total = {}
        for name, process in self.processes.items():
            with open(f"/proc/{process.pid}/status", encoding="ascii") as f:
                fields = dict(line.split(":", 1) for line in f)
            total[name] = sum(int(fields[key].split()[0]) for key in ("VmRSS", "HugetlbPages"))
        return total


class Testpmd(Device):
    """DPDK's own forwarder, swapping addresses and ports: what a packet costs when nothing is decided about it."""
    name = "testpmd"

    def __init__(self, rig: Rig, queues: int = 1, mode: str = "5tswap", burst: int = 64) -> None:
        super().__init__(rig, queues)
        self.mode, self.burst = mode, burst

    def start(self) -> None:
        if shutil.which("dpdk-testpmd") is None:
            fail("dpdk-testpmd is missing: apt-get install dpdk-dev")
        process = self.spawn("testpmd", "dpdk-testpmd", "--no-pci", "--in-memory", "--no-telemetry", "-m", str(TESTPMD_MEMORY),
                             "-l", "0,1", "--main-lcore", "0",
                             *(f"--vdev=net_memif{n},role=server,id=0,socket={socket},socket-abstract=no,bsize=2048,rsize=10"
                               for n, socket in enumerate(self.sockets())),
                             "--", f"--forward-mode={self.mode}", "--nb-cores=1",
                             f"--port-topology={'loop' if self.ports == 1 else 'paired'}",
                             f"--burst={self.burst}", "--auto-start", f"--rxq={self.queues}", f"--txq={self.queues}",
                             "--total-num-mbufs=16384", "--no-flush-rx")  # it may begin later than its generator
        wait_for("testpmd's socket", lambda: os.path.exists(self.sockets()[-1]), process=process)
        self.prefer_workers(process)

    def generator_options(self) -> list[str]:
        return ["--reflector"]


def median(values: collections.abc.Iterable[float]) -> float:
    return statistics.median(values)


def result(name: str, unit: str, ours: Floats, theirs: Floats, **more: typing.Any) -> Figure:
    """The line that perf/run keeps: medians, and the ratio's spread over the rounds."""
    ratios = [a / b for a, b in zip(ours, theirs) if b]
    line = {"name": name, "value": round(median(ours), 3), "unit": unit,
            "baseline": round(median(theirs), 3) if theirs else None,
            "ratio": round(median(ratios), 3) if ratios else None, "min": round(min(ratios), 3) if ratios else None,
            "max": round(max(ratios), 3) if ratios else None, **more}
    say(json.dumps(line))
    return line


ROUNDS = int(os.environ.get("ROUNDS", "5"))


def path(mappings: int, memory: int, rounds: int, *way: str) -> list[Figure]:
    """One run of perf/path.c: a dictionary per measurement."""
    with hugepages(memory):
        out = command(os.path.join(ROOT, "build", "perf", "path"), "--in-memory", "--no-pci", "--no-telemetry", "--log-level=3",
                      "-l", "1", "-m", str(memory), "--", str(mappings), str(ROUNDS), str(rounds), *way)
    return [json.loads(line) for line in out.splitlines() if line.startswith("{")]


def path_stages(figures: list[Figure]) -> dict[str, float]:
    names = [n for n in figures[0] if n not in ("way", "table", "mappings", "size", "cycles")]
    return {n: median([f[n] for f in figures if n in f]) for n in names}


def path_native(way: str, sizes: dict[str, tuple[int, int, int]]) -> None:
    """Data by handle or by address, beside ChannelData between the same two ends, in the same process."""
    for name, (mappings, memory, rounds) in sizes.items():
        figures = path(mappings, memory, rounds, way)
        ours = [f for f in figures if f["way"] == way]
        cycles, channel = [f["cycles"] for f in ours], [f["cycles"] for f in figures if f["way"] == "client_to_peer"]
        say(f"{name:4} {way:8} {median(cycles):6.1f}  channel {median(channel):6.1f}")
        result(f"{way}-{name}", "cycles/packet", cycles, channel, baseline_is="client to peer by channel",
               stages=path_stages(ours), limit="core")
