module github.com/holdfastdb/holdfast/client

go 1.25.0

ignore node_modules

require (
	github.com/alexedwards/scs/v2 v2.9.0
	github.com/felixge/httpsnoop v1.1.0
	github.com/goccy/go-json v0.12.0
	github.com/golang-jwt/jwt/v5 v5.4.0
	github.com/gorilla/sessions v1.4.0
	github.com/standard-webhooks/standard-webhooks/libraries v1.4.2
)

require github.com/gorilla/securecookie v1.1.2 // indirect
