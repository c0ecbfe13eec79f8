module github.com/holdfastdb/holdfast/client/frameworks

go 1.26.0

require (
	github.com/alexedwards/scs/v2 v2.9.0
	github.com/gorilla/handlers v1.5.2
	github.com/gorilla/sessions v1.4.0
	github.com/holdfastdb/holdfast/client v0.0.0
)

require (
	github.com/felixge/httpsnoop v1.1.0 // indirect
	github.com/gorilla/securecookie v1.1.2 // indirect
)

replace github.com/holdfastdb/holdfast/client => ..
