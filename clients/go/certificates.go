package tidelock

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
)

const (
	serverURIPrefix = "tidelock:server:"
	chainLengthMax  = 8
)

// useBlocks takes the user's certificate, which is the one that matches the private key, and trusts
// the others.
func (a *access) useBlocks(blocks []*pem.Block) error {
	certificates, key, err := parseBlocks(blocks)
	if err != nil {
		return err
	}
	var own *x509.Certificate
	if key != nil {
		if own = certificateFor(key, certificates); own == nil {
			return errors.New("the private key matches none of the certificates")
		}
		a.identity = &tls.Certificate{Certificate: chainOf(own, certificates), PrivateKey: key}
	}
	for _, certificate := range certificates {
		if own != nil && !isSelfIssued(certificate) && (certificate == own || !certificate.IsCA) {
			continue
		}
		if a.roots == nil {
			a.roots = x509.NewCertPool()
		}
		a.roots.AddCert(certificate)
	}
	return nil
}

func parseBlocks(blocks []*pem.Block) (certificates []*x509.Certificate, key crypto.Signer, err error) {
	var unusable error // a large bundle can contain entries that Go rejects but does not need
	for _, block := range blocks {
		switch {
		case block.Type == "PKCS7":
			return nil, nil, errors.New("the certificates are in PKCS#7 format: " +
				"convert them to PEM with `openssl pkcs7 -print_certs`")
		case strings.HasSuffix(block.Type, "CERTIFICATE"):
			var first asn1.RawValue // a TRUSTED CERTIFICATE has further data after the certificate
			asn1.Unmarshal(block.Bytes, &first)
			if certificate, err := x509.ParseCertificate(first.FullBytes); err != nil {
				unusable = fmt.Errorf("a certificate is damaged: %w", err)
			} else {
				certificates = append(certificates, certificate)
			}
		case !strings.HasSuffix(block.Type, "PRIVATE KEY"):
		case key != nil:
			return nil, nil, errors.New("more than one private key found: keep only one")
		default:
			if key, err = parsePrivateKey(block); err != nil {
				return nil, nil, err
			}
		}
	}
	if len(certificates) == 0 && unusable != nil {
		return nil, nil, unusable
	}
	return certificates, key, nil
}

func parsePrivateKey(block *pem.Block) (crypto.Signer, error) {
	if strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED") {
		return nil, errors.New("the private key is protected by a passphrase: " +
			"remove the passphrase with `openssl pkey`")
	}
	if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
		if signer, ok := key.(crypto.Signer); ok {
			return signer, nil
		}
	}
	if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	return nil, errors.New("the private key is damaged, or is not an RSA, ECDSA or Ed25519 key")
}

// certificateFor prefers the certificate that lasts longest, as after a renewal.
func certificateFor(key crypto.Signer, certificates []*x509.Certificate) (found *x509.Certificate) {
	public := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	for _, certificate := range certificates {
		if public.Equal(certificate.PublicKey) && (found == nil || certificate.NotAfter.After(found.NotAfter)) {
			found = certificate
		}
	}
	return found
}

func isSelfIssued(certificate *x509.Certificate) bool {
	return bytes.Equal(certificate.RawIssuer, certificate.RawSubject)
}

// chainOf returns a certificate followed by its intermediate CAs.
func chainOf(own *x509.Certificate, certificates []*x509.Certificate) (chain [][]byte) {
	for next := own; next != nil && len(chain) < chainLengthMax; {
		chain = append(chain, next.Raw)
		subject := next
		next = nil
		for _, issuer := range certificates {
			if !isSelfIssued(issuer) && bytes.Equal(subject.RawIssuer, issuer.RawSubject) &&
				subject.CheckSignatureFrom(issuer) == nil {
				next = issuer
			}
		}
	}
	return chain
}

func (a *access) tlsConfig(host string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		ServerName: host,
		// The standard verification requires a host name, which the cluster's own certificates lack.
		// VerifyConnection replaces it.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			return a.verifyServer(state.PeerCertificates, host)
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if a.identity == nil {
				return &tls.Certificate{}, nil
			}
			return a.identity, nil
		},
	}
}

// verifyServer accepts a certificate from a trusted CA that names this cluster or the dialed host.
func (a *access) verifyServer(chain []*x509.Certificate, host string) error {
	leaf := chain[0]
	options := x509.VerifyOptions{Roots: a.roots, Intermediates: x509.NewCertPool()}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	if _, err := leaf.Verify(options); err != nil {
		return newError("unreachable", "the server's certificate is not trusted: %v", err)
	}
	clusters := clustersOf(leaf)
	for _, cluster := range clusters {
		if a.cluster == "" || a.cluster == cluster {
			return nil
		}
	}
	if len(clusters) > 0 {
		return newError("wrong_cluster", "the server's certificate belongs to cluster %s, "+
			"but the access file is for cluster %s", clusters[0], a.cluster)
	}
	if !isValidFor(leaf, host) {
		return newError("unreachable", "the server's certificate is not valid for %s: "+
			"connect with a host name that the certificate lists", host)
	}
	return nil
}
