package main

import (
	"bytes"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
	"sync"
)

// proxy stands in front of a member's peer port and corrupts traffic on request.
type proxy struct {
	node *Node

	mu sync.Mutex
	// Each fault corrupts one snapshot post or one stream.
	posts, streams []fault
	// underWay holds the streams that are being corrupted now.
	underWay []io.Closer
	// fragile is the id of the Go member, which must not get faults that would crash it.
	fragile string
}

// fault is one way to corrupt a body.
type fault struct {
	spoil func(io.Reader) io.Reader
	// endsGo is true if the fault makes a Go member panic.
	endsGo bool
}

// stand puts a proxy in front of a member that has not been started.
func stand(node *Node) (*proxy, error) {
	p := &proxy{node: node}
	target, err := url.Parse(node.PeerURL())
	if err != nil {
		return nil, err
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.FlushInterval = -1
	forward.ErrorLog = log.New(io.Discard, "", 0)
	forward.Transport = &http.Transport{DisableCompression: true}
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { panic(http.ErrAbortHandler) }
	forward.ModifyResponse = func(answer *http.Response) error {
		if answer.StatusCode != http.StatusOK || !strings.HasPrefix(answer.Request.URL.Path, "/raft/stream") {
			return nil
		}
		if spoil := p.take(&p.streams, path.Base(answer.Request.URL.Path)); spoil != nil {
			answer.Body = body{spoil(answer.Body), answer.Body}
			p.begin(answer.Body)
		}
		return nil
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	node.Advertised = listener.Addr().String()
	server := &http.Server{ErrorLog: forward.ErrorLog, Handler: http.HandlerFunc(func(w http.ResponseWriter, asked *http.Request) {
		if asked.URL.Path == "/raft/snapshot" {
			if spoil := p.take(&p.posts, ""); spoil != nil {
				asked.Body = body{spoil(asked.Body), asked.Body}
				asked.ContentLength = -1
			}
		}
		forward.ServeHTTP(w, asked)
	})}
	go server.Serve(listener)
	return p, nil
}

type body struct {
	io.Reader
	io.Closer
}

// take returns the next fault that may be used for traffic to this member.
func (p *proxy) take(from *[]fault, to string) func(io.Reader) io.Reader {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, f := range *from {
		if f.endsGo && to == p.fragile {
			continue
		}
		*from = append((*from)[:i:i], (*from)[i+1:]...)
		return f.spoil
	}
	return nil
}

func (p *proxy) begin(stream io.Closer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.underWay = append(p.underWay, stream)
}

// calm closes the streams that still wait to be cut after a number of bytes. Messages sent on them later would be lost.
func (p *proxy) calm() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, stream := range p.underWay {
		stream.Close()
	}
	p.underWay = nil
}

func (p *proxy) spoil(posts, streams []fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.posts, p.streams = posts, streams
}

// left returns the number of faults that have not been used yet.
func (p *proxy) left() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.posts) + len(p.streams)
}

var errCut = errors.New("cut by the proxy")

// cutAfter fails after the given number of bytes, as if the connection broke.
func cutAfter(bytes int64) func(io.Reader) io.Reader {
	return func(r io.Reader) io.Reader { return io.MultiReader(io.LimitReader(r, bytes), broken{}) }
}

// endAfter ends cleanly after the given number of bytes, as if the body were complete.
func endAfter(bytes int64) func(io.Reader) io.Reader {
	return func(r io.Reader) io.Reader { return io.LimitReader(r, bytes) }
}

// garbage replaces the body with other bytes.
func garbage(b []byte) func(io.Reader) io.Reader {
	return func(io.Reader) io.Reader { return bytes.NewReader(b) }
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, errCut }

// boltMagic is at offset 16 of a bbolt file, and at the same offset of the next page.
var boltMagic = []byte{0xed, 0xda, 0x0c, 0xed}

// inDatabase changes the database in a snapshot post, after reading all of it.
func inDatabase(change func(db []byte) []byte) func(io.Reader) io.Reader {
	return func(r io.Reader) io.Reader {
		all, err := io.ReadAll(r)
		if err != nil {
			return broken{}
		}
		at := bytes.Index(all, boltMagic)
		if at < 16 {
			return bytes.NewReader(all)
		}
		start := at - 16
		return io.MultiReader(bytes.NewReader(all[:start]), bytes.NewReader(change(append([]byte(nil), all[start:]...))))
	}
}
