package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// A client has one connection to one member, and replaces it when the member closes it.
type client struct {
	endpoint  string
	identity  int
	readBytes int
	stall     stall
	mutex     sync.Mutex
	current   *connection
}

// connect spreads clients over the endpoints, and over all identities but the first, which is that of the probes.
func connect(count int) []*client {
	clients := make([]*client, count)
	inParallel(count, 16, func(i int) {
		clients[i] = newClient(i, count)
		must(clients[i].greet())
	})
	return clients
}

func newClient(i, count int) *client {
	c := &client{endpoint: load.Endpoints[i%len(load.Endpoints)], readBytes: max(16<<10, min(256<<10, 32<<20/count))}
	if load.Identities > 1 {
		c.identity = 1 + i%(load.Identities-1)
	}
	return c
}

// greet opens the connection.
func (c *client) greet() error {
	return c.unary(pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("none"), Serializable: true}, nil)
}

// A member knows a client by its certificate, or else by its address.
func (c *client) dial(protocol string) (net.Conn, error) {
	dialer := net.Dialer{KeepAlive: -1}
	if c.identity > 0 {
		dialer.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(c.identity))}
	}
	socket, err := dialer.Dial("tcp", c.endpoint)
	if err != nil {
		return nil, errors.New("could not connect")
	}
	socket = c.stall.wrap(socket)
	if load.Certificates == "" {
		return socket, nil
	}
	config := tlsConfigs()[c.identity].Clone()
	config.NextProtos = []string{protocol}
	return tls.Client(socket, config), nil
}

var tlsConfigs = sync.OnceValue(func() (configs []*tls.Config) {
	authority, err := os.ReadFile(filepath.Join(load.Certificates, "authority.crt"))
	must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	for i := range load.Identities {
		path := filepath.Join(load.Certificates, fmt.Sprint("client", i))
		own, err := tls.LoadX509KeyPair(path+".crt", path+".key")
		must(err)
		configs = append(configs, &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}, ServerName: "127.0.0.1"})
	}
	return configs
})

func (c *client) open(method string, onMessage func([]byte), onEnd func(error)) (*call, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for range 2 {
		if c.current == nil {
			socket, err := c.dial("h2")
			if err != nil {
				return nil, err
			}
			c.current = newConnection(socket, c.readBytes, c.stall)
		}
		if opened := c.current.open(method, onMessage, onEnd); opened != nil {
			return opened, nil
		}
		c.current = nil
	}
	return nil, errors.New("the connection was closed")
}

// unary sends one request and waits for the end of its call. `read` may be nil.
func (c *client) unary(method string, request proto.Message, read func([]byte)) error {
	if read == nil {
		read = func([]byte) {}
	}
	ended := make(chan error, 1)
	opened, err := c.open(method, read, func(err error) { ended <- err })
	if err != nil {
		return err
	}
	opened.send(request, true)
	return <-ended
}

// write returns the revision in the header of the response.
func (c *client) write(method string, request proto.Message) (revision int64, err error) {
	err = c.unary(method, request, func(response []byte) { revision = revisionOf(response) })
	return revision, err
}

// ask decodes the whole response, so it is for small ones.
func (c *client) ask(method string, request, response proto.Message) error {
	return c.unary(method, request, func(message []byte) { must(proto.Unmarshal(message, response)) })
}

// A field of a protobuf message has either a number or bytes. etcd's responses have no fields of fixed width.
type field struct {
	number int64
	bytes  []byte
}

// fieldsOf reads a message without copying or allocating.
func fieldsOf(message []byte) iter.Seq2[int, field] {
	return func(yield func(int, field) bool) {
		for len(message) > 0 {
			tag, tagBytes := binary.Uvarint(message)
			number, numberBytes := binary.Uvarint(message[tagBytes:])
			message = message[tagBytes+numberBytes:]
			value := field{number: int64(number)}
			if tag&7 == 2 {
				value.bytes, message = message[:number], message[number:]
			}
			if !yield(int(tag>>3), value) {
				return
			}
		}
	}
}

func fieldOf(message []byte, wanted int) field {
	for id, value := range fieldsOf(message) {
		if id == wanted {
			return value
		}
	}
	return field{}
}

func revisionOf(response []byte) int64 { return fieldOf(fieldOf(response, 1).bytes, 3).number }

func inParallel(count, atOnce int, act func(int)) {
	var next atomic.Int64
	var running sync.WaitGroup
	for range min(count, atOnce) {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				act(i)
			}
		})
	}
	running.Wait()
}
