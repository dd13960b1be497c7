package main

import (
	"net"
	"sync/atomic"
	"time"
)

// A stall is how a client misbehaves from the beginning of an overload until all other clients have been served.
type stall string

const (
	// The process is frozen, so the kernel's buffers fill.
	stopsReadingSocket stall = "socket"
	// The program reads no responses, but its gRPC library keeps the connection alive.
	stopsReadingStreams stall = "streams"
	readsSlowly         stall = "slow"
	// The end of each request is missing.
	stopsSending stall = "sending"
)

// A slow client reads 160 KB a second.
const (
	slowReadBytes    = 16 << 10
	slowReadInterval = 100 * time.Millisecond
)

var (
	haveStallsBegun atomic.Bool
	stallsEnded     = make(chan bool)
)

func isStalling() bool {
	select {
	case <-stallsEnded:
		return false
	default:
		return haveStallsBegun.Load()
	}
}

func withheldOf(requestBytes int) int { return 1 + requestBytes/10 }

type stallingSocket struct {
	net.Conn
	stall stall
	// A handshake must get through.
	freeBytes int
}

func (s stall) wrap(socket net.Conn) net.Conn {
	if s != stopsReadingSocket && s != readsSlowly {
		return socket
	}
	// All clients share the server's kernel, whose total for sockets they must not use up.
	must(socket.(*net.TCPConn).SetReadBuffer(64 << 10))
	return &stallingSocket{socket, s, 8 << 10}
}

func (s *stallingSocket) Read(into []byte) (int, error) {
	if s.freeBytes <= 0 && isStalling() {
		if s.stall == stopsReadingSocket {
			<-stallsEnded
		} else {
			time.Sleep(slowReadInterval)
			into = into[:min(len(into), slowReadBytes)]
		}
	}
	count, err := s.Conn.Read(into)
	s.freeBytes -= count
	return count, err
}
