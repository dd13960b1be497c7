package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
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

// cpuSeconds returns the total CPU time of the processes, user and system, over all threads.
func cpuSeconds(pids ...int) (sum float64) {
	for _, pid := range pids {
		sum += cpuSecondsOf(pid)
	}
	return sum
}

func cpuSecondsOf(pid int) float64 {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	user, _ := strconv.ParseFloat(fields[11], 64)
	system, _ := strconv.ParseFloat(fields[12], 64)
	return (user + system) / 100
}

// writtenBytes returns how many bytes the processes have caused to be written to disks.
func writtenBytes(pids ...int) (sum float64) {
	for _, pid := range pids {
		sum += field(pid, "io", "write_bytes:")
	}
	return sum
}

func rssMiB(pids ...int) (sum float64) {
	for _, pid := range pids {
		sum += field(pid, "status", "VmRSS:") / 1024
	}
	return sum
}

// field returns the number after `label` in a file of /proc.
func field(pid int, file, label string) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return 0
	}
	for _, line := range strings.Split(string(status), "\n") {
		if strings.HasPrefix(line, label) {
			number, _ := strconv.ParseFloat(strings.Fields(line)[1], 64)
			return number
		}
	}
	return 0
}
