// Makes chains of certificates, says what Go thinks of each, and presents them in handshakes.
//
// The first line of the output is the list of cases, in JSON. After that, each line of the input is a request, and is
// answered with its outcome. The program ends with its input.
package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"math/big"
	mathrand "math/rand"
	"os"
	"time"
)

type testCase struct {
	Name      string   `json:"name"`
	Handshake bool     `json:"handshake"`
	Trusted   [][]byte `json:"trusted"`
	Presented [][]byte `json:"presented"`
	Key       string   `json:"key"`
	Revoked   []byte   `json:"revoked"`
	// What crypto/x509 says of the chain as a client's and as a server's. Empty if it is accepted.
	AsClient   string `json:"asClient"`
	AsServer   string `json:"asServer"`
	CommonName string `json:"commonName"`
	own        tls.Certificate
}

var (
	seed   = flag.Int64("seed", 1, "of the random cases")
	count  = flag.Int("count", 500, "random cases of each kind")
	dir    = flag.String("dir", "", "a folder for the files of etcd's listener")
	output = json.NewEncoder(os.Stdout)
	usual  = leafOf(nil)
)

func main() {
	flag.Parse()
	os.Setenv("GODEBUG", "rsa1024min=0")
	rsaKey(512)
	var cases []*testCase
	for i, setups := range []map[string]setup{namedSetups(), furtherSetups(mathrand.New(mathrand.NewSource(*seed)), *count)} {
		for _, name := range sorted(setups) {
			if c := signedCase(name, setups[name], i == 0); c != nil {
				cases = append(cases, c)
			}
		}
	}
	output.Encode(cases)
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if input.Decode(&r) != nil {
			return
		}
		output.Encode(r.run(cases[r.Case]))
	}
}

// signedCase returns nil for a random mix of traits that cannot be signed.
func signedCase(name string, s setup, handshake bool) (c *testCase) {
	if !handshake {
		defer func() { recover() }()
	}
	encoded := func(drafts list) (all [][]byte) {
		for _, d := range drafts {
			all = append(all, d.signed())
		}
		return all
	}
	// Go signs with weak keys only if it is told to. It must verify without that.
	os.Setenv("GODEBUG", "rsa1024min=0")
	made := testCase{Name: name, Handshake: handshake, Trusted: encoded(s.trusted), Presented: encoded(s.presented)}
	made.own = tls.Certificate{Certificate: made.Presented, PrivateKey: s.presented[0].key}
	made.Key = keyOf(s.presented[0])
	if s.revoked != nil {
		made.Revoked = revocationList(s.revoked)
	}
	os.Setenv("GODEBUG", "")
	made.AsClient, made.AsServer = made.verify("", x509.ExtKeyUsageClientAuth), made.verify(host, x509.ExtKeyUsageServerAuth)
	return &made
}

func keyOf(d *draft) string { return pemOf("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(d.key))) }

func revocationList(revoked list) []byte {
	signer := authority("signer", nil).with(usage(x509.KeyUsageCRLSign))
	all := x509.RevocationList{Number: big.NewInt(1)}
	for _, d := range revoked {
		entry := x509.RevocationListEntry{SerialNumber: d.SerialNumber, RevocationTime: time.Now()}
		all.RevokedCertificateEntries = append(all.RevokedCertificateEntries, entry)
	}
	return must(x509.CreateRevocationList(rand.Reader, &all, &signer.Certificate, signer.key))
}

func (c *testCase) verify(name string, purpose x509.ExtKeyUsage) string {
	pools := []*x509.CertPool{x509.NewCertPool(), x509.NewCertPool()}
	for i, all := range [][][]byte{c.Trusted, c.Presented[1:]} {
		for _, der := range all {
			parsed, err := x509.ParseCertificate(der)
			if err != nil {
				return err.Error()
			}
			pools[i].AddCert(parsed)
		}
	}
	leaf, err := x509.ParseCertificate(c.Presented[0])
	if err == nil {
		c.CommonName = leaf.Subject.CommonName
		_, err = leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: pools[0], Intermediates: pools[1], KeyUsages: []x509.ExtKeyUsage{purpose}})
	}
	return textOf(err)
}
