package tidelock

import (
	"bytes"
	"regexp"
)

// luaToken matches the opening long bracket of a comment or string, a line comment, a quoted string,
// a word, or any other character.
var luaToken = regexp.MustCompile(`(?s)^(?:(?:--)?\[(=*)\[|--[^\n]*|` +
	`"((?:\\z\s*|\\\r\n|\\.|[^"\\\n])*)"?|'((?:\\z\s*|\\\r\n|\\.|[^'\\\n])*)'?|[\s(]+|\w+|.)`)

// requiredBy returns the names that follow the word require, except in comments and strings.
func requiredBy(source []byte) map[string]bool {
	names := map[string]bool{}
	for followsRequire := false; len(source) > 0; {
		match := luaToken.FindSubmatch(source)
		token, text := match[0], match[2]
		source = source[len(token):]
		if match[1] != nil {
			text, source, _ = bytes.Cut(source, []byte("]"+string(match[1])+"]"))
		} else if match[3] != nil {
			text = match[3]
		}
		if bytes.HasPrefix(token, []byte("--")) || len(bytes.Trim(token, " \t\r\n\f\v(")) == 0 {
			continue
		}
		if followsRequire && text != nil {
			names[string(text)] = true
		}
		followsRequire = string(token) == "require"
	}
	return names
}
