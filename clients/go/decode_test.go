package tidelock

import (
	"bufio"
	"bytes"
	"math"
	"reflect"
	"testing"
	"testing/iotest"
)

func TestValuesSurviveEncodingInAnyFragments(t *testing.T) {
	value := Map{
		"integers": []any{int64(math.MinInt64), int64(-33), int64(0), int64(200), int64(math.MaxInt64)},
		"float":    2.0, "": nil, "text": "grüß", "bytes": []byte{}, "nested": Map{"true": true},
		"a key that is longer than a fixstr can be": []any{},
	}
	encoded := Pack(nil, value)
	for _, in := range []*bufio.Reader{
		bufio.NewReader(bytes.NewReader(encoded)),
		bufio.NewReader(iotest.OneByteReader(bytes.NewReader(encoded))),
	} {
		if got, err := Unpack(in); err != nil || !reflect.DeepEqual(got, value) {
			t.Errorf("got %#v and %v", got, err)
		}
	}
	for size := range encoded {
		if _, err := Unpack(bufio.NewReader(bytes.NewReader(encoded[:size]))); err == nil {
			t.Errorf("the first %d bytes were accepted", size)
		}
	}
}

func TestInvalidInputFailsWithoutExhaustingMemory(t *testing.T) {
	for _, input := range [][]byte{
		{0xc1}, {0xd4, 0, 0}, {0xc6, 255, 255, 255, 255}, {0xdd, 255, 255, 255, 255},
		{0xdf, 255, 255, 255, 255}, bytes.Repeat([]byte{0x91}, 1<<20),
	} {
		if _, err := Unpack(bufio.NewReader(bytes.NewReader(input))); err == nil {
			t.Errorf("%.8x was accepted", input)
		}
	}
}
