package tidelock

// MatchGetResponse exposes the specialized decoder to the tests that have a server.
func MatchGetResponse(response []byte) (data []byte, stat Map, ok bool) {
	m := matcher{rest: response}
	m.literal("\x94\x01")
	m.integer()
	var fields nodeFields
	ok = m.node(&fields)
	return fields.data, fields.node().Stat, ok
}

// MatchSetResponse is like MatchGetResponse.
func MatchSetResponse(response []byte) (stat Map, ok bool) {
	m := matcher{rest: response}
	m.literal("\x94\x01")
	m.integer()
	var fields nodeFields
	ok = m.set(&fields)
	return fields.node().Stat, ok
}
