module github.com/holdfastdb/holdfast/scripts/bench

go 1.26.0

require (
	github.com/holdfastdb/holdfast v0.0.0
	github.com/holdfastdb/holdfast/client v0.0.0
	github.com/nats-io/nats.go v1.56.0
	golang.org/x/sys v0.51.0
)

require (
	github.com/goccy/go-json v0.12.0 // indirect
	github.com/golang-jwt/jwt/v5 v5.4.0 // indirect
	github.com/klauspost/compress v1.21.0 // indirect
	github.com/nats-io/nkeys v0.4.16 // indirect
	github.com/nats-io/nuid v1.0.1 // indirect
	golang.org/x/crypto v0.62.0 // indirect
	golang.org/x/oauth2 v0.38.0 // indirect
)

replace (
	github.com/holdfastdb/holdfast => ../..
	github.com/holdfastdb/holdfast/client => ../../client
)
