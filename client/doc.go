// Package holdfast is the client of Holdfast, a replicated session store.
//
//	hf, err := holdfast.New(holdfast.Config{}) // reads HOLDFAST_ADDR and HOLDFAST_KEY
//	created, err := hf.Create(ctx, holdfast.NewSession{UserID: "ada", Data: map[string]any{"plan": "free"}})
//	session, err := hf.Session(created.Token).Get(ctx)
//
// Use one Client for the whole process. Each call goes to one node. If that node cannot answer, the client tries the
// others until the call's timeout. Writes carry an Idempotency-Key, so a repeated write is executed once. A process
// always reads its own writes, whichever node answers.
//
// [ErrSessionInvalid] means that the session has ended. [ErrUnavailable] means that the cluster could not answer: the
// session may still be live, so do not log the user out.
//
// Package web has middleware for net/http. https://github.com/holdfastdb/holdfast/blob/main/docs/go.md leads to a first
// login with it. Packages scsstore and gorillastore are stores for alexedwards/scs and gorilla/sessions. Services recognize
// users by short tokens with package tokens, and receive webhooks with package webhooks. Package twin is a cluster in memory
// for tests.
//
// # A separate module
//
// The client's go.mod requires nothing of the server, so your program inherits neither the server's dependencies nor its Go
// version. Releases are tagged with client/ before the version.
//
// The client therefore has its own copies of the error codes and, in package twin, of the merge patch. Tests compare both with the
// server. Sharing that code has no good solution: a third module would make the server depend on a published version of its own
// domain, a go.work file would change the versions with which the server is tested, and a replace directive breaks go install.
package holdfast
