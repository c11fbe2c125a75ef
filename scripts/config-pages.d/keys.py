# SPDX-License-Identifier: BSD-3-Clause
"""The rows of lib/config, as schema.c prints them, and the words that all pages use for a range or a default."""
import dataclasses
import json
from typing import Any

# The daemons that have to restart, and what that costs.
RESTARTS = {
    "dataplane": ("`relay-dataplane`", "TURN calls go on after a short gap, unless `keep-calls` is `no`."),
    "both": ("`relay-dataplane` and `relay-controlplane`", "This restart ends all calls and allocations."),
    "controlplane": ("`relay-controlplane`", "This restart ends no call."),
    "front": ("`relay-front`", "`systemctl reload relay-front` ends no connection."),
}
UNITS = {"us": "microseconds", "%": "percent"}


@dataclasses.dataclass
class Key:
    """A struct config_key; lib/config/schema.h explains the members."""
    name: str
    type: str
    restart: str | None
    unit: str | None
    usual: str | None
    help: str
    details: str | None
    values: str | None
    without: str | None
    example: str | None
    least: int
    most: int
    choices: list[dict[str, Any]]
    multiples: list[str]
    repeatable: bool
    secret: bool
    required: bool
    sample_sets: bool

    def summary(self) -> str:
        """Returns the first paragraph of the help."""
        return self.help.partition("\n\n")[0]

    def rest(self) -> str:
        """Returns the other paragraphs of the help, and the details."""
        return "\n\n".join(filter(None, [self.help.partition("\n\n")[2], self.details]))

    def default(self) -> str:
        if self.usual is not None:
            return self.usual if self.usual[0].isdigit() else f"`{self.usual}`"
        return "required" if self.required else self.without or "none"

    def allowed(self) -> str:
        words = [f"`{choice['name']}`" + (f" ({choice['remark']})" if choice["remark"] else "")
                 for choice in self.choices if not choice["synonym"]]
        unit = self.unit or ""
        of_type = {
            "number": f"{self.least} to {self.most} {UNITS.get(unit, unit)}".strip(),
            "choice": ", ".join(words),
            "word": f"a-z, 0-9 and -, at most {self.most} characters",
            "path": f"absolute path, at most {self.most} bytes",
            "own": "",
        }[self.type]
        text = ", ".join(filter(None, [of_type, self.values]))
        return text + (f"; repeatable, at most {self.most}" if self.repeatable else "")


Table = dict[str, list[Key]]


def read(text: str) -> Table:
    """Returns the keys of each section, in the order of the table."""
    return {section: [Key(**row) for row in rows] for section, rows in json.loads(text).items()}
