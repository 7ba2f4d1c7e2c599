package tidelock

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

type issued struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

func issue(t *testing.T, name string, template x509.Certificate, issuer *issued) *issued {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	template.Subject, template.SerialNumber = pkix.Name{CommonName: name}, big.NewInt(1)
	template.NotAfter, template.BasicConstraintsValid = time.Now().Add(time.Hour), true
	if issuer == nil {
		issuer = &issued{&template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, &template, issuer.Certificate, key.Public(), issuer.key)
	if err != nil {
		t.Fatal(err)
	}
	certificate, _ := x509.ParseCertificate(der)
	return &issued{certificate, key}
}

func block(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func (i *issued) pem() string { return block("CERTIFICATE", i.Raw) }

func load(t *testing.T, content string) (*access, error) {
	path := filepath.Join(t.TempDir(), "access")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return loadAccess(path, nil)
}

func TestAnAccessFileMayBeAssembledInManyWays(t *testing.T) {
	root := issue(t, "root", x509.Certificate{IsCA: true}, nil)
	ca, unrelated := issue(t, "ca", x509.Certificate{IsCA: true}, root), issue(t, "x", x509.Certificate{IsCA: true}, nil)
	server := issue(t, "server", x509.Certificate{DNSNames: []string{"Host"}}, ca)
	user := issue(t, "user", x509.Certificate{}, ca)
	der, _ := x509.MarshalECPrivateKey(user.key)
	key, setting := block("EC PRIVATE KEY", der), "servers = a:1\n"
	windows := strings.NewReplacer("\n", "\r\n").Replace
	for name, content := range map[string]string{
		"with root":        setting + user.pem() + key + ca.pem() + root.pem(),
		"settings last":    ca.pem() + key + user.pem() + setting,
		"byte order marks": windows("\ufeff" + setting + unrelated.pem() + "\ufeff" + ca.pem() + "# Grüße\n" + key + user.pem()),
		"no final newline": setting + strings.TrimSpace(unrelated.pem()) + ca.pem() + key + user.pem(),
		"indented":         strings.ReplaceAll(setting+ca.pem()+key+user.pem(), "\n", "\n  "),
		"trusted":          setting + block("TRUSTED CERTIFICATE", append(ca.Raw, 0x30, 0)) + key + user.pem(),
	} {
		a, err := load(t, content)
		if err == nil {
			err = a.verifyServer([]*x509.Certificate{server.Certificate}, "HOST")
		}
		if err != nil || a.servers != "a:1" || len(a.identity.Certificate) != 2 {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestAnUnusableAccessFileIsExplained(t *testing.T) {
	ca := issue(t, "ca", x509.Certificate{IsCA: true}, nil)
	der, _ := x509.MarshalPKCS8PrivateKey(issue(t, "user", x509.Certificate{}, ca).key)
	for content, want := range map[string]string{
		"":                                   "empty",
		"\xff\xfek\x00":                      "UTF-16",
		"k\x00e\x00":                         "UTF-16",
		string(ca.Raw):                       "PKCS#12",
		block("PKCS7", der):                  "PKCS#7",
		ca.pem()[:200]:                       "middle of a PEM block",
		block("CERTIFICATE", der):            "damaged",
		block("ENCRYPTED PRIVATE KEY", der):  "passphrase",
		ca.pem() + block("PRIVATE KEY", der): "matches none",
	} {
		if _, err := load(t, content); Name(err) != "config" || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a config error with %q", err, want)
		}
	}
}

func TestAServerMustBelongToTheClusterOrHaveTheDialedName(t *testing.T) {
	ca := issue(t, "ca", x509.Certificate{IsCA: true}, nil)
	a, _ := load(t, "cluster = prod\n"+ca.pem())
	cluster := func(name string) x509.Certificate {
		return x509.Certificate{URIs: []*url.URL{{Scheme: "tidelock", Opaque: "server:" + name}}}
	}
	for i, test := range []struct {
		server     *issued
		host, want string
	}{
		{issue(t, "s", cluster("prod"), ca), "a", ""},
		{issue(t, "s", cluster("test"), ca), "a", "wrong_cluster"},
		{issue(t, "s", cluster("prod"), nil), "a", "unreachable"},
		{issue(t, "a", x509.Certificate{}, ca), "a", ""},
		{issue(t, "a", x509.Certificate{DNSNames: []string{"b"}}, ca), "a", "unreachable"},
		{issue(t, "s", x509.Certificate{IPAddresses: []net.IP{net.IPv6loopback}}, ca), "::1", ""},
		{issue(t, "s", x509.Certificate{DNSNames: []string{"localhost"}}, ca), "::1", "unreachable"},
	} {
		if err := a.verifyServer([]*x509.Certificate{test.server.Certificate}, test.host); Name(err) != test.want {
			t.Errorf("certificate %d: got %v, want %q", i, err, test.want)
		}
	}
}
