# SPDX-License-Identifier: BSD-3-Clause
"""A Kubernetes control plane on this network namespace's loopback, and a stand-in for the kubelet of one node.

etcd, the API server and the controller manager are real. They validate the objects, enforce RBAC and make the pods.
`Pod` runs such a pod with systemd-nspawn, which needs no control group of its own.
"""
import atexit
import base64
import json
import os
import pathlib
import secrets
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.request

from lab import wait_for

WORK = pathlib.Path(tempfile.mkdtemp(prefix="brk8.", dir="/tmp"))
atexit.register(shutil.rmtree, WORK)
ENV = {"PATH": os.environ["PATH"], "HOME": str(WORK), "KUBECONFIG": f"{WORK}/kubeconfig"}
NODE, NODE_ADDRESS = "node1", []


def run(command, given="", fails=False):
    done = subprocess.run(["bash", "-ec", command], input=given, cwd=WORK, env=ENV, text=True, capture_output=True, check=False)
    assert fails is None or bool(done.returncode) == fails, f"{command}: {done.stdout}{done.stderr}"
    return done.stderr if fails else done.stdout


def get(what):
    return json.loads(run(f"kubectl get -o json {what}"))


def serve(command):
    with open(WORK / "servers.log", "a") as log:
        process = subprocess.Popen(command.split(), cwd=WORK, env=ENV, stdout=log, stderr=log)
    atexit.register(lambda: (process.kill(), process.wait()))


def certify(name, alternative):
    run(f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={name} -addext subjectAltName={alternative} "
        f"-keyout {name}.key -out {name}.crt")


def start(archive, address):
    NODE_ADDRESS.append(address)
    certify("api", "IP:127.0.0.1")
    token = secrets.token_hex()
    run(f"""echo {token},admin,0,system:masters >tokens
        kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority api.crt
        kubectl config set-credentials admin --token {token}
        kubectl config set-context test --cluster test --user admin; kubectl config use-context test""")
    serve("etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379")
    serve(f"""kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address {address}
        --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens --authorization-mode RBAC
        --service-account-issuer test --service-account-key-file api.crt --service-account-signing-key-file api.key
        --disable-admission-plugins TaintNodesByCondition""")
    run(f"mkdir oci; tar -xf '{archive}' -C oci; umoci unpack --image oci:blindrelay image; rm -r oci")
    wait_for(lambda: run("kubectl get --raw /readyz", fails=None) == "ok", 300, lambda: run("tail servers.log"))
    serve("""kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false --root-ca-file api.crt
        --controllers daemonset,root-ca-cert-publisher""")
    run("kubectl create -f -", json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {"name": NODE},
                                           "status": {"addresses": [{"type": "InternalIP", "address": address}]}}))
    wait_for(lambda: get("configmaps")["items"], 120, "the controllers")


def expand(text):
    assert "$(" not in text.replace("$$", ""), "the kubelet may expand this"
    return text.replace("$$", "$")


