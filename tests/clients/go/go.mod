module tests

go 1.19

require tidelock.invalid/tidelock.git/clients/go v0.0.0

require (
	github.com/vmihailenco/msgpack/v5 v5.4.1 // indirect
	github.com/vmihailenco/tagparser/v2 v2.0.0 // indirect
)

replace tidelock.invalid/tidelock.git/clients/go => ../../../clients/go
