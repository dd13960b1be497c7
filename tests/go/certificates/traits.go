package main

import (
	"crypto/elliptic"
	"crypto/x509"
	"encoding/asn1"
	"net"
	"net/url"
	"time"
)

// trait is one way in which a certificate can be unusual.
type trait func(*draft)

// host is what clients ask for.
const host = "member.etcd.test"

func usage(bits x509.KeyUsage) trait { return func(d *draft) { d.KeyUsage = bits } }
func names(all ...string) trait      { return func(d *draft) { d.DNSNames = all } }
func rsaOf(bits int) trait           { return func(d *draft) { d.key = rsaKey(bits) } }

func purposes(all ...x509.ExtKeyUsage) trait { return func(d *draft) { d.ExtKeyUsage = all } }

func pathLength(n int) trait {
	return func(d *draft) {
		d.BasicConstraintsValid, d.IsCA, d.MaxPathLen, d.MaxPathLenZero = true, true, n, n == 0
	}
}

func rsaSignature(algorithm x509.SignatureAlgorithm) trait {
	return func(d *draft) { d.issuer.key, d.SignatureAlgorithm = rsaKey(2048), algorithm }
}

// fields edits version, serial, algorithm, issuer, validity, subject, key and extensions.
func fields(edit func([][]byte) [][]byte) trait {
	return func(d *draft) {
		d.edit = func(signed []byte) []byte { return element(0x30, edit(elements(signed))...) }
	}
}

func commonNames(tag byte, values ...string) []byte {
	var sets [][]byte
	for _, value := range values {
		sets = append(sets, element(0x31, element(0x30, []byte{6, 3, 85, 4, 3}, element(tag, []byte(value)))))
	}
	return element(0x30, sets...)
}

func network(text string) []*net.IPNet {
	_, parsed, _ := net.ParseCIDR(text)
	return []*net.IPNet{parsed}
}

func uri(text string) trait {
	return func(d *draft) { d.URIs = append(d.URIs, must(url.Parse(text))) }
}

func email(text string) trait {
	return func(d *draft) { d.EmailAddresses = append(d.EmailAddresses, text) }
}

var (
	expired trait = func(d *draft) { d.NotAfter = time.Now().Add(-time.Hour) }
	noKeyID trait = func(d *draft) { d.SubjectKeyId = nil }

	netscapeType        = []int{2, 16, 840, 1, 113730, 1, 1}
	directoryConstraint = element(0x30, element(0xa0, element(0x30, element(0xa4, commonNames(0x0c, "other")))))
)

// traits are tried in every position of a chain.
var traits = map[string]trait{
	"nothing unusual":           func(*draft) {},
	"expired":                   expired,
	"not valid yet":             func(d *draft) { d.NotBefore = time.Now().Add(time.Hour) },
	"valid until 9999":          func(d *draft) { d.NotAfter = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) },
	"forged":                    func(d *draft) { d.forged = true },
	"the subject of its issuer": func(d *draft) { d.Subject = d.issuer.Subject },
	"no subject":                func(d *draft) { d.Subject.CommonName = "" },
	"two common names":          func(d *draft) { d.RawSubject = commonNames(0x0c, "root", "zoë") },
	"a name in Latin-1":         func(d *draft) { d.RawSubject = commonNames(0x14, "zo\xeb") },
	"a name in UTF-16":          func(d *draft) { d.RawSubject = commonNames(0x1e, "\x00z\x00o\x00\xeb") },
	"a name with a zero":        func(d *draft) { d.RawSubject = commonNames(0x0c, "root\x00x") },
	"an unprintable name":       func(d *draft) { d.RawSubject = commonNames(0x13, "a_b") },
	"its issuer in another encoding": func(d *draft) {
		fields(func(f [][]byte) [][]byte { f[3] = commonNames(0x0c, d.issuer.Subject.CommonName); return f })(d)
	},
	"version 1":         fields(func(f [][]byte) [][]byte { return f[1:7] }),
	"a negative serial": fields(func(f [][]byte) [][]byte { f[1] = []byte{2, 1, 0x85}; return f }),
	"serial 0":          fields(func(f [][]byte) [][]byte { f[1] = []byte{2, 1, 0}; return f }),

	"no basic constraints": func(d *draft) { d.BasicConstraintsValid = false },
	"only the usage of an authority": func(d *draft) {
		d.BasicConstraintsValid, d.KeyUsage = false, x509.KeyUsageCertSign
	},
	"no authority":  func(d *draft) { d.BasicConstraintsValid, d.IsCA, d.MaxPathLen = true, false, -1 },
	"path length 0": pathLength(0),
	"path length 1": pathLength(1),

	"usage signature":    usage(x509.KeyUsageDigitalSignature),
	"usage encipherment": usage(x509.KeyUsageKeyEncipherment | x509.KeyUsageDataEncipherment),
	"usage certificates": usage(x509.KeyUsageCertSign),
	"usage encipherment with RSA": func(d *draft) {
		d.with(rsaOf(2048), usage(x509.KeyUsageDataEncipherment))
	},
	"an empty usage":           extension(true, []byte{3, 1, 0}, 2, 5, 29, 15),
	"for servers":              purposes(x509.ExtKeyUsageServerAuth),
	"for clients":              purposes(x509.ExtKeyUsageClientAuth),
	"for any purpose":          purposes(x509.ExtKeyUsageAny),
	"for signing code":         purposes(x509.ExtKeyUsageCodeSigning),
	"for gated cryptography":   purposes(x509.ExtKeyUsageNetscapeServerGatedCrypto),
	"for an unknown purpose":   func(d *draft) { d.UnknownExtKeyUsage = []asn1.ObjectIdentifier{{1, 2, 3}} },
	"Netscape type server":     extension(false, []byte{3, 2, 6, 0x40}, netscapeType...),
	"Netscape type client":     extension(false, []byte{3, 2, 7, 0x80}, netscapeType...),
	"a critical Netscape type": extension(true, []byte{3, 2, 0, 0xc7}, netscapeType...),

	"an unknown extension":          extension(false, []byte{5, 0}, 1, 2, 3),
	"an unknown critical extension": extension(true, []byte{5, 0}, 1, 2, 4),
	"an extension twice": func(d *draft) {
		d.with(extension(false, nil, 1, 2, 5), extension(false, nil, 1, 2, 5))
	},
	"a critical key identifier":       extension(true, []byte{4, 1, 1}, 2, 5, 29, 14),
	"a wrong issuer key identifier":   extension(false, []byte{0x30, 3, 0x80, 1, 0}, 2, 5, 29, 35),
	"no issuer key identifier":        func(d *draft) { noKeyID(d.issuer) },
	"a directory constraint":          extension(false, directoryConstraint, 2, 5, 29, 30),
	"a critical directory constraint": extension(true, directoryConstraint, 2, 5, 29, 30),
	"a required policy":               requirePolicy(0),
	"its domain permitted":            func(d *draft) { d.PermittedDNSDomains = []string{"etcd.test"} },
	"another domain permitted":        func(d *draft) { d.PermittedDNSDomains = []string{"cd.test"} },
	"its address excluded":            func(d *draft) { d.ExcludedIPRanges = network("127.0.0.0/8") },
	"distribution points": func(d *draft) {
		d.CRLDistributionPoints, d.OCSPServer = []string{"http://etcd.test/crl"}, []string{"http://etcd.test/ocsp"}
	},

	"RSA 512":        rsaOf(512),
	"RSA 1024":       rsaOf(1024),
	"RSA 2048":       rsaOf(2048),
	"P-224":          func(d *draft) { d.key = curveKey(elliptic.P224()) },
	"P-384":          func(d *draft) { d.key = curveKey(elliptic.P384()) },
	"P-521":          func(d *draft) { d.key = curveKey(elliptic.P521()) },
	"Ed25519":        func(d *draft) { d.key = edwardsKey() },
	"SHA-1":          func(d *draft) { d.SignatureAlgorithm = x509.ECDSAWithSHA1 },
	"SHA-1 with RSA": rsaSignature(x509.SHA1WithRSA),
	"SHA-512":        rsaSignature(x509.SHA512WithRSA),
	"RSA-PSS":        rsaSignature(x509.SHA384WithRSAPSS),
}

