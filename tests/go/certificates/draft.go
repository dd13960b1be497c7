package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"math/big"
	"net"
	"time"
)

// draft is a certificate that is not signed yet, so that traits can change it.
type draft struct {
	x509.Certificate
	key    crypto.Signer
	issuer *draft
	// edit changes the encoded part that is signed, for what Go refuses to write.
	edit func(signed []byte) []byte
	// forged certificates are signed with another key than the issuer's.
	forged bool
	der    []byte
}

var serials int64

func newDraft(name string, issuer *draft) *draft {
	serials++
	d := &draft{key: curveKey(elliptic.P256()), issuer: issuer}
	if issuer == nil {
		d.issuer = d
	}
	d.SerialNumber = big.NewInt(serials)
	d.Subject.CommonName = name
	d.NotBefore, d.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().AddDate(1, 0, 0)
	return d
}

func authority(name string, issuer *draft) *draft {
	d := newDraft(name, issuer)
	d.BasicConstraintsValid, d.IsCA, d.MaxPathLen = true, true, -1
	d.SubjectKeyId = d.SerialNumber.Bytes()
	return d
}

func leafOf(issuer *draft) *draft {
	d := newDraft("leaf", issuer)
	d.DNSNames, d.IPAddresses = []string{host}, []net.IP{{127, 0, 0, 1}}
	return d
}

// signedBy returns a second certificate for the same name and key.
func (d *draft) signedBy(issuer *draft) *draft {
	again := *d
	serials++
	again.issuer, again.SerialNumber = issuer, big.NewInt(serials)
	return &again
}

func (d *draft) with(traits ...trait) *draft {
	for _, apply := range traits {
		apply(d)
	}
	return d
}

func (d *draft) signed() []byte {
	if d.der != nil {
		return d.der
	}
	key := d.issuer.key
	if d.forged {
		key = curveKey(elliptic.P256())
	}
	d.der = must(x509.CreateCertificate(rand.Reader, &d.Certificate, &d.issuer.Certificate, d.key.Public(), key))
	if d.edit == nil {
		return d.der
	}
	// Right for the default algorithm of P-256 and RSA. With others, the signature is just one more fault.
	parts := elements(d.der)
	signed := d.edit(parts[0])
	digest := sha256.Sum256(signed)
	signature, _ := key.Sign(rand.Reader, digest[:], crypto.SHA256)
	d.der = element(0x30, signed, parts[1], element(0x03, []byte{0}, signature))
	return d.der
}

func element(tag byte, contents ...[]byte) []byte {
	var content []byte
	for _, each := range contents {
		content = append(content, each...)
	}
	value := asn1.RawValue{Class: int(tag >> 6), IsCompound: tag&0x20 != 0, Tag: int(tag & 0x1f), Bytes: content}
	return must(asn1.Marshal(value))
}

func elements(sequence []byte) (parts [][]byte) {
	var values []asn1.RawValue
	must(asn1.Unmarshal(sequence, &values))
	for _, value := range values {
		parts = append(parts, value.FullBytes)
	}
	return parts
}

func extension(critical bool, value []byte, id ...int) trait {
	return func(d *draft) {
		d.ExtraExtensions = append(d.ExtraExtensions, pkix.Extension{Id: id, Critical: critical, Value: value})
	}
}

func curveKey(curve elliptic.Curve) crypto.Signer { return must(ecdsa.GenerateKey(curve, rand.Reader)) }

func edwardsKey() crypto.Signer {
	_, key, _ := ed25519.GenerateKey(rand.Reader)
	return key
}

var rsaKeys = map[int]crypto.Signer{}

func rsaKey(bits int) crypto.Signer {
	if rsaKeys[bits] == nil {
		rsaKeys[bits] = must(rsa.GenerateKey(rand.Reader, bits))
	}
	return rsaKeys[bits]
}

func pemOf(label string, blocks ...[]byte) (text string) {
	for _, block := range blocks {
		text += string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: block}))
	}
	return text
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
