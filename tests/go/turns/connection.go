package main

// A minimal gRPC client. grpc-go takes several times as much CPU for a small request as Quorate does to serve it, so it
// would saturate first.

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"
)

const (
	// grpc-go's windows grow to this size under load.
	receiveWindowBytes = 16 << 20
	firstWindowBytes   = 65_535
	frameBytesMax      = 16_384
	prefixBytes        = 5
)

type connection struct {
	socket net.Conn
	scheme string
	stall  stall
	wake   chan bool

	mutex        sync.Mutex
	output       *bytes.Buffer
	writer       *http2.Framer
	headerBlock  bytes.Buffer
	encoder      *hpack.Encoder
	calls        map[uint32]*call
	blocked      []*call
	nextID       uint32
	window       int
	streamWindow int
	isClosing    bool
	unreported   int
}

// A call's callbacks run on the goroutine that reads its connection. A message is valid only during the callback.
type call struct {
	connection *connection
	id         uint32
	onMessage  func([]byte)
	onEnd      func(error)
	window     int
	unsent     []byte
	// withheld is the part of `unsent` that waits for the end of the stall.
	withheld   int
	isLast     bool
	partial    *bytes.Buffer
	unreported int
}

var partials = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func newConnection(socket net.Conn, readBytes int, stall stall) *connection {
	c := &connection{socket: socket, scheme: "http", stall: stall, wake: make(chan bool, 1), calls: map[uint32]*call{}, nextID: 1}
	if load.Certificates != "" {
		c.scheme = "https"
	}
	c.window, c.streamWindow = firstWindowBytes, firstWindowBytes
	c.output = bytes.NewBufferString(http2.ClientPreface)
	c.writer, c.encoder = http2.NewFramer(c, nil), hpack.NewEncoder(&c.headerBlock)
	c.writer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(c.receiveWindow())})
	c.writer.WriteWindowUpdate(0, receiveWindowBytes-firstWindowBytes)
	if stall == stopsSending || stall == stopsReadingStreams {
		go func() { <-stallsEnded; c.resume() }()
	}
	go c.flush()
	go func() { c.fail(c.read(readBytes)) }()
	return c
}

// receiveWindow is that of each stream. grpc-go's keep their first size until its program reads something.
func (c *connection) receiveWindow() int {
	if c.stall == stopsReadingStreams {
		return firstWindowBytes
	}
	return receiveWindowBytes
}

// resume ends a stall.
func (c *connection) resume() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, s := range c.calls {
		s.withheld = 0
		if s.unreported > 0 {
			c.writer.WriteWindowUpdate(s.id, uint32(s.unreported))
			s.unreported = 0
		}
	}
	c.blocked = slices.DeleteFunc(c.blocked, (*call).writeData)
}

// Write collects the frames of all callers for one system call. The mutex is held.
func (c *connection) Write(frame []byte) (int, error) {
	select {
	case c.wake <- true:
	default:
	}
	return c.output.Write(frame)
}

func (c *connection) flush() {
	spare := new(bytes.Buffer)
	for range c.wake {
		// Lets the other callers that are ready add their requests.
		runtime.Gosched()
		c.mutex.Lock()
		spare, c.output = c.output, spare
		c.mutex.Unlock()
		if _, err := spare.WriteTo(c.socket); err != nil {
			return
		}
	}
}

// open starts a call. It returns nil if the connection takes no more calls.
func (c *connection) open(method string, onMessage func([]byte), onEnd func(error)) *call {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.isClosing {
		return nil
	}
	opened := &call{connection: c, id: c.nextID, onMessage: onMessage, onEnd: onEnd, window: c.streamWindow}
	c.nextID += 2
	c.calls[opened.id] = opened
	c.headerBlock.Reset()
	for _, field := range [][2]string{
		{":method", "POST"}, {":scheme", c.scheme}, {":path", method}, {":authority", "localhost"},
		{"content-type", "application/grpc"}, {"te", "trailers"},
	} {
		c.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
	}
	c.writer.WriteHeaders(http2.HeadersFrameParam{StreamID: opened.id, BlockFragment: c.headerBlock.Bytes(), EndHeaders: true})
	return opened
}

// send never blocks: what exceeds the server's windows is sent later.
func (s *call) send(request proto.Message, isLast bool) {
	message, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, prefixBytes, 64), request)
	must(err)
	binary.BigEndian.PutUint32(message[1:], uint32(len(message)-prefixBytes))
	c := s.connection
	c.mutex.Lock()
	defer c.mutex.Unlock()
	s.isLast = isLast
	if len(s.unsent) > 0 {
		s.unsent = append(s.unsent, message...)
		return
	}
	s.unsent = message
	if c.stall == stopsSending && isStalling() {
		s.withheld = withheldOf(len(message))
	}
	if !s.writeData() {
		c.blocked = append(c.blocked, s)
	}
}