// nameTraits are tried on leaves, also below each of the constraints.
var nameTraits = map[string]trait{
	"the host in capitals":  names("MEMBER.Etcd.test"),
	"another host":          names("other.etcd.test"),
	"a wildcard":            names("*.etcd.test"),
	"a wildcard too high":   names("*.test"),
	"a partial wildcard":    names("mem*.etcd.test"),
	"an inner wildcard":     names("member.*.test"),
	"a final dot":           names(host + "."),
	"a zero after the host": names(host + "\x00.other.test"),
	"the bare domain too":   names(host, "etcd.test"),
	"an empty label too":    names(host, "a..etcd.test"),
	"only a common name":    func(d *draft) { d.Subject.CommonName, d.DNSNames, d.IPAddresses = host, nil, nil },
	"IPv6":                  func(d *draft) { d.IPAddresses = []net.IP{net.IPv6loopback} },
	"an email address":      email("Ada@etcd.test"),
	"a quoted mailbox":      email(`"Ada"@sub.ETCD.test`),
	"a broken mailbox":      email("a..b@etcd.test"),
	"a SPIFFE id":           uri("spiffe://etcd.test/member"),
	"a URI with a port":     uri("https://ada@sub.etcd.test:1/a%20b?c#d"),
	"a URI with an address": uri("https://[::1]/"),
	"a URN":                 uri("urn:uuid:1"),
}

func constraints() map[string]trait {
	all := map[string]trait{}
	for _, name := range []string{"", "etcd.test", ".etcd.test", "Member.etcd.test", "cd.test", "x.etcd.test"} {
		list := []string{name, "elsewhere.test"}
		all["permits domain "+name] = func(d *draft) { d.PermittedDNSDomains = list }
		all["excludes domain "+name] = func(d *draft) { d.ExcludedDNSDomains = list }
		all["permits URI "+name] = func(d *draft) { d.PermittedURIDomains = list }
		all["excludes URI "+name] = func(d *draft) { d.ExcludedURIDomains = list }
	}
	for _, name := range []string{"etcd.test", ".etcd.test", "Ada@ETCD.test", "ada@etcd.test", "Ada@sub.etcd.test"} {
		all["permits email "+name] = func(d *draft) { d.PermittedEmailAddresses = []string{name} }
		all["excludes email "+name] = func(d *draft) { d.ExcludedEmailAddresses = []string{name} }
	}
	for _, name := range []string{"127.0.0.0/31", "127.0.0.2/31", "0.0.0.0/0", "::/0", "::2/127"} {
		all["permits "+name] = func(d *draft) { d.PermittedIPRanges = network(name) }
		all["excludes "+name] = func(d *draft) { d.ExcludedIPRanges = network(name) }
	}
	return all
}

func requirePolicy(after byte) trait {
	return extension(true, []byte{0x30, 3, 0x80, 1, after}, 2, 5, 29, 36)
}
