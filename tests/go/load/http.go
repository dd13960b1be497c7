package main

import (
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
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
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
		request, err := http.NewRequest(method, "http://"+endpoints[caller%len(endpoints)]+path, strings.NewReader(body))
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode < 300 {
			return err
		}
		return errors.New(response.Status)
	}
}
