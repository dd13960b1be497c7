package main

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
)

// request asks for one handshake in which this program presents the certificates of a case.
type request struct {
	Case    int
	Version uint16
	// Role is "client" or "server". A server first prints its address, unless etcd is the other side.
	Role string
	// Address is what a client dials.
	Address string
	// Etcd puts etcd's own transport on the other side.
	Etcd bool
	// Verify makes this program etcd's client, which dials Address and verifies what it is presented.
	Verify bool
}

type outcome struct {
	Error string `json:"error"`
	// Received is what the other side has sent after the handshake.
	Received string `json:"received"`
}

func (r request) run(c *testCase) outcome {
	if r.Verify {
		return listen(tls.Client(must(net.Dial("tcp", r.Address)), must(clientConfig(c, r.Version))))
	}
	config := &tls.Config{
		MinVersion: r.Version, MaxVersion: r.Version, InsecureSkipVerify: true, SessionTicketsDisabled: true,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &c.own, nil },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c.own, nil },
	}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	var err error
	switch {
	case r.Etcd && r.Role == "client":
		r.Address, err = listener.Addr().String(), etcdServer(c, listener)
	case r.Etcd:
		err = etcdClient(c, listener.Addr().String())
	case r.Role == "server":
		output.Encode(listener.Addr().String())
	}
	if err != nil {
		return outcome{Error: err.Error()}
	}
	if r.Role == "client" {
		return listen(tls.Client(must(net.Dial("tcp", r.Address)), config))
	}
	return listen(tls.Server(must(listener.Accept()), config))
}

func listen(conn *tls.Conn) outcome {
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	received, err := io.ReadAll(conn)
	return outcome{textOf(err), string(received)}
}

func greet(conn net.Conn, err error) {
	if err == nil {
		conn.Write([]byte("hello"))
		conn.Close()
	}
}

func etcdServer(c *testCase, listener net.Listener) error {
	info := transport.TLSInfo{
		CertFile:      file("cert", pemOf("CERTIFICATE", usual.signed())),
		KeyFile:       file("key", keyOf(usual)),
		TrustedCAFile: file("ca", pemOf("CERTIFICATE", c.Trusted...)),
	}
	if c.Revoked != nil {
		info.CRLFile = file("crl", string(c.Revoked))
	}
	secure, err := transport.NewTLSListener(listener, &info)
	if err == nil {
		go func() { greet(secure.Accept()) }()
	}
	return err
}

func clientConfig(c *testCase, version uint16) (*tls.Config, error) {
	info := transport.TLSInfo{TrustedCAFile: file("ca", pemOf("CERTIFICATE", c.Trusted...)), ServerName: host}
	config, err := info.ClientConfig()
	if err == nil {
		config.MaxVersion = version
	}
	return config, err
}

func etcdClient(c *testCase, address string) error {
	config, err := clientConfig(c, tls.VersionTLS13)
	if err == nil {
		go func() { greet(tls.Dial("tcp", address, config)) }()
	}
	return err
}

func file(name, content string) string {
	path := filepath.Join(*dir, name)
	must(0, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
