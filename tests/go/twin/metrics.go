package main

import (
	"bufio"
	"log"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	// compactions counts those that are done. A response to one may come earlier.
	compactions = "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"
	// behind is the number of watchers that still read older events from the store.
	behind = "etcd_debugging_mvcc_slow_watcher_total"
)

// metrics returns the value of a metric on both sides.
func (t *twins) metrics(name string) (values [2]float64) {
	for i, side := range t.sides {
		values[i] = side.metric(name)
	}
	return values
}

// await waits until a metric has a value on each side for which `holds` is true.
func (t *twins) await(name string, holds func(i int, value float64) bool) {
	for i, side := range t.sides {
		for deadline := time.Now().Add(time.Minute); !holds(i, side.metric(name)); time.Sleep(3 * time.Millisecond) {
			if time.Now().After(deadline) {
				log.Fatalf("%s on %s stays at %v", name, side.name, side.metric(name))
			}
		}
	}
}

func (s *side) metric(name string) float64 {
	response, err := http.Get("http://" + s.store + "/metrics")
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if text, found := strings.CutPrefix(lines.Text(), name+" "); found {
			value, err := strconv.ParseFloat(text, 64)
			if err != nil {
				log.Fatal(err)
			}
			return value
		}
	}
	log.Fatalf("%s has no metric %s", s.store, name)
	return 0
}
