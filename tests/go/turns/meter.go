package main

import (
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The buckets of latencies are 2 % wide, and begin at a microsecond.
const bucketsPerDoubling = 32

// A meter records the progress and the latencies of one activity or probe.
type meter struct {
	mutex   sync.Mutex
	figures figures
	buckets [28 * bucketsPerDoubling]int64
	pending map[int]time.Duration
	// reasons counts the errors by their text.
	reasons map[string]int
}

type figures struct {
	// Offered and Done count requests, events or keys. Done counts only until the window ends.
	Offered int64   `json:"offered"`
	Done    int64   `json:"done"`
	P99Ms   float64 `json:"p99Ms"`
	MaxMs   float64 `json:"maxMs"`
	Errors  int64   `json:"errors"`
	// Unended counts what was still awaited at the end.
	Unended int `json:"unended"`
	// Error is the first one.
	Error string `json:"error,omitempty"`
}

var (
	meters     = map[string]*meter{}
	countUntil atomic.Int64
)

// newMeter must be called before the measurement.
func newMeter(name string) *meter {
	meters[name] = &meter{pending: map[int]time.Duration{}, reasons: map[string]int{}}
	return meters[name]
}

func (m *meter) offer(count int) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.figures.Offered += int64(count)
}

// begin notes that something is awaited. If it never ends, its age counts as its latency.
func (m *meter) begin(id int, at time.Duration) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.pending[id] = at
}

// await replaces everything that is awaited.
func (m *meter) await(since []time.Duration) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.pending = maps.Collect(slices.All(since))
}

// end counts only the first end of each ID.
func (m *meter) end(id int, err error) {
	m.mutex.Lock()
	began, isPending := m.pending[id]
	delete(m.pending, id)
	m.mutex.Unlock()
	if !isPending {
		return
	}
	if err != nil {
		m.fail(err)
		m.record(0, began)
	} else {
		m.record(1, began)
	}
}

// record counts what is done, with one latency.
func (m *meter) record(done int, began time.Duration) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	at := now()
	if int64(at) <= countUntil.Load() {
		m.figures.Done += int64(done)
	}
	micros := max(1, float64((at - began).Microseconds()))
	m.buckets[min(len(m.buckets)-1, int(math.Log2(micros)*bucketsPerDoubling))]++
	m.figures.MaxMs = max(m.figures.MaxMs, micros/1000)
}

func (m *meter) fail(err error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.reasons[err.Error()]++
	if m.figures.Errors++; m.figures.Error == "" {
		m.figures.Error = err.Error()
	}
}

func (m *meter) waiting() []time.Duration {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return slices.Collect(maps.Values(m.pending))
}

// settle waits for the end of the window, and then until nothing is awaited.
func (m *meter) settle(during window) {
	for sleepUntil(during.to); len(m.waiting()) > 0; {
		time.Sleep(10 * time.Millisecond)
	}
}

func (m *meter) read() figures {
	unended := m.waiting()
	for _, began := range unended {
		m.record(0, began)
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	var all, below int64
	for _, count := range m.buckets {
		all += count
	}
	read := m.figures
	read.Unended = len(unended)
	for i, count := range m.buckets {
		if below += count; below*100 >= all*99 {
			read.P99Ms = min(read.MaxMs, math.Round(math.Exp2(float64(i+1)/bucketsPerDoubling))/1000)
			break
		}
	}
	return read
}

func readMeters() map[string]figures {
	read := map[string]figures{}
	for name, m := range meters {
		read[name] = m.read()
	}
	return read
}

// A pace offers requests at a rate that does not depend on the server. A request that is due waits for a free caller.
type pace struct {
	Callers int
	Rate    float64
	// Burst requests are due at the same time.
	Burst int
}

// drive returns work that times `request` from when it is sent. `n` counts the requests of all callers.
func (p pace) drive(m *meter, request func(caller, n int) error) func(window) {
	burst := max(1, p.Burst)
	count := int(math.Ceil(p.Rate*load.Seconds/float64(burst)-1e-9)) * burst
	m.offer(count)
	return func(during window) {
		var next atomic.Int64
		inParallel(p.Callers, p.Callers, func(caller int) {
			for n := int(next.Add(1)) - 1; n < count; n = int(next.Add(1)) - 1 {
				sleepUntil(during.from + time.Duration(float64(n-n%burst)/p.Rate*float64(time.Second)))
				if now() >= during.to {
					return
				}
				m.begin(n, now())
				m.end(n, request(caller, n))
			}
		})
	}
}
