package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// pids parses "1,2,3" and ignores anything that is not a number.
func pids(text string) (numbers []int) {
	for _, word := range strings.Split(text, ",") {
		if number, err := strconv.Atoi(word); err == nil {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// counters reads what the servers, this process and the emulators have used so far, by its name in the result.
func counters() map[string]float64 {
	read := map[string]float64{
		"serverCpuMicros":   cpuMicros("stat", servers...),
		"clientCpuMicros":   cpuMicros("stat", os.Getpid()),
		"emulatorCpuMicros": cpuMicros("stat", pids(*emulators)...),
		"diskBytes":         serverSum("io", "write_bytes:"),
		"calls":             serverSum("io", "syscr:") + serverSum("io", "syscw:"),
		"switches":          serverSum("task/*/status", "voluntary_ctxt_switches:"),
	}
	if len(servers) > 0 {
		read["mainThreadMicros"] = cpuMicros(fmt.Sprintf("task/%d/stat", servers[0]), servers[0])
	}
	return read
}

// startMeter begins a measurement. The function that it returns ends it, and gives its seconds, the counters for one
// operation, and the servers' mean memory.
func startMeter() func(operations int) map[string]float64 {
	began, before := time.Now(), counters()
	stop, memory := make(chan bool), make(chan map[string]float64)
	go func() {
		var resident, anonymous, samples float64
		for ticks, stopped := time.Tick(200*time.Millisecond), false; !stopped; samples++ {
			select {
			case <-ticks:
			case stopped = <-stop:
			}
			resident += serverSum("status", "VmRSS:") / 1024
			anonymous += serverSum("status", "RssAnon:") / 1024
		}
		memory <- map[string]float64{"serverRssMiB": resident / samples, "serverAnonymousMiB": anonymous / samples}
	}()
	return func(operations int) map[string]float64 {
		elapsed, after := time.Since(began).Seconds(), counters()
		stop <- true
		figures := <-memory
		figures["seconds"], figures["operations"], figures["rate"] = elapsed, float64(operations), float64(operations)/elapsed
		for name, value := range after {
			figures[name+"PerOperation"] = (value - before[name]) / float64(max(operations, 1))
		}
		return figures
	}
}

// cpuMicros returns the total of user and system time in a stat file of each process.
func cpuMicros(file string, pids ...int) (sum float64) {
	for _, pid := range pids {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
		if err != nil {
			continue
		}
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		user, _ := strconv.ParseFloat(fields[11], 64)
		system, _ := strconv.ParseFloat(fields[12], 64)
		sum += (user + system) * 1e4
	}
	return sum
}

// serverSum adds up the number after `label` in the servers' files of /proc that match `pattern`.
func serverSum(pattern, label string) (sum float64) {
	for _, pid := range servers {
		paths, _ := filepath.Glob(fmt.Sprintf("/proc/%d/%s", pid, pattern))
		for _, path := range paths {
			text, _ := os.ReadFile(path)
			if _, rest, found := strings.Cut(string(text), "\n"+label); found {
				number, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64)
				sum += number
			}
		}
	}
	return sum
}
