package main

import (
	"bytes"
	"fmt"
	"log"
	"net"
	"strings"
	"time"
)

func relay(delay time.Duration, routes []string) {
	for _, route := range routes {
		address, target, _ := strings.Cut(route, "=")
		listener, err := net.Listen("tcp", address)
		if err != nil {
			log.Fatal(err)
		}
		go accept(listener, target, delay)
	}
	fmt.Println("ready")
	select {}
}

func accept(listener net.Listener, target string, delay time.Duration) {
	for {
		near, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		far, err := net.Dial("tcp", target)
		if err != nil {
			near.Close()
			continue
		}
		go forward(near, far, delay)
		go forward(far, near, delay)
	}
}

type chunk struct {
	bytes []byte
	due   time.Time
}

// forward keeps reading while earlier chunks wait, so the delay does not limit the bandwidth.
func forward(from, to net.Conn, delay time.Duration) {
	waiting := make(chan chunk, 256)
	go func() {
		defer close(waiting)
		buffer := make([]byte, 64<<10)
		for {
			count, err := from.Read(buffer)
			if err != nil {
				return
			}
			waiting <- chunk{bytes.Clone(buffer[:count]), time.Now().Add(delay)}
		}
	}()
	for next := range waiting {
		sleepUntil(next.due)
		if _, err := to.Write(next.bytes); err != nil {
			from.Close()
		}
	}
	to.Close()
}
