package tidelock

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"sync"
	"unicode/utf8"

	"github.com/vmihailenco/msgpack/v5"
)

// A server closes the connection on a message that exceeds its limits, so a retry of such a
// message could never succeed.
const (
	requestBytesMax = 1<<20 + 3072 // leaves space for the envelope and the session's options
	argumentDepth   = 16 - 2       // the message and its parameter list use two levels
)

// encoder writes the values that the protocol can carry unchanged and rejects all others. The
// reflection-based msgpack.Marshal would drop unexported fields, produce extension types and
// overflow the stack on a cycle. Writes to the buffer cannot fail.
type encoder struct {
	*msgpack.Encoder
	buffer   bytes.Buffer
	bytesMax int
}

func newEncoder(bytesMax int) *encoder {
	e := &encoder{bytesMax: bytesMax}
	e.Encoder = msgpack.NewEncoder(&e.buffer)
	return e
}

var requestEncoders = sync.Pool{New: func() any { return newEncoder(requestBytesMax) }}

// Pack appends the MessagePack encoding of value to out. It panics if the protocol cannot carry
// the value.
func Pack(out []byte, value any) []byte {
	e := newEncoder(math.MaxInt)
	if err := e.value(value, decodeDepthMax); err != nil {
		panic("tidelock: " + err.Error())
	}
	return append(out, e.buffer.Bytes()...)
}

// value encodes a value that may contain depth levels of slices and maps.
func (e *encoder) value(value any, depth int) error {
	if err := e.reflected(reflect.ValueOf(value), depth); err != nil {
		return err
	}
	return e.reserve(0)
}

func (e *encoder) reserve(size int) error {
	if size > e.bytesMax-e.buffer.Len() {
		return newError("too_large", "the request exceeds 1 MiB")
	}
	return nil
}

func (e *encoder) reflected(v reflect.Value, depth int) error {
	switch kind := v.Kind(); {
	case kind == reflect.Invalid:
		return e.EncodeNil()
	case kind == reflect.Interface:
		return e.reflected(v.Elem(), depth)
	case kind == reflect.Bool:
		return e.EncodeBool(v.Bool())
	case v.CanInt():
		return e.EncodeInt(v.Int())
	case v.CanUint() && v.Uint() > math.MaxInt64:
		return newError("bad_params", "the integer %d does not fit in an int64", v.Uint())
	case v.CanUint():
		return e.EncodeUint(v.Uint())
	case v.CanFloat():
		return e.EncodeFloat64(v.Float())
	case kind == reflect.String, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		if err := e.reserve(v.Len()); err != nil {
			return err
		}
		return e.sized(v, depth)
	}
	return newError("bad_params",
		"a value of type %s cannot be sent: convert it to a string, number, slice or map", v.Type())
}

func (e *encoder) sized(v reflect.Value, depth int) error {
	switch {
	case v.Kind() == reflect.String && !utf8.ValidString(v.String()): // MessagePack's str is text
		return e.EncodeBytes([]byte(v.String()))
	case v.Kind() == reflect.String:
		return e.EncodeString(v.String())
	case v.Kind() != reflect.Map && v.Type().Elem().Kind() == reflect.Uint8:
		e.binary(v)
		return nil
	case depth == 0 && v.Len() > 0:
		return newError("bad_params", "a value in the request contains itself or is nested more than 16 levels deep")
	case v.Kind() == reflect.Map:
		return e.entries(v, depth-1)
	}
	err := e.EncodeArrayLen(v.Len())
	for i := 0; err == nil && i < v.Len(); i++ {
		err = e.reflected(v.Index(i), depth-1)
	}
	return err
}

func (e *encoder) binary(v reflect.Value) {
	e.EncodeBytesLen(v.Len())
	if v.Kind() == reflect.Slice {
		e.buffer.Write(v.Bytes())
		return
	}
	for i := 0; i < v.Len(); i++ {
		e.buffer.WriteByte(byte(v.Index(i).Uint()))
	}
}

func (e *encoder) entries(v reflect.Value, depth int) error {
	e.EncodeMapLen(v.Len())
	var seen map[string]bool // keys of different types can become the same text on the server
	if v.Type().Key().Kind() == reflect.Interface {
		seen = map[string]bool{}
	}
	for entry := v.MapRange(); entry.Next(); {
		if err := e.key(entry.Key(), seen); err != nil {
			return err
		}
		if err := e.reflected(entry.Value(), depth); err != nil {
			return err
		}
	}
	return nil
}

func (e *encoder) key(key reflect.Value, seen map[string]bool) error {
	if key.Kind() == reflect.Interface {
		key = key.Elem()
	}
	if key.Kind() != reflect.String && !key.CanInt() && !key.CanUint() {
		return newError("bad_params", "a map key must be a string or an integer, not %s", key.Kind())
	}
	if seen != nil {
		text := fmt.Sprint(key)
		if seen[text] {
			return newError("bad_params", "a map has the key %q twice", text)
		}
		seen[text] = true
	}
	return e.reflected(key, 0)
}
