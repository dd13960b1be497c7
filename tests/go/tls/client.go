// A TLS client on Go's crypto/tls, which etcd and its clients use. See clients.js for its arguments and its output.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

func main() {
	address, authority := os.Args[1], os.Args[2]
	for _, arg := range os.Args[3:] {
		fields := strings.Split(arg, ",")
		answer, err := ask(address, authority, fields[1], fields[2], fields[3])
		if err != nil {
			fmt.Printf("%s refused %v\n", fields[0], err)
		} else {
			fmt.Printf("%s answered %q\n", fields[0], answer)
		}
	}
}

func ask(address, authority, certificate, name, version string) (string, error) {
	trusted, err := os.ReadFile(authority)
	if err != nil {
		panic(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: name}
	config.RootCAs.AppendCertsFromPEM(trusted)
	if certificate != "" {
		pair, err := tls.LoadX509KeyPair(certificate+".crt", certificate+".key")
		if err != nil {
			panic(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if version == "1.1" {
		config.MinVersion, config.MaxVersion = tls.VersionTLS11, tls.VersionTLS11
	}
	connection, err := tls.Dial("tcp", address, config)
	if err != nil {
		return "", err
	}
	defer connection.Close()
	connection.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(connection, "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(connection)
	if len(answer) == 0 && err == nil {
		err = io.ErrUnexpectedEOF
	}
	return string(answer), err
}
