// Package differential compares Holdfast's session stores with the stores that they replace, in generated cases. A request that runs
// alone must give the browser the same result with both. Requests that overlap must follow the rule of decision 68.
//
// `make test-frameworks` runs a seeded sample, and `make differential` runs all cases. The flag -case selects cases by the names in the
// failure messages:
//
//	make differential STORE=Gorilla ARGS='-case "^logged in: logout write$$"'
//
// # Add a framework
//
// Write an app that follows the protocol below, and a file like gorilla_test.go. Its test describes the framework, with the calls that
// the app knows and the differences that are intended. The full run fails if a listed difference no longer occurs.
//
// # The protocol
//
// The driver starts the app three times. A process gets these variables:
//
//	HOST, PORT      where to listen
//	STORE           "usual", "unlinked", or "linked"
//	NAMESPACE       the namespace for Holdfast's store, whose client finds the node by HOLDFAST_ADDR and HOLDFAST_KEY
//	DATA_DIR        an empty directory for the usual store, in memory if possible
//
// The app must serve many requests at once. Its cookies must work over HTTP, and it needs no CSRF check. It has three routes:
//
// GET /page changes nothing, and responds with {"user": "…", "note": "…"}. Both are "" if the session has none.
//
// POST /run?calls=…&user=…&other=…&note=…&barrier=… reads the session, makes the calls, which are separated by spaces, and responds with
// status 200. If a call fails, the app skips the rest and responds as the framework does to an error. Every case has new users, so the
// app creates them on demand. Their names must be the user IDs of their linked sessions. The calls are:
//
//	write           set the session's field "note" to the parameter note
//	save            save the session now
//	reload          read the session from the store again
//	rekey           change the session's key
//	delete          delete the session
//	login           log in as the parameter user, in the framework's usual way
//	login-other     log in as the parameter other
//	logout          log out, in the framework's usual way
//	end-others      end the sessions of the parameter user, except this request's
//	end-all         end all sessions of the parameter user
//	pause           send GET to the URL in the parameter barrier, and wait for the response
//
// A framework may leave out any call but write, login, and pause, and may add its own. It may also have variants of a call, which the
// driver writes after a colon, as in "logout:unawaited".
//
// GET /settled?user=… is needed only with variants. The driver sends it without cookies after a program that has one. The app responds
// when the calls that it made for this user have finished. The body is empty, or describes an error that would have ended the process.
//
// GET /callbacks?user=… is needed only with hasCallbacks. It lists the callbacks of this user's last program that didn't run exactly once.
package differential
