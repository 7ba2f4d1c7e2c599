package tidelock

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"
)

const accessBytesMax = 16 << 20

// access is the content of an access file.
type access struct {
	cluster, servers, key string
	roots                 *x509.CertPool   // nil if the file has no CA
	identity              *tls.Certificate // nil if the user has no certificate
}

// loadAccess reads an access file. Without one, or if it has no PEM blocks, the blocks come from
// tlsPaths. No error contains text from a file, because any line may be part of a secret.
func loadAccess(accessPath string, tlsPaths []string) (*access, error) {
	a := &access{}
	var blocks []*pem.Block
	source := accessPath
	if accessPath != "" {
		var err error
		if blocks, err = a.readFile(accessPath); err != nil {
			return nil, withCause("config", accessPath, err)
		}
	}
	if len(blocks) == 0 && len(tlsPaths) > 0 {
		source = strings.Join(tlsPaths, ",")
		for _, path := range tlsPaths {
			more, err := a.readFile(path)
			if err != nil {
				return nil, withCause("config", path, err)
			}
			blocks = append(blocks, more...)
		}
	}
	if err := a.useBlocks(blocks); err != nil {
		return nil, newError("config", "%s: %v", source, err)
	}
	return a, nil
}

func (a *access) readFile(path string) ([]*pem.Block, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, errors.Unwrap(err) // the caller adds the path
	case !info.Mode().IsRegular():
		return nil, errors.New("the file must be a regular file, because the client rereads it for each connection")
	case info.Size() > accessBytesMax:
		return nil, errors.New("the file is larger than 16 MiB, which is too large for an access file or a PEM file: check " +
			"the path")
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	return a.parseContent(content)
}

func (a *access) parseContent(content []byte) ([]*pem.Block, error) {
	switch {
	case len(content) == 0:
		return nil, errors.New("the file is empty: create an access file with `tidelock user add`")
	case !utf8.Valid(content) || bytes.IndexByte(content, 0) >= 0:
		return nil, errors.New("the file is not UTF-8 text: save UTF-16 as UTF-8, and convert DER, PKCS#7 or PKCS#12 to " +
			"PEM with openssl")
	}
	return a.parse(string(content))
}

// parse takes the settings, which may be anywhere outside the PEM blocks, and returns the blocks.
func (a *access) parse(text string) (blocks []*pem.Block, err error) {
	// Concatenated files can have byte order marks in the middle, and may lack a final newline.
	text = strings.NewReplacer("\ufeff", "\n", "\r\n", "\n", "\r", "\n",
		"----------BEGIN ", "-----\n-----BEGIN ").Replace(text)
	var block []byte // nil outside a block
	for _, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if block == nil && !strings.HasPrefix(line, "-----BEGIN ") {
			if err := a.setting(line); err != nil {
				return nil, err
			}
			continue
		}
		block = append(append(block, line...), '\n')
		if strings.HasPrefix(line, "-----END ") {
			decoded, _ := pem.Decode(block)
			if decoded == nil {
				return nil, fmt.Errorf("PEM block %d is damaged: copy the file again", len(blocks)+1)
			}
			blocks, block = append(blocks, decoded), nil
		}
	}
	if block != nil {
		return nil, errors.New("the file ends in the middle of a PEM block: copy the whole file")
	}
	return blocks, nil
}

// setting takes a line outside the PEM blocks.
func (a *access) setting(line string) (err error) {
	if strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") {
		return nil
	}
	if strings.Contains(line, "-----END ") {
		return errors.New("a PEM END line has no matching BEGIN line: copy or remove the whole block")
	}
	name, value, found := strings.Cut(line, "=")
	if !found {
		return nil
	}
	name = strings.ToLower(strings.TrimSpace(name))
	for meant, field := range map[string]*string{"cluster": &a.cluster, "servers": &a.servers, "key": &a.key} {
		if name == meant {
			*field, err = settingValue(name, strings.TrimSpace(value))
		} else if isTypo(name, meant) {
			err = fmt.Errorf("unknown setting '%s'; did you mean %s?", name, meant)
		}
	}
	return err
}

var (
	quotedValue  = regexp.MustCompile(`^(?:"([^"]*)"|'([^']*)')[\s\p{Z}]*(?:#.*)?$`)
	valueComment = regexp.MustCompile(`(?:^|[\s\p{Z}])#.*`)
)

func settingValue(name, value string) (string, error) {
	if quoted := quotedValue.FindStringSubmatch(value); quoted != nil {
		return quoted[1] + quoted[2], nil
	}
	if strings.HasPrefix(value, `"`) || strings.HasPrefix(value, "'") {
		return "", fmt.Errorf("the value of %s has no closing quote, or the closing quote is followed by text that is not a "+
			"# comment", name)
	}
	return strings.TrimSpace(valueComment.ReplaceAllString(value, "")), nil
}

// isTypo reports whether one character was added, omitted or replaced, or two were swapped.
func isTypo(word, meant string) bool {
	switch {
	case word == "" || meant == "":
		return len(word)+len(meant) <= 1
	case word[0] == meant[0]:
		return isTypo(word[1:], meant[1:])
	}
	return word == meant[1:] || word[1:] == meant[1:] || word[1:] == meant ||
		len(meant) >= 2 && word == meant[1:2]+meant[:1]+meant[2:]
}
