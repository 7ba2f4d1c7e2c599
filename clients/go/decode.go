package tidelock

import (
	"bufio"
	"errors"
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// These limits are far above what a server sends. They keep a peer that speaks another protocol
// from exhausting the stack or the memory.
const (
	decodeDepthMax = 256
	decodeBytesMax = 64 << 20
)

// Each response repeats the same few map keys, so the decoder shares their strings.
const sharedKeysMax = 251

// Map holds the arguments or the result of a recipe, or the options or the result of a request.
type Map = map[string]any

// decoder produces the fixed set of types that the package documents, whichever integer size the
// server has chosen.
type decoder struct {
	*msgpack.Decoder
	input *bufio.Reader
	keys  [sharedKeysMax]string // indexed by a hash
}

func newDecoder(in *bufio.Reader) *decoder {
	return &decoder{Decoder: msgpack.NewDecoder(in), input: in}
}

// Unpack reads one MessagePack value.
func Unpack(in *bufio.Reader) (any, error) { return newDecoder(in).value(decodeDepthMax) }

func (d *decoder) value(depth int) (any, error) {
	code, err := d.PeekCode()
	switch {
	case err != nil:
		return nil, err
	case isInteger(code):
		return d.DecodeInt64()
	case code == msgpcode.Nil:
		return nil, d.DecodeNil()
	case code == msgpcode.True, code == msgpcode.False:
		return d.DecodeBool()
	case code == msgpcode.Float, code == msgpcode.Double:
		return d.DecodeFloat64()
	case msgpcode.IsString(code):
		text, err := d.bytes()
		return string(text), err
	case msgpcode.IsBin(code):
		return d.bytes()
	case depth == 0:
		return nil, errors.New("a MessagePack value is nested too deeply")
	case isArray(code):
		return d.array(depth - 1)
	case isMap(code):
		return d.entries(depth - 1)
	}
	return nil, fmt.Errorf("received the MessagePack type 0x%x, which the Tidelock protocol does not use", code)
}

func isInteger(code byte) bool {
	return msgpcode.IsFixedNum(code) || code >= msgpcode.Uint8 && code <= msgpcode.Int64
}

func isArray(code byte) bool {
	return msgpcode.IsFixedArray(code) || code == msgpcode.Array16 || code == msgpcode.Array32
}

func isMap(code byte) bool {
	return msgpcode.IsFixedMap(code) || code == msgpcode.Map16 || code == msgpcode.Map32
}

func (d *decoder) bytes() ([]byte, error) {
	size, err := d.DecodeBytesLen()
	if err != nil {
		return nil, err
	}
	if size < 0 || size > decodeBytesMax {
		return nil, fmt.Errorf("a MessagePack value of %d bytes is too large", size)
	}
	data := make([]byte, size)
	return data, d.ReadFull(data)
}

// capacity limits an allocation that is based on a length from the network.
func capacity(length int) int {
	if length < 0 || length > 1024 {
		return 1024
	}
	return length
}

func (d *decoder) array(depth int) ([]any, error) {
	length, err := d.DecodeArrayLen()
	values := make([]any, 0, capacity(length))
	for err == nil && len(values) < length {
		var value any
		value, err = d.value(depth)
		values = append(values, value)
	}
	return values, err
}

func (d *decoder) entries(depth int) (Map, error) {
	length, err := d.DecodeMapLen()
	entries := make(Map, capacity(length))
	for ; err == nil && length > 0; length-- {
		var key string
		if key, err = d.key(depth); err == nil {
			entries[key], err = d.value(depth)
		}
	}
	return entries, err
}

func (d *decoder) key(depth int) (string, error) {
	buffered, _ := d.input.Peek(d.input.Buffered())
	if len(buffered) > 0 && msgpcode.IsFixedString(buffered[0]) {
		if end := 1 + int(buffered[0]&msgpcode.FixedStrMask); end <= len(buffered) {
			key := d.share(buffered[1:end])
			_, err := d.input.Discard(end)
			return key, err
		}
	}
	key, err := d.value(depth)
	if binary, ok := key.([]byte); ok {
		return string(binary), err
	}
	return fmt.Sprint(key), err
}

func (d *decoder) share(key []byte) string {
	var hash uint32
	for _, b := range key {
		hash = hash*31 + uint32(b)
	}
	shared := &d.keys[hash%sharedKeysMax]
	if *shared != string(key) {
		*shared = string(key)
	}
	return *shared
}

// The accessors below return the zero value for a missing or unexpected value, so that no message
// can cause a panic.

func asMap(value any) Map {
	entries, _ := value.(Map)
	return entries
}

func asList(value any) []any {
	values, _ := value.([]any)
	return values
}

func asInt(value any) int64 {
	number, _ := value.(int64)
	return number
}

func asTime(milliseconds any) time.Time { return time.UnixMilli(asInt(milliseconds)) }

// asString and asBytes accept both types, because a recipe returns str or bin depending on the
// content.
func asString(value any) string {
	if binary, ok := value.([]byte); ok {
		return string(binary)
	}
	text, _ := value.(string)
	return text
}

func asBytes(value any) []byte {
	if text, ok := value.(string); ok {
		return []byte(text)
	}
	binary, _ := value.([]byte)
	return binary
}

func at(values []any, index int) any {
	if index < len(values) {
		return values[index]
	}
	return nil
}
