package tidelock

import "strings"

// Credentials provide the content of an access file from memory: its settings, PEM certificates and
// a PEM private key, in any order.
//
// The client calls Load before each connection, and waits for it, so Load should return a cached
// value. If a later call fails, the client keeps the previous credentials.
type Credentials interface {
	Load() ([]byte, error)
}

// CredentialsFunc turns a function into [Credentials].
type CredentialsFunc func() ([]byte, error)

// Load calls f.
func (f CredentialsFunc) Load() ([]byte, error) { return f() }

// StaticCredentials returns [Credentials] that never change: the text of an access file, or parts
// such as a CA, a certificate and its private key.
func StaticCredentials(parts ...string) Credentials {
	text := strings.Join(parts, "\n")
	return CredentialsFunc(func() ([]byte, error) { return []byte(text), nil })
}

const credentialsName = "Options.Credentials"

func checkAccessOptions(o *Options) error {
	if o.Credentials != nil && o.Access != "" {
		return newError("config", "Options.Access and Options.Credentials cannot be combined")
	}
	if path := firstNonEmpty(o.Access, o.getenv("TIDELOCK_ACCESS")); o.Credentials == nil &&
		(strings.Contains(path, "\n") || strings.Contains(path, "-----BEGIN")) { // other errors would quote it
		return newError("config", "Options.Access and TIDELOCK_ACCESS take a path: pass the text of an access file in Options.Credentials")
	}
	return nil
}

func loadCredentials(source Credentials) (*access, error) {
	content, err := source.Load()
	if err != nil {
		return nil, withCause("config", credentialsName, err)
	}
	a := &access{}
	blocks, err := a.parseContent(content)
	if err == nil {
		err = a.useBlocks(blocks)
	}
	if err != nil {
		return nil, newError("config", "%s: %v", credentialsName, err)
	}
	return a, nil
}
