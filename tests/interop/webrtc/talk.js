#!/usr/bin/env node
// SPDX-License-Identifier: BSD-3-Clause
// Runs tests/system/fixtures/endless_call.js with a WebRTC library for Node, as a program of peer_program.py.
//
//     {"wish": "start", "library": name, "servers": [RTCIceServer, RTCIceServer]}
//     {"wish": "status"}    is answered by the event "status", with the call's last report
const fs = require("node:fs");
const path = require("node:path");
const readline = require("node:readline");
const vm = require("node:vm");

const talk = vm.runInThisContext(fs.readFileSync(path.join(__dirname, "../../system/fixtures/endless_call.js"), "utf8"));
let status;

readline.createInterface({input: process.stdin}).on("line", line => {
	const {wish, library, servers} = JSON.parse(line);
	if (wish === "start") talk(require(library).RTCPeerConnection, servers, report => status = report);
	else console.log(JSON.stringify({event: "status", received: [0, 0], state: "new", ...status}));
}).on("close", () => process.exit(0));
