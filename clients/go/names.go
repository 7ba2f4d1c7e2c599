package tidelock

import (
	"crypto/x509"
	"encoding/asn1"
	"net"
	"regexp"
	"strings"
)

const uriNameTag = 6

var (
	alternativeNames = asn1.ObjectIdentifier{2, 5, 29, 17}

	// wildcardName has its star at the start or the end of the first label, and at least two labels.
	wildcardName = regexp.MustCompile(`^(?:\*[a-z0-9-]*|[a-z0-9-]+\*)(?:\.[a-z0-9-]+)+$`)
	labelPart    = regexp.MustCompile(`^[a-z0-9-]*$`)
)

// clustersOf returns the clusters that a server's certificate names. It reads the raw URIs, because
// parsing would change some names.
func clustersOf(certificate *x509.Certificate) (clusters []string) {
	for _, extension := range certificate.Extensions {
		var names []asn1.RawValue
		if extension.Id.Equal(alternativeNames) {
			asn1.Unmarshal(extension.Value, &names) // x509.ParseCertificate has checked the encoding
		}
		for _, name := range names {
			uri := string(name.Bytes)
			if name.Tag == uriNameTag && strings.HasPrefix(uri, serverURIPrefix) && uri != serverURIPrefix {
				clusters = append(clusters, uri[len(serverURIPrefix):])
			}
		}
	}
	return clusters
}

// isValidFor applies the rules that all libraries and the command line share.
func isValidFor(certificate *x509.Certificate, host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	address := net.ParseIP(host)
	for _, listed := range certificate.IPAddresses {
		if listed.Equal(address) {
			return true
		}
	}
	names := certificate.DNSNames
	if len(names) == 0 {
		names = []string{certificate.Subject.CommonName}
	}
	for _, name := range names {
		if name = strings.ToLower(name); name == host && host != "" || address == nil && matchesWildcard(name, host) {
			return true
		}
	}
	return false
}

func matchesWildcard(pattern, host string) bool {
	prefix, suffix, _ := strings.Cut(pattern, "*")
	if !wildcardName.MatchString(pattern) || len(host) < len(prefix)+len(suffix) ||
		!strings.HasPrefix(host, prefix) || !strings.HasSuffix(host, suffix) {
		return false
	}
	matched := host[len(prefix) : len(host)-len(suffix)]
	if prefix == "" && suffix[0] == '.' {
		return matched != "" && labelPart.MatchString(matched)
	}
	return labelPart.MatchString(matched) && !strings.HasPrefix(host, "xn--")
}
