package main

// A client of the JSON gateway, over HTTP/1.1. Each call has a connection of its own.

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

var errClosed = errors.New("the connection was closed")

// post passes the body of a successful response to `read`. The request's bytes are in base64, as `encoding/json` has them.
func (c *client) post(path string, request any, read func(io.Reader) error) error {
	body, err := json.Marshal(request)
	must(err)
	socket, err := c.dial("http/1.1")
	if err != nil {
		return err
	}
	defer socket.Close()
	// A server may respond before it has read the request.
	go func() {
		fmt.Fprintf(socket, "POST /v3/%s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n", path, len(body))
		if c.stall == stopsSending {
			sent := len(body) - withheldOf(len(body))
			socket.Write(body[:sent])
			body = body[sent:]
			<-stallsEnded
		}
		socket.Write(body)
	}()
	response, err := http.ReadResponse(bufio.NewReader(socket), nil)
	if err != nil {
		return errClosed
	}
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		return fmt.Errorf("HTTP %d: %s", response.StatusCode, jsonText(text, "message"))
	}
	if read(response.Body) != nil {
		return errClosed
	}
	return nil
}

func discard(body io.Reader) error {
	_, err := io.Copy(io.Discard, body)
	return err
}

// jsonText returns the first string of that name. A full parser would make the client slower than the server.
func jsonText(text []byte, name string) []byte {
	_, rest, _ := bytes.Cut(text, []byte(`"`+name+`":`))
	value, _, _ := bytes.Cut(bytes.TrimLeft(rest, ` "`), []byte(`"`))
	return value
}

func jsonNumber(text []byte, name string) int64 {
	number, _ := strconv.ParseInt(string(jsonText(text, name)), 10, 64)
	return number
}

// watchJSON does what a watchStream with one watcher does, and never returns.
func (s *watchStream) watchJSON(w *watcher) {
	for ; ; time.Sleep(time.Second) {
		from := max(w.from, s.ledger.reached(w.position)+1)
		request := map[string]any{"key": []byte(s.prefix), "range_end": endOf(s.prefix), "start_revision": from}
		hasResponded := false
		err := s.client.post("watch", map[string]any{"create_request": request}, func(body io.Reader) error {
			hasResponded = true
			s.isRefused.Store(false)
			for lines := bufio.NewReaderSize(body, 16<<10); ; {
				line, err := lines.ReadBytes('\n')
				if err != nil {
					return err
				}
				s.receiveJSON(w, line)
			}
		})
		s.meter.fail(cmp.Or(err, errClosed))
		// A server that has too many connections closes a new one without a response.
		s.isRefused.Store(!hasResponded)
	}
}

func (s *watchStream) receiveJSON(w *watcher, line []byte) {
	select {
	case w.created <- true:
	default:
	}
	var response []transaction
	for _, event := range bytes.Split(line, []byte(`"kv":`))[1:] {
		revision := jsonNumber(event, "mod_revision")
		if len(response) == 0 || response[len(response)-1].revision != revision {
			response = append(response, transaction{revision: revision})
		}
		key, err := base64.StdEncoding.AppendDecode(nil, jsonText(event, "key"))
		must(err)
		// The ledger compares only the lengths of values.
		value := bytes.TrimRight(jsonText(event, "value"), "=")
		response[len(response)-1].add(key, value[:base64.RawStdEncoding.DecodedLen(len(value))])
	}
	if len(response) > 0 {
		s.onEvents(response, s.ledger.deliver(w.position, response))
	}
}
