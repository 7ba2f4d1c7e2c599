module workers

go 1.25.0

require (
	github.com/go-co-op/gocron/v2 v2.21.2
	google.golang.org/grpc v1.82.1
	tidelock.invalid/tidelock.git/clients/go v0.0.0
	tidelock.invalid/tidelock.git/clients/go/adapters/tidelockgocron v0.0.0
	tidelock.invalid/tidelock.git/clients/go/adapters/tidelockgrpc v0.0.0
)

require (
	github.com/google/uuid v1.6.0 // indirect
	github.com/jonboulle/clockwork v0.5.0 // indirect
	github.com/robfig/cron/v3 v3.0.1 // indirect
	github.com/vmihailenco/msgpack/v5 v5.4.1 // indirect
	github.com/vmihailenco/tagparser/v2 v2.0.0 // indirect
	golang.org/x/net v0.53.0 // indirect
	golang.org/x/sys v0.43.0 // indirect
	golang.org/x/text v0.36.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260414002931-afd174a4e478 // indirect
	google.golang.org/protobuf v1.36.11 // indirect
)

replace (
	tidelock.invalid/tidelock.git/clients/go => ../../../../clients/go
	tidelock.invalid/tidelock.git/clients/go/adapters/tidelockgocron => ../../../../clients/go/adapters/tidelockgocron
	tidelock.invalid/tidelock.git/clients/go/adapters/tidelockgrpc => ../../../../clients/go/adapters/tidelockgrpc
)
