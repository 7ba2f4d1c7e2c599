package tidelock

import "github.com/vmihailenco/msgpack/v5/msgpcode"

// statFields are the members of a stat, in the order of a packed stat.
var statFields = [...]string{
	"czxid", "mzxid", "pzxid", "ctime", "mtime", "version", "cversion", "aversion",
	"ephemeralOwner", "dataLength", "numChildren", "ttl", "container",
}

const (
	statToken   = 0
	statVersion = 5
)

type nodeStat [len(statFields)]int64

func (s *nodeStat) toMap() Map {
	members := make(Map, len(statFields))
	for i, name := range statFields {
		members[name] = s[i]
	}
	return members
}

// nodeFields is the part of a result that Get and Set need.
type nodeFields struct {
	data []byte
	stat nodeStat
}

// decodedResult is the result in a response. The members that get and set return stay out of a map
// until a caller needs one, because maps would cost as much as the rest of such a request.
type decodedResult struct {
	nodeFields
	isMap, hasStat, hasZxid bool
	zxid                    int64
	others                  Map
}

func (r *decodedResult) put(key string, value any) {
	if r.others == nil {
		r.others = Map{}
	}
	r.others[key] = value
}

// toMap returns nil for a result that is no map.
func (r *decodedResult) toMap() Map {
	if r.isMap && r.others == nil {
		r.others = Map{}
	}
	if r.data != nil {
		r.others["data"] = r.data
	}
	if r.hasStat {
		r.others["stat"] = r.stat.toMap()
	}
	if r.hasZxid {
		r.others["zxid"] = r.zxid
	}
	return r.others
}

func (d *decoder) result(r *decodedResult) error {
	code, err := d.PeekCode()
	if err != nil {
		return err
	}
	if r.isMap = isMap(code); !r.isMap {
		_, err := d.value(decodeDepthMax)
		return err
	}
	length, err := d.DecodeMapLen()
	for ; err == nil && length > 0; length-- {
		var key string
		if key, err = d.key(decodeDepthMax); err == nil {
			err = d.resultMember(r, key)
		}
	}
	return err
}

func (d *decoder) resultMember(r *decodedResult, key string) error {
	code, err := d.PeekCode()
	switch {
	case err != nil:
	case key == "data" && msgpcode.IsBin(code):
		r.data, err = d.bytes()
	case key == "stat" && code != msgpcode.Nil:
		r.hasStat, err = true, d.stat(&r.stat)
	case key == "zxid" && isInteger(code):
		r.hasZxid = true
		r.zxid, err = d.DecodeInt64()
	default:
		var value any
		value, err = d.value(decodeDepthMax)
		r.put(key, value)
	}
	return err
}

// stat reads a packed stat.
func (d *decoder) stat(s *nodeStat) error {
	length, err := d.DecodeArrayLen()
	for i := 0; err == nil && i < length && i < len(s); i++ {
		s[i], err = d.DecodeInt64()
	}
	return d.skipAfter(err, length-len(s))
}
