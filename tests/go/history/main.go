// A random, seeded load from Go's own client. It records every call and every event for the history checker.
//
// tests/harness/history/go-load.js controls it: a command is a POST to /NAME, with JSON in both directions.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"sync"
)

var (
	listen = flag.String("listen", "", "the address for commands")
	seed   = flag.Uint64("seed", 1, "seed of the load")
	base   = flag.Int64("base", 0, "the revision up to which the history is already compacted")
)

// arguments holds those of all commands.
type arguments struct {
	Plan
	Target, File, Token string
	Endpoints           []string
	Retries, Away       bool
	Revision            int64
}

func main() {
	flag.Parse()
	l := New(*seed)
	l.Base = *base
	var targets sync.Map
	http.HandleFunc("POST /{command}", func(w http.ResponseWriter, r *http.Request) {
		var a arguments
		must(json.NewDecoder(r.Body).Decode(&a))
		found, _ := targets.Load(a.Target)
		t, _ := found.(*Target)
		var result any
		switch r.PathValue("command") {
		case "connect":
			targets.Store(a.Target, Dial(a.Target, a.Retries, a.Endpoints, a.Token))
		case "endpoints":
			t.Client.SetEndpoints(a.Endpoints...)
		case "use":
			l.Add(t)
		case "watch":
			l.WatchAll(t)
		case "away":
			t.SetAway(a.Away)
		case "close":
			l.Remove(t)
			t.Close()
		case "start":
			l.Start(a.Plan)
		case "progress":
			result = map[string]int64{"known": l.Known(), "acknowledged": l.Acknowledged(), "compacted": l.Compacted()}
		case "drain":
			l.Drain()
		case "session":
			l.KeepSession(t)
		case "stop":
			l.Stop()
			result = l.LastingLeases()
		case "finish":
			l.Write(a.File, l.EndWatches(l.Finish(t)))
		case "read":
			result = l.ReadAll(t, a.Revision)
		case "endRound":
			l.EndRound(a.File, t, a.Revision)
		default:
			http.NotFound(w, r)
			return
		}
		must(json.NewEncoder(w).Encode(result))
	})
	log.Fatal(http.ListenAndServe(*listen, nil))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
