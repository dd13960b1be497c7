package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// exceptions are the differences between the gRPC proxies of etcd and Quorate. Users find them in docs/reference/compatibility.md.
var exceptions = []struct {
	what  string
	holds func(method string, etcd, quorate answer) bool
}{
	{"etcd's proxy has no RangeStream", func(method string, etcd, _ answer) bool {
		return method == kv+"RangeStream" && strings.HasPrefix(etcd.status, "12 ")
	}},
	{"etcd's proxy replaces the code of an error by 2", func(_ string, etcd, quorate answer) bool {
		_, text, isError := strings.Cut(quorate.status, " ")
		return isError && etcd.status == "2 "+text
	}},
	{"a request with several faults is refused for another of them", func(_ string, etcd, quorate answer) bool {
		return isRefusal(etcd) && isRefusal(quorate)
	}},
}

// isRefusal tells whether somebody has found a fault in the request.
func isRefusal(a answer) bool {
	_, text, _ := strings.Cut(a.status, " ")
	return strings.HasPrefix(text, "etcdserver: ") || strings.HasPrefix(text, "grpc: ")
}

// excuses tells whether a difference is one of the exceptions, and counts it.
func (t *twins) excuses(method string, answers [2]answer) bool {
	if *judged == "" {
		return false
	}
	for _, exception := range exceptions {
		if exception.holds(method, answers[0], answers[1]) {
			t.excused[exception.what]++
			return true
		}
	}
	return false
}

func (t *twins) reportExcused() {
	for _, what := range slices.Sorted(maps.Keys(t.excused)) {
		fmt.Printf("%s: %d times\n", what, t.excused[what])
	}
}