// writeData reports whether nothing is left to send.
func (s *call) writeData() bool {
	c := s.connection
	for len(s.unsent) > 0 {
		size := min(len(s.unsent)-s.withheld, s.window, c.window, frameBytesMax)
		if size <= 0 {
			return false
		}
		c.writer.WriteData(s.id, s.isLast && size == len(s.unsent), s.unsent[:size])
		s.unsent, s.window, c.window = s.unsent[size:], s.window-size, c.window-size
	}
	return true
}

func (c *connection) read(bufferBytes int) error {
	reader := http2.NewFramer(nil, bufio.NewReaderSize(c.socket, bufferBytes))
	reader.SetReuseFrames()
	var status error
	decoder := hpack.NewDecoder(4096, func(field hpack.HeaderField) {
		if field.Name == "grpc-message" && field.Value != "" {
			status = errors.New(field.Value)
		} else if field.Name == "grpc-status" && field.Value != "0" && status == nil {
			status = errors.New("gRPC status " + field.Value)
		}
	})
	for {
		next, err := reader.ReadFrame()
		if err != nil {
			return errors.New("the connection was closed")
		}
		switch frame := next.(type) {
		case *http2.DataFrame:
			if s := c.acknowledge(frame); s != nil {
				s.receive(frame.Data())
			}
		case *http2.HeadersFrame:
			status = nil
			if _, err := decoder.Write(frame.HeaderBlockFragment()); err != nil {
				return err
			}
			must(decoder.Close())
			if frame.StreamEnded() {
				c.end(frame.StreamID, status)
			}
		case *http2.RSTStreamFrame:
			c.end(frame.StreamID, fmt.Errorf("the stream was reset with %v", frame.ErrCode))
		default:
			c.control(frame)
		}
	}
}

// acknowledge reopens the windows, and returns the frame's call.
func (c *connection) acknowledge(frame *http2.DataFrame) *call {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	count := func(id uint32, unreported *int, window int) {
		isUnread := id != 0 && c.stall == stopsReadingStreams && isStalling()
		if *unreported += int(frame.Length); *unreported >= window/4 && !isUnread {
			c.writer.WriteWindowUpdate(id, uint32(*unreported))
			*unreported = 0
		}
	}
	count(0, &c.unreported, receiveWindowBytes)
	s := c.calls[frame.StreamID]
	if s != nil {
		count(s.id, &s.unreported, c.receiveWindow())
	}
	return s
}

// receive copies only the messages that span frames.
func (s *call) receive(data []byte) {
	if s.partial != nil {
		s.partial.Write(data)
		data = s.partial.Bytes()
	}
	rest := data
	for len(rest) >= prefixBytes {
		end := prefixBytes + int(binary.BigEndian.Uint32(rest[1:]))
		if len(rest) < end {
			break
		}
		s.onMessage(rest[prefixBytes:end])
		rest = rest[end:]
	}
	if s.partial != nil {
		if s.partial.Next(len(data) - len(rest)); len(rest) == 0 {
			s.partial.Reset()
			partials.Put(s.partial)
			s.partial = nil
		}
	} else if len(rest) > 0 {
		s.partial = partials.Get().(*bytes.Buffer)
		s.partial.Write(rest)
	}
}

func (c *connection) control(next http2.Frame) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	switch frame := next.(type) {
	case *http2.PingFrame:
		if !frame.IsAck() {
			c.writer.WritePing(true, frame.Data)
		}
	case *http2.GoAwayFrame:
		c.isClosing = true
	case *http2.SettingsFrame:
		if size, found := frame.Value(http2.SettingInitialWindowSize); found {
			for _, s := range c.calls {
				s.window += int(size) - c.streamWindow
			}
			c.streamWindow = int(size)
		}
		if !frame.IsAck() {
			c.writer.WriteSettingsAck()
		}
	case *http2.WindowUpdateFrame:
		if frame.StreamID == 0 {
			c.window += int(frame.Increment)
		} else if s := c.calls[frame.StreamID]; s != nil {
			s.window += int(frame.Increment)
		}
	}
	c.blocked = slices.DeleteFunc(c.blocked, (*call).writeData)
}

func (c *connection) end(id uint32, err error) {
	c.mutex.Lock()
	s := c.calls[id]
	delete(c.calls, id)
	if s != nil {
		s.unsent = nil
	}
	c.mutex.Unlock()
	if s != nil {
		s.onEnd(err)
	}
}

func (c *connection) fail(err error) {
	c.socket.Close()
	c.mutex.Lock()
	calls := c.calls
	c.calls, c.blocked, c.isClosing = nil, nil, true
	c.mutex.Unlock()
	for _, s := range calls {
		s.onEnd(err)
	}
}
