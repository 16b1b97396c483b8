package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"time"
)

// A certificate expires soon in the last quarter of its lifetime, but at most for this long.
const noticeMax = 30 * 24 * time.Hour

type pemFiles struct{ CA, Cert, Key string }

// certificates are immutable. A renewal replaces them for later handshakes, and leaves open connections alone.
type certificates struct {
	config *tls.Config
	chain  []*x509.Certificate // the node's own, and then its issuers
}

// loadCertificates ignores the validity dates: a node with an expired certificate still starts.
func loadCertificates(files pemFiles, address string) (*certificates, error) {
	pair, err := tls.X509KeyPair([]byte(files.Cert), []byte(files.Key))
	if err != nil {
		return nil, fail(invalid, "tls.cert and tls.key must be a pair in PEM: %v", err)
	}
	own := parseCertificates(files.Cert)
	if err := checkCertificate(own[0], address); err != nil {
		return nil, err
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM([]byte(files.CA)) {
		return nil, fail(invalid, "tls.ca must have a certificate in PEM")
	}
	config := &tls.Config{
		Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13,
		RootCAs: authorities, ClientCAs: authorities, ClientAuth: tls.RequireAndVerifyClientCert,
	}
	return &certificates{config, chainOf(own[0], append(parseCertificates(files.CA), own[1:]...))}, nil
}

func parseCertificates(text string) (all []*x509.Certificate) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if one, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, one)
		}
	}
	return all
}

// chainOf follows the issuers that expire last, since a bundle may still have a replaced authority. Verify of
// crypto/x509 would return no chain once a certificate has expired.
func chainOf(leaf *x509.Certificate, issuers []*x509.Certificate) []*x509.Certificate {
	slices.SortFunc(issuers, func(a, b *x509.Certificate) int { return byExpiry(b, a) })
	chain := []*x509.Certificate{leaf}
	for {
		last := chain[len(chain)-1]
		at := slices.IndexFunc(issuers, func(one *x509.Certificate) bool { return last.CheckSignatureFrom(one) == nil })
		if at < 0 || slices.ContainsFunc(chain, issuers[at].Equal) {
			return chain
		}
		chain = append(chain, issuers[at])
	}
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

func (c *certificates) expiresAt() time.Time { return slices.MinFunc(c.chain, byExpiry).NotAfter }

// problem names the first certificate that has expired, or will soon; empty if there is none.
func (c *certificates) problem(now time.Time) string {
	for _, one := range slices.SortedFunc(slices.Values(c.chain), byExpiry) {
		name := "the certificate of this node"
		if one != c.chain[0] {
			name = fmt.Sprintf("the certificate of the authority %q", one.Subject)
		}
		switch left := one.NotAfter.Sub(now); {
		case left < 0:
			return name + " expired at " + one.NotAfter.Format(time.RFC3339)
		case left < min(noticeMax, one.NotAfter.Sub(one.NotBefore)/4):
			return name + " expires at " + one.NotAfter.Format(time.RFC3339)
		}
	}
	return ""
}

// renewCertificates is stricter than a start, because open connections would hide a mistake until they break.
func (w *network) renewCertificates(data []byte) error {
	var files pemFiles
	if err := json.Unmarshal(data, &files); err != nil {
		return failure{invalid, err}
	}
	next, err := loadCertificates(files, w.options.Advertise)
	if err != nil {
		return err
	}
	trusted := x509.VerifyOptions{Roots: next.config.RootCAs, Intermediates: x509.NewCertPool()}
	trusted.Intermediates.AppendCertsFromPEM([]byte(files.Cert))
	if _, err := next.chain[0].Verify(trusted); err != nil {
		return fail(invalid, "tls.cert must be valid now, and signed by tls.ca: %v", err)
	}
	w.certificates.Store(next)
	return nil
}

// checkCertificate refuses a certificate that every other node would refuse.
func checkCertificate(leaf *x509.Certificate, address string) error {
	host, _, _ := net.SplitHostPort(address)
	if err := leaf.VerifyHostname(host); err != nil {
		return fail(invalid, "tls.cert must name the host of %s: %v", address, err)
	}
	has := map[x509.ExtKeyUsage]bool{}
	for _, usage := range leaf.ExtKeyUsage {
		has[usage] = true
	}
	if len(has) == 0 || has[x509.ExtKeyUsageAny] || (has[x509.ExtKeyUsageServerAuth] && has[x509.ExtKeyUsageClientAuth]) {
		return nil
	}
	return fail(invalid, "tls.cert must be a certificate for servers and clients: give it serverAuth and clientAuth")
}
