// Package auth authenticates callers: it checks keys against those that the cluster stores and against a file of hashes, and
// login JWTs against the key sets (JWKS) of trusted issuers.
//
// It knows the formats of keys, of the keys file and of JWTs. It does not know HTTP requests to Holdfast, sessions, or
// what a caller may do: packages api and api/redis decide that.
//
// # The keys file
//
// A JSON object of at most 1 MiB. It contains the SHA-256 of each key, not the key itself:
//
//	{
//	  "version": 6,
//	  "keys": [
//	    {"name": "web", "role": "service", "sha256": "<64 lower-case hex digits>", "created": "2025-01-31T12:00:00Z"},
//	    {"name": "acme", "role": "service", "tenant": "acme", "namespaces": ["acme"], "sha256": …, "created": …},
//	    {"name": "helpdesk", "role": "support", "sha256": "<64 lower-case hex digits>", "created": "2025-01-31T12:00:00Z"},
//	    {"name": "shop", "role": "redis", "namespaces": ["shop"], "no_flush": true, "sha256": …, "created": …}
//	  ]
//	}
//
// Holdfast always writes version 6. It also reads versions 1 to 5, which only lack some roles and fields.
//
// A key consists of "hfk_" (role service), "hfo_" (role operator),
// "hfp_" (role support), "hfr_" (role redis) or "hfb_" (role backup) and 32 random bytes in unpadded base64url, which URLs hold without escapes.
// Nobody can guess 32 random bytes, so a plain SHA-256 is sufficient and no slow password hash is needed. The hash includes the
// prefix, so a key cannot be used as one of another role. A file with a newer version or an unknown field is rejected, because
// this binary could misread the rights of its keys.
//
// # Invariants
//
//   - Checking a key takes the same time whichever entry of the file matches. The text of a key is never stored.
//   - A key that the cluster has revoked is rejected although the file has it. Once the cluster has created or revoked a key, a
//     node that cannot prove that it is up to date accepts no key, only requests that are signed with the cluster key.
//     Neither does a node that is still joining, because it doesn't know yet whether the cluster has.
//   - If a file cannot be read or parsed, the keys loaded before remain valid. An empty JWKS replaces them.
//   - A JWT brings no key of its own, and can use only an algorithm that the issuer's key set allows for its key.
//     The headers jwk, jku, x5u and x5c are ignored.
//   - A caller cannot choose which addresses this package connects to, nor how often: only the issuer's discovery
//     document and key set are fetched, and only every 10 seconds after a few times in quick succession.
//   - Users of different issuers, or of different tenants, never share a user id.
package auth