class Pod:
    """The pod that the DaemonSet's controller has made for the newest template."""

    def __init__(self):
        generation = get("daemonsets")["items"][0]["metadata"]["generation"]
        pod = wait_for(lambda: get(f"pods -l pod-template-generation={generation}")["items"], 120, "a pod")[0]
        self.metadata, self.spec = pod["metadata"], pod["spec"]
        self.address = NODE_ADDRESS[0]
        assert self.spec["hostNetwork"]
        self.main, = self.spec["containers"]
        self.volumes = {volume["name"]: self.make_volume(volume) for volume in self.spec["volumes"]}
        self.image = json.loads((WORK / "image/config.json").read_text())["process"]

    def make_volume(self, volume):
        if "hostPath" in volume:
            return volume["hostPath"]["path"]
        folder = pathlib.Path(tempfile.mkdtemp(dir=WORK))
        folder.chmod(0o777)
        self.fill(folder, volume)
        return folder

    def sync(self):
        """Brings changed ConfigMaps into the running pod, as the kubelet does from time to time."""
        for volume in self.spec["volumes"]:
            if "configMap" in volume:
                self.fill(self.volumes[volume["name"]], volume)

    def fill(self, folder, volume):
        files = {}
        if source := volume.get("configMap"):
            files = get(f"configmap {source['name']}")["data"]
        elif source := volume.get("secret"):
            secret = get(f"secret {source['secretName']}")
            files = {name: base64.b64decode(data).decode() for name, data in secret["data"].items()}
        elif source := volume.get("projected"):
            token, authority = source["sources"]
            files = get(f"configmap {authority['configMap']['name']}")["data"]
            files[token["serviceAccountToken"]["path"]] = run(f"kubectl create token {self.spec['serviceAccountName']}")
        for name, text in files.items():  # the kubelet's files are links, too
            (folder / "..new").write_text(text)
            (folder / "..new").chmod(source["defaultMode"])
            (folder / "..new").rename(folder / f"..{name}")
            if not (folder / name).is_symlink():
                (folder / name).symlink_to(f"..{name}")

    def confine(self, container):
        """Returns the command that gives a program the container's rights and variables."""
        rights = container["securityContext"]
        assert rights["capabilities"]["drop"] == ["ALL"]
        added = "".join(f",+{name.lower()}" for name in rights["capabilities"].get("add", []))
        fields = {"spec.nodeName": NODE, "status.hostIP": self.address}
        variables = [one["name"] + "=" + (expand(one["value"]) if "value" in one
                                          else fields[one["valueFrom"]["fieldRef"]["fieldPath"]])
                     for one in container["env"]]
        return ["setpriv", f"--reuid={rights['runAsUser']}", f"--regid={rights['runAsGroup']}", "--clear-groups",
                "--inh-caps=-all", f"--bounding-set=-all{added}",
                *["--no-new-privs"] * (not rights.get("allowPrivilegeEscalation", True)),
                "env", "-i", *self.image["env"], "KUBERNETES_SERVICE_HOST=127.0.0.1", "KUBERNETES_SERVICE_PORT=6443", *variables]

    def command(self, container):
        root, rights, mounts = WORK / "image/rootfs", container["securityContext"], []
        for mount in container["volumeMounts"]:
            (root / mount["mountPath"][1:]).mkdir(parents=True, exist_ok=True)
            mounts.append(f"--bind{'-ro' * mount.get('readOnly', False)}={self.volumes[mount['name']]}:{mount['mountPath']}")
        if rights["readOnlyRootFilesystem"]:
            mounts += ["--read-only", "--bind-ro=+/var/tmp:/tmp"]
        # An engine's default seccomp profile depends on the capabilities.
        calls = "bpf perf_event_open" if "BPF" in rights["capabilities"].get("add", []) else "~bpf perf_event_open"
        return ["systemd-nspawn", "--quiet", f"--directory={root}", "--register=no", "--keep-unit", f"--machine=brk{os.getpid()}",
                "--console=pipe", "--resolv-conf=off", "--timezone=off", "--capability=all", f"--system-call-filter={calls}",
                "--system-call-filter=~get_mempolicy set_mempolicy mbind move_pages migrate_pages io_uring_setup", *mounts,
                *self.confine(container), *map(expand, container.get("command", self.image["args"]))]

    def initialise(self):
        container, = self.spec["initContainers"]
        return subprocess.run(self.command(container), input="", text=True, capture_output=True, check=False)

    def inside(self, command):
        return subprocess.check_output(["nsenter", "-t", str(self.pid), "-a", *self.confine(self.main), "sh", "-c", command],
                                       text=True)

    def probe(self, kind):
        assert self.process.poll() is None, "the container has ended"
        url = "http://{host}:{port}{path}".format(**{"host": self.address} | self.main[f"{kind}Probe"]["httpGet"])
        try:
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=10).status
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return None

    def __enter__(self):
        done = self.initialise()
        assert done.returncode == 0, done.stderr
        self.process = subprocess.Popen(self.command(self.main), stdin=subprocess.DEVNULL)
        atexit.register(self.__exit__)
        self.pid = int(wait_for(lambda: run(f"pgrep -P {self.process.pid} -x blindrelay-node", fails=None), 60, "the container"))
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.terminate()  # systemd-nspawn kills the container
            self.process.wait()
