// Package console serves the web console: its pages, the logins of staff, and the API for the pages.
//
// It knows who has logged in and passes requests under /api/ and /cluster/ to the API in the same process, together with
// that person. It does not know what a role permits: package api decides that.
//
// # Logins
//
// A member of the staff logs in with a key, with a link that works once, or at the company's OpenID provider. The login is
// stored in a cookie, encrypted with a key that all nodes derive from the cluster key. So every node accepts it, also after
// a restart and without a majority of the nodes. Only logouts and open links are stored in the cluster, in two documents.
//
// # Invariants
//
//   - No script sees a key, a link's code or the cookie.
//   - Every request checks that the key is still valid and has the same rights, or that the person's groups still
//     give a role.
//   - Requests to the API, and all that change something, are rejected if a page of another origin sent them.
//   - The pages load nothing from other hosts.
package console
