package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"net"
	"strings"
	"testing"
	"time"
)

// issue makes certificates that are valid from some days ago until some days ahead.
func issue(now time.Time, age, ownDays, authorityDays int) pemFiles {
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	_, authorityKey, _ := ed25519.GenerateKey(nil)
	_, key, _ := ed25519.GenerateKey(nil)
	authority := &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}, IsCA: true, BasicConstraintsValid: true}
	sign := func(c *x509.Certificate, key ed25519.PrivateKey, days int) string {
		c.NotBefore, c.NotAfter = now.AddDate(0, 0, -age), now.AddDate(0, 0, days)
		return encode("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, c, authority, key.Public(), authorityKey)))
	}
	return pemFiles{
		// The bundle also has an expired predecessor.
		CA:   sign(authority, authorityKey, -5) + sign(authority, authorityKey, authorityDays),
		Cert: sign(&x509.Certificate{IPAddresses: []net.IP{{127, 0, 0, 1}}}, key, ownDays),
		Key:  encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))),
	}
}

func TestExpiryWarnsAndRefusesOnlyARenewal(t *testing.T) {
	now := time.Now().UTC().Truncate(time.Second)
	for _, one := range []struct {
		age, own, authority int
		problem             string
	}{
		{300, 31, 900, ""},
		{1, 1, 900, ""},
		{300, 29, 900, "this node expires"},
		{300, -1, 20, "this node expired"},
		{300, 900, 29, `"CN=ca" expires`},
		{300, 20, -1, `"CN=ca" expired`},
	} {
		files, days := issue(now, one.age, one.own, one.authority), min(one.own, one.authority)
		w := &network{options: options{Advertise: "127.0.0.1:1"}}
		c := must(loadCertificates(files, w.options.Advertise))
		if got := c.problem(now); !strings.Contains(got, one.problem) || (one.problem == "" && got != "") {
			t.Errorf("%v: the problem is %q", one, got)
		}
		if !c.expiresAt().Equal(now.AddDate(0, 0, days)) {
			t.Errorf("%v: expires at %v", one, c.expiresAt())
		}
		err := w.renewCertificates(must(json.Marshal(files)))
		if isRenewed := w.certificates.Load() != nil; isRenewed != (days > 0) {
			t.Errorf("%v: the renewal returned %v", one, err)
		}
	}
}
