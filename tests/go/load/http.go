package main

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"strings"
)

// httpOperation puts, fills or gets through the JSON gateway or the v2 API. Each caller has its own connection.
func httpOperation(endpoints []string) call {
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: *clients}}
	value := strings.Repeat("v", *valueSize)
	return func(caller int, r *rand.Rand, n int64) error {
		name := key(r.Intn(*keys))
		if *work == "fill" {
			name = key(int(n) % *keys)
		}
		var method, path, body string
		switch {
		case *system == "v2" && *work == "get":
			method, path = "GET", "/v2/keys"+name
		case *system == "v2":
			method, path = "PUT", "/v2/keys"+name+"?value="+value
		case *work == "get":
			method, path, body = "POST", "/v3/kv/range", fmt.Sprintf(`{"key":"%s"}`, encode(name))
		default:
			method, path, body = "POST", "/v3/kv/put", fmt.Sprintf(`{"key":"%s","value":"%s"}`, encode(name), encode(value))
		}
		return send(&client, method, "http://"+endpoints[caller%len(endpoints)]+path, body)
	}
}

// requestOperation sends the request of the flags, with the keys in turn.
func requestOperation(endpoint string) call {
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: *clients, DisableCompression: true}}
	method, rest, _ := strings.Cut(*request, " ")
	nextValue := valuesOf(*valueSize)
	return func(_ int, r *rand.Rand, n int64) error {
		name, value := key(int(n)%*keys), encode(nextValue(r))
		// A plain value is text that needs no escaping in a form.
		text := strings.NewReplacer("+", "-", "/", "_").Replace(value[:*valueSize])
		fields := strings.NewReplacer("{key}", name, "{value}", text, "{key64}", encode(name), "{value64}", value)
		path, body, _ := strings.Cut(fields.Replace(rest), " ")
		return send(&client, method, "http://"+endpoint+path, body)
	}
}

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func send(client *http.Client, method, url, body string) error {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	if body != "" && strings.Contains(url, "/v2/") {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if *events > 0 {
		return readEvents(bufio.NewReader(response.Body))
	}
	if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode < 300 {
		return err
	}
	return errors.New(response.Status)
}

func readEvents(watch *bufio.Reader) error {
	for count := 0; count < *events; {
		line, err := watch.ReadString('\n')
		if err != nil {
			return err
		}
		count += strings.Count(line, `"kv"`)
	}
	return nil
}
