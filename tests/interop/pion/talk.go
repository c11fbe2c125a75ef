// SPDX-License-Identifier: BSD-3-Clause
// Two ICE agents of pion call each other, with the wishes of tests/interop/webrtc/talk.js.
// Each end sends five packets a second. An end with a TURN server uses only relayed candidates.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/pion/ice/v2"
)

type server struct{ Urls, Username, Credential string }

// The lock guards the call's report, which the main goroutine prints.
var (
	lock     sync.Mutex
	received [2]int
	states   = []string{"new", "new"}
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func locked(work func()) {
	lock.Lock()
	defer lock.Unlock()
	work()
}

// Returns an agent that has all its candidates.
func gather(side int, own server) *ice.Agent {
	url, err := ice.ParseURL(own.Urls)
	check(err)
	url.Username, url.Password = own.Username, own.Credential
	config := ice.AgentConfig{Urls: []*ice.URL{url}, NetworkTypes: []ice.NetworkType{ice.NetworkTypeUDP4}}
	if strings.HasPrefix(own.Urls, "turn") {
		config.CandidateTypes = []ice.CandidateType{ice.CandidateTypeRelay}
	}
	agent, err := ice.NewAgent(&config)
	check(err)
	check(agent.OnConnectionStateChange(func(state ice.ConnectionState) {
		locked(func() { states[side] = state.String() })
	}))
	complete := make(chan struct{})
	check(agent.OnCandidate(func(candidate ice.Candidate) {
		if candidate == nil {
			close(complete)
		}
	}))
	check(agent.GatherCandidates())
	<-complete
	return agent
}

func talk(side int, agent, other *ice.Agent) {
	candidates, err := other.GetLocalCandidates()
	check(err)
	if len(candidates) == 0 {
		log.Fatal("an end has no candidates")
	}
	for _, candidate := range candidates {
		remote, err := ice.UnmarshalCandidate(candidate.Marshal())
		check(err)
		check(agent.AddRemoteCandidate(remote))
	}
	fragment, password, err := other.GetLocalUserCredentials()
	check(err)
	connect := agent.Dial
	if side == 1 {
		connect = agent.Accept
	}
	link, err := connect(context.Background(), fragment, password)
	check(err)
	go func() {
		for range time.Tick(200 * time.Millisecond) {
			_, _ = link.Write([]byte("voice")) // the test sees a loss in the other end's count
		}
	}()
	for packet := make([]byte, 1500); ; {
		_, err := link.Read(packet)
		check(err)
		locked(func() { received[side]++ })
	}
}

func start(servers [2]server) {
	one, other := gather(0, servers[0]), gather(1, servers[1])
	go talk(0, one, other)
	go talk(1, other, one)
}

func main() {
	// pion logs to os.Stdout.
	wishes, events := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr
	for {
		var wish struct {
			Wish    string
			Servers [2]server
		}
		if wishes.Decode(&wish) != nil {
			return
		}
		if wish.Wish == "start" {
			go start(wish.Servers)
			continue
		}
		locked(func() {
			check(events.Encode(map[string]any{"event": "status", "received": received, "state": strings.Join(states, ", ")}))
		})
	}
}
