package tidelock

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestCredentialsReplaceTheEnvironmentAndAreLoadedForEachConnection(t *testing.T) {
	t.Setenv("TIDELOCK_ACCESS", "/missing")
	ca := issue(t, "ca", x509.Certificate{IsCA: true}, nil)
	user := issue(t, "user", x509.Certificate{}, ca)
	der, _ := x509.MarshalPKCS8PrivateKey(user.key)
	current := StaticCredentials("servers = a:1", "key = web.1.SECRET", ca.pem(), user.pem(), block("PRIVATE KEY", der))
	options := Options{Credentials: CredentialsFunc(func() ([]byte, error) { return current.Load() })}
	d, err := newDialer(&options)
	if err != nil || options.Servers != "a:1" || d.access.key != "web.1.SECRET" || d.access.identity == nil {
		t.Fatalf("got %v", err)
	}
	if text := fmt.Sprintf("%#v", Options{Credentials: current}); strings.Contains(text, "SECRET") {
		t.Errorf("the options print as %s", text)
	}
	for _, current = range []Credentials{
		StaticCredentials("key = web.2.NEW", ca.pem()),
		CredentialsFunc(func() ([]byte, error) { return nil, errors.New("unavailable") }),
	} {
		if d.reload(); d.access.key != "web.2.NEW" {
			t.Errorf("the key is %s", d.access.key)
		}
	}
}

func TestErrorsDoNotQuoteCredentials(t *testing.T) {
	for _, options := range []Options{
		{Access: "key = web.1.SECRET\n"},
		{Credentials: StaticCredentials("key = web.1.SECRET")},
		{Credentials: StaticCredentials(`key = "web.1.SECRET`)},
		{Credentials: StaticCredentials("-----BEGIN PRIVATE KEY-----", "SECRET")},
		{Credentials: StaticCredentials("key = web.1.SECRET"), Access: "/access"},
	} {
		_, err := Connect(context.Background(), options)
		if Name(err) != "config" || strings.Contains(err.Error(), "SECRET") || !strings.Contains(err.Error(), credentialsName) {
			t.Errorf("got %v", err)
		}
	}
}
