module porcupine-check

go 1.19

require (
	github.com/anishathalye/porcupine v1.3.1
	tidelock.invalid/tidelock.git/clients/go v0.0.0
)

require (
	github.com/vmihailenco/msgpack/v5 v5.4.1 // indirect
	github.com/vmihailenco/tagparser/v2 v2.0.0 // indirect
)

replace tidelock.invalid/tidelock.git/clients/go => ../../clients/go
