module driver

go 1.19

require example v0.0.0

replace example => ../../../clients/go
