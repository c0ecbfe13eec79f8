openapi: 3.1.0
info:
  title: Holdfast
  version: "1"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    A replicated session store. Every node answers for every session.

    **Paths.** The trailing slash of a path is optional. Paths are matched as they are sent: `//`, `..` and unnecessary
    escapes are answered with 404, except within an item's key. `HEAD` works wherever `GET` does.

    **Credentials.** A request acts with one credential. `Authorization` takes precedence. The token cookie is used if
    `Authorization` is missing or has another scheme. On a create with a login JWT, the cookie names the session that
    the new one replaces; on a step-up, the session to renew. Cookies sent with a service key are ignored. A login JWT
    on a call that needs a session token is answered with 403 `forbidden`.

    `Holdfast-Session` restricts a request with a service key to that session's user: the id of another user's session
    is answered with 404, and another `user_id` with 403. Without a service key, `Holdfast-Session`,
    `Holdfast-Client-IP` and `Holdfast-Client-User-Agent` are answered with 400. Only a step-up accepts `Holdfast-Session`
    with a login JWT.

    A service key may be limited to a tenant. It reaches only sessions of that tenant: a token of another tenant's
    session counts as invalid (401), its id as unknown (404), and another `tenant_id` is answered with 403. A create
    sets the key's tenant. Calls for all sessions of a user concern those of the tenant, lists without a parameter have
    all sessions of the tenant, and items are open in the key's namespaces only. Calls for all tenants
    (`/api/stats/`, `/cluster/…`) are answered with 403. The sessions that such a key creates are `confined`: their
    tokens reach only the user's sessions in that tenant.

    A node that hasn't joined its cluster yet, or that may have missed a revocation, rejects keys with 503 `stale_node`.
    A request that waits is checked again, and gets 401 if its key was revoked in the meantime.

    A support key lists, finds and ends sessions of all users, lists events, and creates links to the web console. In its
    answers `data` is an empty object, and `data_hidden` is true. Any other call that needs a credential is answered with
    403, and so is `Holdfast-Session` beside such a key.

    **Cookies.** A write with a cookie from another origin is answered with 403 `cross_origin`. If a cookie whose name
    begins with `__Host-` is sent twice, the answer is 400, even with `Authorization`, unless that is a service key.
    Cookies with other names, and all with `--cookie-partitioned`, may be sent more than once; the newest session is used.

    **Bodies**, except for the values of items, are JSON objects in UTF-8 of at most 512 KiB (1 MiB for a call that puts
    several items). The `Content-Type` is `application/json`, or `application/merge-patch+json` for merge patches;
    `charset=utf-8` is allowed. A body may begin with a byte-order mark. Duplicate names, unknown members, invalid UTF-8,
    unpaired surrogates and data after the object are answered with 400. An optional body may be omitted, together with
    its `Content-Type`. A `Content-Encoding` is answered with 415.

    **Query parameters.** Case, `-` and `_` in their names do not count: `dry-run` is `dry_run`. Lists continue after `cursor`
    or `after`. If several spellings of a name are sent, the documented one counts. Unknown parameters are ignored; if the call
    changes the cluster, the log names them. A `+` in a value means a space, so `ada+shop@example.com` finds nothing: send
    a plus sign as `%2B`. The header `Holdfast-Hint` of an answer names a parameter with a `+`.

    **Consistency.** Every answer has the headers `Holdfast-Index` and `Holdfast-Node`. A request can send
    `Holdfast-Index`: the answer then comes from a fresh node that has applied at least this index.
    `Holdfast-Consistency`, or `?consistency=`, selects the consistency level; if both are sent, they must be equal.
    Writes check these values but do not use them. Every successful write also sets its index as a cookie for 60
    seconds. If a request has an index in a header and in a cookie, the later one of the same cluster is used. An
    invalid index cookie is answered with 400 and deleted.

    **Errors** are problem documents (RFC 9457). All 401 answers with the code `session_invalid` have the same body. 401
    answers have no `request_id`. Malformed requests (two body lengths, a bare line feed, a folded header, a head of
    more than 32 KiB, a transfer coding in HTTP/1.0) are also answered with a problem document, and the connection is
    closed. A target in absolute form that names another host is answered with 421. A write that is answered with 401 may have
    taken effect before its session ended, if the leader changed meanwhile.

    **Idempotency-Key** (1 to 255 printable ASCII characters) is accepted on every write. Its scope consists of the
    credential (the service key, the user of the login JWT, or the session), the session that the request acts for, the
    method, the path and the query. On a create, the replaced session is not part of the scope.
servers:
  - url: /
security:
  - sessionToken: []
  - sessionCookie: []
  - sessionCookieInsecure: []
  - bearer: []
paths:
  /api/sessions/create/:
    post:
      operationId: createSession
      summary: Create a session.
      description: |
        Needs a login JWT or a service key. Without either the answer is 401 `login_invalid`, and with a session token
        alone 403.

        With a login JWT, `user_id` is its claim `sub`, preceded by the issuer's prefix if there are several issuers,
        and `tenant_id` comes from the tenant claim. The body may repeat both values but not change them (403). `auth`,
        `writable_keys`, and timeouts longer than the operator's defaults are also answered with 403. `data` and `carry` may
        name only fields that `--jwt-writable-keys` and `--protected-keys` let users write (403 `protected_key`).

        With a service key, all members may be set. Without `user_id` the session is anonymous.

        If a session token is sent too, in a cookie or in `Holdfast-Session`, the same command ends that session. A
        token whose session has already ended is ignored. If `Holdfast-Session` is the session of a user, `user_id` must
        be the same user (403).
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/Authority"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
        - {$ref: "#/components/parameters/Prefer"}
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Create"}
      responses:
        "201":
          description: The session and its token. The token is also set as a cookie, and cannot be read again.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
            Holdfast-Expires-In: {$ref: "#/components/headers/ExpiresIn"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [token, session]
                additionalProperties: false
                properties:
                  token: {type: string, pattern: "^hfs_[0-9a-f-]{36}\\.[A-Za-z0-9_-]{43}$"}
                  session: {$ref: "#/components/schemas/Session"}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/current/:
    get:
      operationId: getCurrentSession
      summary: Get the session of the request.
      description: |
        Never waits for a write. The read counts as activity unless `Holdfast-Touch` is `no`. A service key without
        `Holdfast-Session` is answered with 401 `session_invalid`, like any request without a session token.
      parameters:
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/Touch"}
        - {$ref: "#/components/parameters/IfNoneMatchCurrent"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "200": {$ref: "#/components/responses/Session"}
        "304": {$ref: "#/components/responses/NotModified"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      operationId: patchCurrentSession
      summary: Change the session's data with a merge patch (RFC 7396).
      description: |
        Without a service key, a patch can't set or remove a field that is in `--protected-keys`, or that the session's
        `writable_keys` doesn't list (403 `protected_key`). A backend that forwards a browser's patch sends
        `Holdfast-Authority: session`, so that the same limits apply.
      parameters:
        - {$ref: "#/components/parameters/IfMatch"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/Authority"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      requestBody: {$ref: "#/components/requestBodies/MergePatch"}
      responses:
        "200": {$ref: "#/components/responses/Session"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteCurrentSession
      summary: Log out.
      description: |
        A token that is malformed, or whose session has already ended, is also answered with 204. Without a token the
        answer is 401. Both cookies are deleted.
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "204": {$ref: "#/components/responses/Gone"}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/current/provider-tokens/:
    put:
      operationId: setProviderTokens
      summary: Store an identity provider's tokens with the session.
      description: |
        Needs a service key with `Holdfast-Session`, and feature level 6. The tokens replace those that the session had, are stored
        encrypted, and end with the session. Backups and events never contain them. A `refresh_token` needs the `issuer` and
        `client_id` that the nodes have in `--auth-oidc-issuer` and `--auth-oidc-client-id`. An impersonated session gets 403
        `impersonated`.
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/HoldfastSession"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [access_token]
              additionalProperties: false
              properties:
                access_token: {type: string, description: "Both tokens together may have 64 KiB."}
                refresh_token: {type: [string, "null"]}
                expires_in: {type: [integer, "null"], minimum: 0, description: "Seconds until the access token expires. Without it, the token is refreshed every 5 minutes."}
                issuer: {type: [string, "null"], description: The provider that issued the tokens.}
                client_id: {type: [string, "null"], description: The client for which it issued them.}
      responses:
        "204":
          description: The tokens are stored.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/current/access-token/:
    post:
      operationId: getAccessToken
      summary: Get a valid access token of the identity provider, which the node refreshes if necessary.
      description: |
        Needs a service key with `Holdfast-Session`. In the last minute of the token's life, one node refreshes it, and other requests
        get the old token or wait. If the provider responds with `invalid_grant`, the session ends, and this call gets 401. The session
        stays valid after 409 `no_provider_tokens` and 424 `provider_failed`. An impersonated session gets 403 `impersonated`.
      parameters:
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
      responses:
        "200":
          description: The access token.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [access_token, expires_at]
                additionalProperties: false
                properties:
                  access_token: {type: string}
                  expires_at: {type: [string, "null"], format: date-time, description: Null if the provider didn't say.}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/refresh/:
    post:
      operationId: refreshSession
      summary: Extend the idle expiry, but not beyond the absolute expiry, and optionally rotate the token.
      description: |
        With `{"rotate":true}` the session gets a new token, in the answer and in the cookie. The old token remains
        valid for 30 seconds, and all requests that rotate it during this time get the same new token. A token younger
        than 30 seconds is not rotated; the answer then has no `token`. After the 30 seconds, using the old token ends
        the session, because either the old or the new token must have been stolen.
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                rotate: {type: [boolean, "null"]}
      responses:
        "200":
          description: The session, and the new token if it was rotated. The token cannot be read again.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
            Holdfast-Expires-In: {$ref: "#/components/headers/ExpiresIn"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [session]
                additionalProperties: false
                properties:
                  token: {type: string, pattern: "^hfs_"}
                  session: {$ref: "#/components/schemas/Session"}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/step-up/:
    post:
      operationId: stepUpSession
      summary: Renew the login of a session after its user has authenticated again.
      description: |
        The session keeps its id, its data and its absolute expiry. It gets the new `auth` and a new token. There are two
        ways to prove the login:

        - `Authorization: Bearer <login JWT>`, with the session token in its cookie or in `Holdfast-Session`. The JWT must
          have the claim `auth_time`. The body is empty; `auth` is answered with 403.
        - A service key, `Holdfast-Session`, and `auth` in the body with at least `time`.

        The login must belong to the session's user and be newer than `auth.time` of the session, otherwise the answer is
        401 `login_invalid` with the reason. So is another subject of the session's issuer. A session in which staff acts
        for the user is answered with 403 `impersonated`.

        If `auth` omits `issuer`, `subject`, or `sid`, the session keeps its own, so that the provider's logouts still find
        it. It never keeps `acr` or `amr`.

        The old token remains valid for 30 seconds, but a request with it still reads the old `auth`. It cannot be
        exchanged for the new token, except by repeating the same step-up.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                auth: {$ref: "#/components/schemas/Create/properties/auth"}
      responses:
        "200":
          description: The session and its new token. The token is also set as a cookie, and cannot be read again.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
            Holdfast-Expires-In: {$ref: "#/components/headers/ExpiresIn"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [token, session]
                additionalProperties: false
                properties:
                  token: {type: string, pattern: "^hfs_"}
                  session: {$ref: "#/components/schemas/Session"}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/impersonate/:
    post:
      operationId: impersonateUser
      summary: Create a session in which a member of the staff acts for another user.
      description: |
        Needs a service key, and in `Holdfast-Session` the staff member's own session, which stays as it is. The backend
        decides whether this person may act for the user. The answer has the new token in the body only, and no cookie.

        The new session has `act`, and ends after `lifetime` at the latest, however it is used. It also ends with the staff
        member's session and with the user's "log out everywhere". It does not count for the limit of sessions for each
        user. Requests with its token cannot change fields that the user may not write, step up, impersonate or end other sessions (403
        `impersonated`), even with a service key.

        A user can have 16 such sessions, and a staff session can have begun 16 (409 `session_limit`).
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/Authority"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
        - {$ref: "#/components/parameters/Prefer"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [user_id, reason]
              additionalProperties: false
              properties:
                user_id: {type: string, maxLength: 256, description: "The user to act for, who must be another one than the staff member."}
                reason: {type: string, minLength: 1, maxLength: 256, description: "For example the number of a support case. It is stored in the session."}
                tenant_id: {type: [string, "null"], maxLength: 256}
                data: {type: [object, "null"], description: "At most 64 KiB as canonical JSON; {} by default."}
                writable_keys: {$ref: "#/components/schemas/Create/properties/writable_keys"}
                app: {$ref: "#/components/schemas/Create/properties/app"}
                email: {$ref: "#/components/schemas/Create/properties/email"}
                groups: {$ref: "#/components/schemas/Create/properties/groups"}
                lifetime: {type: [string, "null"], examples: ["15m"], description: "At most 1h, which is the default."}
      responses:
        "201":
          description: The session and its token. The token cannot be read again.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
            Holdfast-Expires-In: {$ref: "#/components/headers/ExpiresIn"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [token, session]
                additionalProperties: false
                properties:
                  token: {type: string, pattern: "^hfs_"}
                  session: {$ref: "#/components/schemas/Session"}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/events/:
    get:
      operationId: listOwnEvents
      summary: List the events of all sessions of the caller's user, oldest first.
      description: |
        An anonymous session gets only its own events. Events are deleted after some time, or when their number exceeds
        a limit.
      parameters:
        - {$ref: "#/components/parameters/After"}
        - {$ref: "#/components/parameters/EventLimit"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/Touch"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "200": {$ref: "#/components/responses/Events"}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/current/events/:
    get:
      operationId: followCurrentSession
      summary: Follow the events of the caller's session as Server-Sent Events.
      description: |
        The events are `updated`, `refreshed` (also after a rotation), `revoked` (also if the session was evicted by the
        limit of sessions for each user) and `expired`. The stream ends after `revoked` and `expired`. The data of an
        event is the event object. To resume an interrupted stream on any node, without missing or repeated events, send
        the last event's id in `Last-Event-ID`. A stream also ends when its node is draining or no longer fresh, when
        the client reads too slowly, and when its key or token stops working. A comment is sent every 15 seconds.
      parameters:
        - {$ref: "#/components/parameters/LastEventID"}
        - {$ref: "#/components/parameters/After"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/Touch"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "200":
          description: The stream.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            text/event-stream:
              schema: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /api/events/:
    get:
      operationId: listEvents
      summary: List the events of all users, oldest first, or follow new ones.
      description: |
        Needs a service or support key without `Holdfast-Session`. With `Accept: text/event-stream` the answer is a
        stream of new events as Server-Sent Events, named by their types. `Last-Event-ID` resumes a stream on any node.
      security: [{bearer: []}]
      parameters:
        - {name: user_id, in: query, schema: {type: string, maxLength: 256}}
        - {name: session_id, in: query, schema: {type: string}, description: "In the same form as the id of `/api/sessions/by-id/{id}/`."}
        - {name: key, in: query, schema: {type: string, minLength: 1}, description: The name of the API key that caused the event.}
        - {name: type, in: query, schema: {type: string, enum: [created, updated, refreshed, rotated, revoked, expired, evicted, suspicious, refused]}}
        - {$ref: "#/components/parameters/LastEventID"}
        - {$ref: "#/components/parameters/After"}
        - {$ref: "#/components/parameters/EventLimit"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200": {$ref: "#/components/responses/Events"}
        default: {$ref: "#/components/responses/Problem"}
  /api/history/:
    get:
      operationId: getHistory
      summary: List the logins of a user, their ends and refused logins, newest first.
      description: |
        Needs a service or support key and `user_id`. With a session token, or a service key and `Holdfast-Session`, it is the
        history of the session's user. It also has what has endangered a session. Events are kept for 30 days, whatever happens
        to `/api/events/`, unless there are more than 5,000,000 older ones than that list has.
      parameters:
        - {name: user_id, in: query, schema: {type: string, maxLength: 256}}
        - {name: session_id, in: query, schema: {type: string}, description: "In the same form as the id of `/api/sessions/by-id/{id}/`."}
        - {name: cursor, in: query, schema: {type: string}, description: "The member `next` of the previous page."}
        - {$ref: "#/components/parameters/EventLimit"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/Touch"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "200":
          description: A page of events. The last one has no `next`.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [events, complete_since]
                additionalProperties: false
                properties:
                  events: {type: array, items: {$ref: "#/components/schemas/Event"}}
                  next: {type: string}
                  complete_since: {type: string, format: date-time, description: No event from this time or later is missing.}
        default: {$ref: "#/components/responses/Problem"}
  /api/introspect/:
    post:
      operationId: introspect
      summary: Check up to 100 session tokens.
      description: |
        Needs a service key without `Holdfast-Session`. The answer has a result for each token, in the same order:
        whether the session is live, and the session. With `touch`, the call counts as activity of each live session.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [tokens]
              additionalProperties: false
              properties:
                tokens: {type: array, maxItems: 100, items: {type: string}}
                touch: {type: [boolean, "null"]}
      responses:
        "200":
          description: One result for each token.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [results]
                additionalProperties: false
                properties:
                  results:
                    type: array
                    items:
                      type: object
                      required: [active]
                      additionalProperties: false
                      properties:
                        active: {type: boolean}
                        session: {$ref: "#/components/schemas/Session"}
        default: {$ref: "#/components/responses/Problem"}
  /api/backchannel-logout/:
    post:
      operationId: backchannelLogout
      summary: OpenID Connect Back-Channel Logout 1.0.
      description: |
        The identity provider's logout token is the only credential. With `sid`, it ends the sessions of one login; with
        `--jwt-logout-without-sid`, also those sessions of `sub` that have no `sid`. With `sub` alone, it ends all
        sessions of the subject and invalidates the subject's older login JWTs. Repeating a token changes nothing and is
        answered with 200. Every invalid request is answered with 400, as section 2.8 of the specification requires.
        A node that can't reach a majority responds with 503 `outcome_unknown`, so that the sender retries. It also saves the
        logout, rejects the sessions immediately, and ends them as soon as it reaches a majority.
      security: []
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              required: [logout_token]
              properties:
                logout_token: {type: string}
      responses:
        "200":
          description: How many sessions were ended, and the index of the write.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [revoked, index]
                additionalProperties: false
                properties:
                  revoked: {type: integer, minimum: 0}
                  index: {type: integer, minimum: 0}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/:
    get:
      operationId: listSessions
      summary: List the live sessions of a user, of a tenant or of all users, newest first.
      description: |
        A session token or a login JWT lists the sessions of its own user; another `user_id`, or any `tenant_id`, is
        answered with 403. An anonymous session lists only itself. A service key without `Holdfast-Session` needs
        `user_id` or `tenant_id`. A support or operator key without them lists the sessions of all users. `is_current` is
        true for the session of the request's token. A page can have fewer than `limit` sessions, because the `data` of
        a page is limited to 4 MiB. There are more sessions as long as the answer has `next`.

        With such a key, `address`, `device` and `label` select sessions. For one page, the node reads at most 20,000
        sessions, fewer if their `data` is large. It then answers with those that it has found, possibly none;
        `searched_to` says how far back it has come, and `next` continues. A node slows down constant searching, so that
        other requests are hardly slower.
      parameters:
        - {name: user_id, in: query, schema: {type: string, maxLength: 256}}
        - {name: tenant_id, in: query, schema: {type: string, maxLength: 256}}
        - {name: address, in: query, schema: {type: string}, description: "An IP address, a network such as `192.0.2.0/24`, or the beginning of an address: of the session's last client, or of its first."}
        - {name: device, in: query, schema: {type: string}, description: "A part of `device.name` or `device.user_agent`, in any case."}
        - {name: label, in: query, schema: {type: string}, description: "A part of `device.label`, in any case."}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 200, default: 50}}
        - {name: cursor, in: query, schema: {type: string}}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/Touch"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "200":
          description: A page of sessions; `next` is the cursor of the next one, absent on the last.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [sessions]
                additionalProperties: false
                properties:
                  sessions: {type: array, items: {$ref: "#/components/schemas/Session"}}
                  next: {type: string}
                  total:
                    type: integer
                    minimum: 1
                    description: |
                      The number of sessions on all pages, if the node knows it: without `tenant_id`, `address`, `device`
                      and `label`. It may include sessions that have just expired.
                  searched_to:
                    type: string
                    format: date-time
                    description: The login time of the oldest session that was read to find those with this `address`, `device` or `label`.
        default: {$ref: "#/components/responses/Problem"}
    patch:
      operationId: patchUserSessions
      summary: Apply one merge patch to all live sessions of a user.
      description: |
        Needs a service key. Either all sessions are patched or none, and no reader sees a partial change. `If-Match` is
        answered with 400, because each session has its own version.

        If the caller is limited to a tenant or to the user's rights, the sessions change one after the other. After 503
        `outcome_unknown`, send the request again.
      security: [{bearer: []}]
      parameters:
        - {name: user_id, in: query, required: true, schema: {type: string, minLength: 1, maxLength: 256}}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/Authority"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      requestBody: {$ref: "#/components/requestBodies/MergePatch"}
      responses:
        "200":
          description: How many sessions were changed, and the index of the write.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [updated, index]
                additionalProperties: false
                properties:
                  updated: {type: integer, minimum: 0}
                  index: {type: integer, minimum: 0}
        default: {$ref: "#/components/responses/Problem"}
  /api/users/:
    get:
      operationId: listUsers
      summary: Find users with live sessions by the beginning of their ids.
      description: |
        Needs a service or support key without `Holdfast-Session`. Case, accents, blanks and invisible characters do not
        matter. All other calls compare ids exactly: if they find nothing, this one with `whole` finds the id that was
        meant. The users are in the order of their ids, except that the one whose id is exactly `prefix` comes first. A
        page can have fewer than `limit` users, or none. There are more as long as the answer has `next`.
      security: [{bearer: []}]
      parameters:
        - {name: prefix, in: query, schema: {type: string, maxLength: 256}}
        - {name: whole, in: query, schema: {type: boolean, default: false}, description: "Leave out ids that are longer than `prefix`. Without `tenant_id` or a tenant's key, this also finds users who have only a history. Earlier releases ignore it."}
        - {name: tenant_id, in: query, schema: {type: string, maxLength: 256}, description: "Only users with sessions in this tenant. Only these are counted, among the newest 256 sessions of each user."}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 200, default: 50}}
        - {name: cursor, in: query, schema: {type: string}}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: A page of users; `next` is the cursor of the next one, absent on the last.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [users]
                additionalProperties: false
                properties:
                  users:
                    type: array
                    items:
                      type: object
                      required: [user_id, sessions]
                      additionalProperties: false
                      properties:
                        user_id: {type: string}
                        sessions: {type: integer, minimum: 0, description: Live sessions. They may include some that have just expired. 0 only with `whole`.}
                        last_login: {type: string, format: date-time, description: When the newest session began. Absent without live sessions.}
                  next: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /api/tenants/:
    get:
      operationId: listTenants
      summary: Find tenants whose ids look like another one.
      description: |
        Needs a service or support key without `Holdfast-Session` and without a tenant. Ids of tenants are compared
        exactly. If a call finds nothing for one, this call names up to 50 tenants with live sessions whose ids differ
        only in case, accents, blanks or invisible characters. The tenant with the given id is among them.
      security: [{bearer: []}]
      parameters:
        - {name: like, in: query, required: true, schema: {type: string, maxLength: 256}}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: The tenants. Those with shorter ids come first.
          headers:
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [tenants]
                additionalProperties: false
                properties:
                  tenants: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/invalidate-all/:
    post:
      operationId: invalidateAllSessions
      summary: "Log out everywhere: end all sessions of a user."
      description: |
        The user's earlier logins are refused for 400 days. A login JWT is as old as its `iat` or `auth_time`, whichever is
        earlier, so a refresh token does not help. Times are compared in whole seconds.
        `keep_current` needs a session token (400 without one). `user_id` is required for a service key without
        `Holdfast-Session`. With any other credential it may only repeat the caller's own user (403). If the caller's
        own session ends, its token cookie is deleted.

        The answer is sent when every node refuses the sessions: usually after about 20 ms, after up to `max_staleness`
        if a node has just crashed or lost its connection, and after 14 seconds at the latest. `?wait=all` adds the members that
        have applied the write, and the missing ones.

        Each node refuses all of the sessions at the same moment, however many there are. If there are more than 256,
        their events follow over several seconds.

        With a key that is limited to a tenant, or a `confined` session, the user's sessions of that tenant end one after
        the other. Login JWTs stay valid, and a request that is repeated with its `Idempotency-Key` is executed again. If the answer is 503
        `outcome_unknown`, some sessions may be left: send the request again.

        `keep_id` is `keep_current` for callers with a key and without `Holdfast-Session`. If it isn't a live session of
        the user, the response is 404, and no session ends.
      parameters:
        - {name: wait, in: query, schema: {type: string, enum: [all]}}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                keep_current: {type: [boolean, "null"]}
                keep_id: {type: [string, "null"], description: The id of the session that does not end.}
                user_id: {type: [string, "null"], maxLength: 256}
      responses:
        "200":
          description: How many sessions were ended, and the index of the write.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [revoked, index]
                additionalProperties: false
                properties:
                  revoked: {type: integer, minimum: 0}
                  index: {type: integer, minimum: 0}
                  applied_on: {type: array, items: {type: string}, description: "With ?wait=all: ids of the members that have applied the write."}
                  missing: {type: array, items: {type: string}, description: "With ?wait=all: members that are down or refuse reads. Without it, this is only present if the call took 14 seconds: these nodes may still accept the sessions, for at most `max_staleness`."}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/by-id/{id}/:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}, description: "The session's id. For ids pasted by people, surrounding white space, upper case and a complete session token are accepted. Programs must not send the token, because proxies log paths."}
    get:
      operationId: getSessionByID
      summary: Get a session by its public id.
      description: |
        A session token, or `Holdfast-Session`, can read the sessions of its own user. A service key without
        `Holdfast-Session`, or a support key, can read any session. Other users' sessions, unknown ids and invalid ids are
        all answered with 404.
      parameters:
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/Touch"}
        - {$ref: "#/components/parameters/IfNoneMatch"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "200": {$ref: "#/components/responses/Session"}
        "304": {$ref: "#/components/responses/NotModified"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      operationId: patchSessionByID
      summary: Change the label of an own session, or the data of any session.
      description: |
        With a session token, or `Holdfast-Session`, the body is `{"label":"…"}`; null removes the label. With a service
        key without `Holdfast-Session` it is a merge patch for `data`. `If-Match` refers to the version of `data` in
        both cases.
      parameters:
        - {$ref: "#/components/parameters/IfMatch"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/Authority"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      requestBody: {$ref: "#/components/requestBodies/MergePatch"}
      responses:
        "200": {$ref: "#/components/responses/Session"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteSessionByID
      summary: End a session.
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "204": {$ref: "#/components/responses/Gone"}
        default: {$ref: "#/components/responses/Problem"}
  /api/tokens/:
    post:
      operationId: createToken
      summary: Get a short-lived JWT, with which other services recognize the session's user.
      description: |
        Needs a session token, or a service key with `Holdfast-Session`. The node signs the JWT; nothing is stored. The
        read counts as activity unless `Holdfast-Touch` is `no`.

        The JWT is signed with ES256. Its header has `typ` `holdfast+jwt` and a `kid` of `/.well-known/jwks.json`. Its
        claims are `iss` (`--token-issuer`), `sub` (the user id; absent for an anonymous session), `aud`, `iat`, `exp`,
        `jti`, `sid` (the session id), `tenant_id`, `acr`, `amr`, `auth_time`, `act` (`{"sub"}`: the staff member who
        acts for the user) and `data`. Those without a value are absent. The JWT lives on until `exp` after its session
        was revoked. Holdfast itself accepts no such JWT. The audience can't be an application in `--auth-apps`, and only
        `/auth/check` issues the claims `app`, `email`, and `groups`.
      parameters:
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/Touch"}
        - {$ref: "#/components/parameters/HoldfastSession"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [audience]
              additionalProperties: false
              properties:
                audience: {type: string, minLength: 1, maxLength: 256, description: "The service that the JWT is for: its claim `aud`."}
                lifetime: {type: [string, "null"], default: 5m, description: "`10s` to `10m`. The JWT never outlives the session."}
                claims:
                  type: [array, "null"]
                  items: {type: string}
                  description: "Keys of the session's data that the claim `data` should have. Only those in `--protected-keys` are allowed. The JWT may have 4 KiB."
      responses:
        "200":
          description: The JWT.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [token, expires_at, expires_in]
                additionalProperties: false
                properties:
                  token: {type: string, maxLength: 4096}
                  expires_at: {type: string, format: date-time}
                  expires_in: {type: integer, minimum: 0, description: "Seconds until `expires_at`. Use it instead of a clock that may be wrong."}
        default: {$ref: "#/components/responses/Problem"}
  /api/items/{namespace}/:
    get:
      operationId: listItems
      summary: List the keys of the live items in a namespace, or of one owner there, in byte order.
      description: Needs a service key without `Holdfast-Session`, like all calls for items.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {name: owner, in: query, schema: {type: string, maxLength: 256}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 200, default: 50}}
        - {name: cursor, in: query, schema: {type: string}}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: A page of keys; `next` is the cursor of the next one, absent on the last.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [keys]
                additionalProperties: false
                properties:
                  keys: {type: array, items: {type: string}}
                  next: {type: string}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: putItems
      summary: Put up to 512 items in one call, for imports.
      description: |
        Each item is a separate write, like a `PUT`, but costs only a third of a separate call. Readers may see some of
        the items before the others. If an item is invalid, none is written. `If-None-Match: *` only creates items and
        `If-Match: *` only replaces them; an item for which this fails has the result 412. Any other error applies to
        the whole call: send it again.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {name: If-Match, in: header, schema: {const: "*"}}
        - {$ref: "#/components/parameters/IfAbsent"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      requestBody:
        description: At most 1 MiB.
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [items]
              additionalProperties: false
              properties:
                items:
                  type: array
                  minItems: 1
                  maxItems: 512
                  items:
                    type: object
                    required: [key, ttl]
                    additionalProperties: false
                    properties:
                      key: {type: string, minLength: 1, maxLength: 512, description: Not percent-encoded; unique within the call.}
                      value: {type: string, contentEncoding: base64}
                      ttl: {type: integer, minimum: 1, maximum: 34560000, description: Seconds.}
                      owner: {type: string, maxLength: 256}
                      content_type: {type: string, maxLength: 256}
      responses:
        "200":
          description: A result for each item, in the same order, and the index of the last write.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [results]
                additionalProperties: false
                properties:
                  results:
                    type: array
                    items:
                      type: object
                      required: [status]
                      additionalProperties: false
                      properties:
                        status: {enum: [200, 201, 412]}
                        etag: {type: string, description: "The same as the header ETag of a `PUT`; missing with 412."}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteItemsOfOwner
      summary: Delete all items of an owner in a namespace.
      description: All items disappear at the same moment, however many there are.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {name: owner, in: query, required: true, schema: {type: string, minLength: 1, maxLength: 256}}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: How many items were deleted, and the index of the write.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [deleted, index]
                additionalProperties: false
                properties:
                  deleted: {type: integer, minimum: 0}
                  index: {type: integer, minimum: 0}
        default: {$ref: "#/components/responses/Problem"}
  /api/items/{namespace}/{key}/:
    get:
      operationId: getItem
      summary: Get the value of an item.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/IfNoneMatch"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: The value, with the content type with which it was stored (by default `application/octet-stream`).
          headers:
            ETag: {$ref: "#/components/headers/ItemETag"}
            Holdfast-TTL: {$ref: "#/components/headers/TTL"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content: {"*/*": {}}
        "304":
          description: The item has a version listed in If-None-Match.
          headers:
            ETag: {$ref: "#/components/headers/ItemETag"}
            Holdfast-TTL: {$ref: "#/components/headers/TTL"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: putItem
      summary: Create or replace an item.
      description: |
        The value is any sequence of up to 64 KiB. `If-None-Match: *` only creates the item and `If-Match` only replaces
        it; otherwise the answer is 412 `version_conflict`. Writes are answered with 503 `upgrade_pending` until all
        members support items.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/TTL"}
        - {$ref: "#/components/parameters/Owner"}
        - {$ref: "#/components/parameters/OwnerQuery"}
        - {$ref: "#/components/parameters/IfItemMatch"}
        - {$ref: "#/components/parameters/IfAbsent"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      requestBody:
        content: {"*/*": {}}
      responses:
        "200": {$ref: "#/components/responses/ItemWritten"}
        "201": {$ref: "#/components/responses/ItemWritten"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteItem
      summary: Delete an item.
      description: The answer is 204 even if the item does not exist. With `If-Match` it is 412 in that case.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/IfItemMatch"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "204":
          description: The item does not exist any more.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        default: {$ref: "#/components/responses/Problem"}
  /api/items/{namespace}/{key}/touch/:
    post:
      operationId: touchItem
      summary: Set a new time to live without sending the value. The ETag does not change.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/TTL"}
        - {$ref: "#/components/parameters/IfItemMatch"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "204": {$ref: "#/components/responses/ItemWritten"}
        default: {$ref: "#/components/responses/Problem"}
  /api/items/{namespace}/{key}/take/:
    post:
      operationId: takeItem
      summary: Read an item and delete it. Only one of several concurrent callers gets it.
      description: |
        A repetition with the same `Idempotency-Key` gets the same value for ten minutes, or until items of 64 MiB have
        been taken since. After that it is answered with 409 `idempotency_conflict`.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/IfItemMatch"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: The value, with the content type with which it was stored.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content: {"*/*": {}}
        default: {$ref: "#/components/responses/Problem"}
  /api/items/{namespace}/{key}/increment/:
    post:
      operationId: incrementItem
      summary: Add to an integer, exactly once.
      description: |
        If the item does not exist, it is created with the value `by` and with the TTL and the owner of this call. Later
        calls do not extend its lifetime. The value must stay between -(2^53 - 1) and 2^53 - 1. If the item's value is
        not an integer, the answer is 400.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/TTL"}
        - {$ref: "#/components/parameters/Owner"}
        - {$ref: "#/components/parameters/OwnerQuery"}
        - {$ref: "#/components/parameters/IfItemMatch"}
        - {$ref: "#/components/parameters/IfAbsent"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                by: {type: [integer, "null"], default: 1}
      responses:
        "200":
          description: The sum.
          headers:
            ETag: {$ref: "#/components/headers/ItemETag"}
            Holdfast-TTL: {$ref: "#/components/headers/TTL"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [value]
                additionalProperties: false
                properties:
                  value: {type: integer}
        default: {$ref: "#/components/responses/Problem"}
  /api/stats/:
    get:
      operationId: getStats
      summary: Get counts over all users.
      description: |
        Needs a service key without `Holdfast-Session`. `created`, `revoked` and `expired` count sessions since the
        cluster was formed. Sessions that have expired, or that an identity provider has ended, are counted as live
        until they are removed. This usually takes about a second, and about 20 seconds after 100,000 sessions have
        ended at once.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: The counts.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [sessions, items, users, created, revoked, expired, events, database_bytes]
                additionalProperties: false
                properties:
                  sessions: {type: integer, minimum: 0, description: Live sessions.}
                  items: {type: integer, minimum: 0, description: Live items.}
                  users: {type: integer, minimum: 0, description: Users with a live session.}
                  created: {type: integer, minimum: 0}
                  revoked: {type: integer, minimum: 0}
                  expired: {type: integer, minimum: 0}
                  events: {type: integer, minimum: 0}
                  database_bytes: {type: integer, minimum: 0, description: Size of this node's database file.}
        default: {$ref: "#/components/responses/Problem"}
  /api/audit/:
    get:
      operationId: listAudit
      summary: List administrative changes and who made them, oldest first.
      description: |
        Needs an operator key. An entry is written before each change. If the change is refused or fails, another entry with the same `request_id` has the reason in `failure`. Entries are kept for 400 days, and at most 100,000.
      security: [{bearer: []}]
      parameters:
        - {name: action, in: query, schema: {type: string}, description: "An action, such as `node.remove`, or a group of actions, such as `node.`."}
        - {name: key, in: query, schema: {type: string}, description: The name of a key.}
        - {name: user_id, in: query, schema: {type: string}, description: "The person who has used the console, or whose session was sent with the key."}
        - {name: target, in: query, schema: {type: string}}
        - {name: after, in: query, schema: {type: string}, description: "Only entries after the one with this id. Ids are microseconds since 1970, so a time works too."}
        - {$ref: "#/components/parameters/EventLimit"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: A page of entries. If there are more, `next` is the value of `after` for the next page.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [entries]
                additionalProperties: false
                properties:
                  entries: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
                  next: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /auth/check/:
    get:
      operationId: checkRequest
      summary: Tell a reverse proxy whether a visitor is logged in to an application, and who it is.
      description: |
        Needs `--auth-apps`, and must come from an address in `--trusted-proxies`. The proxy forwards the visitor's headers, of which only
        the cookie identifies the user. The read counts as activity. A list is satisfied by any one of its entries, and an unknown parameter
        is an error. Without a fitting session, a page navigation gets 302, and any other request 401. A missing group or tenant, a write
        from another site, and a forged `X-Auth-Request-` header get 403.
      security: [{sessionCookie: []}, {sessionCookieInsecure: []}]
      parameters:
        - {name: app, in: query, required: true, description: "The application's name in `--auth-apps`.", schema: {type: string}}
        - {name: groups, in: query, description: Comma-separated groups., schema: {type: string}}
        - {name: tenant, in: query, description: "Comma-separated tenant IDs, or `*` for any. A `confined` session passes only with this parameter.", schema: {type: string}}
        - {name: acr, in: query, description: Comma-separated levels of the login., schema: {type: string}}
        - {name: max_age, in: query, description: "How long ago the user may have authenticated, such as `15m`; at least `10s`.", schema: {type: string}}
        - {name: redirect, in: query, description: "`false` turns 302 into 401 with the same `Location`, for nginx.", schema: {type: boolean}}
        - {name: X-Forwarded-Method, in: header, required: true, description: The method of the visitor's request., schema: {type: string}}
        - {name: X-Forwarded-Uri, in: header, required: true, description: Its path and query., schema: {type: string}}
        - {name: X-Forwarded-Host, in: header, description: "Its host, if that differs from `Host`.", schema: {type: string}}
        - {name: Holdfast-Key, in: header, description: "A service key, if the application needs the provider's access token.", schema: {type: string}}
      responses:
        "200":
          description: The visitor may pass. Every header is present even if it's empty.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            X-Auth-Request-User: {description: The user ID., schema: {type: string}}
            X-Auth-Request-Email: {description: The session's email address., schema: {type: string}}
            X-Auth-Request-Groups: {description: "Comma-separated groups. A comma within a name is written `%2C`.", schema: {type: string}}
            X-Auth-Request-Tenant: {description: The tenant ID., schema: {type: string}}
            X-Auth-Request-Access-Token: {description: "The provider's access token, with `Holdfast-Key`.", schema: {type: string}}
            Authorization: {description: "`Bearer` and a short-lived JWT with the claims `app`, `email`, and `groups`.", schema: {type: string}}
            Cookie: {description: The visitor's cookies without those of Holdfast., schema: {type: string}}
        "302": {$ref: "#/components/responses/Redirect"}
        default: {$ref: "#/components/responses/PageOrProblem"}
  /auth/login/:
    get:
      operationId: beginLogin
      summary: Send the browser to the identity provider, to log in to the application at the request's host.
      security: []
      parameters:
        - {name: rd, in: query, description: "Where to go afterward: a path, or a URL in `--auth-apps`, of at most 2 KiB. Anything else leads to `/`.", schema: {type: string}}
        - {name: acr, in: query, description: Space-separated levels to ask for., schema: {type: string}}
        - {name: max_age, in: query, description: How long ago the user may have authenticated., schema: {type: string}}
        - {name: choose, in: query, description: Let the user choose another account., schema: {type: string}}
      responses:
        "303": {$ref: "#/components/responses/Redirect"}
        default: {$ref: "#/components/responses/PageOrProblem"}
  /auth/callback/:
    get:
      operationId: finishLogin
      summary: Create the session and set its cookie. The identity provider sends the browser here.
      security: []
      parameters:
        - {name: code, in: query, description: From the provider., schema: {type: string}}
        - {name: state, in: query, description: From the provider., schema: {type: string}}
      responses:
        "303": {$ref: "#/components/responses/Redirect"}
        default: {$ref: "#/components/responses/PageOrProblem"}
  /auth/logout/:
    get:
      operationId: showLogout
      summary: Log out if the user has followed a link on the application's own pages, and otherwise show a button.
      security: [{sessionCookie: []}, {sessionCookieInsecure: []}, {}]
      responses:
        "200": {$ref: "#/components/responses/Page"}
        default: {$ref: "#/components/responses/PageOrProblem"}
    post:
      operationId: logOut
      summary: End the session in the cookie. With `--auth-oidc-logout`, also send the browser to the provider's logout.
      security: [{sessionCookie: []}, {sessionCookieInsecure: []}, {}]
      responses:
        "200": {$ref: "#/components/responses/Page"}
        "303": {$ref: "#/components/responses/Redirect"}
        default: {$ref: "#/components/responses/PageOrProblem"}
  /cluster/status/:
    get:
      operationId: getClusterStatus
      summary: Get the status of the cluster and of each member.
      description: Needs an operator key.
      security: [{bearer: []}]
      responses:
        "200":
          description: The members. A member that did not answer has only the values that other nodes know.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ClusterStatus"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/findings/:
    get:
      operationId: getClusterFindings
      summary: Check the cluster, and say what to do.
      description: |
        Needs an operator key. The findings are those of `holdfast doctor` that a node can make by itself: about the
        members, webhooks and archives. They are given as this node sees the cluster, also without a leader or a
        majority. Without a leader there are none about webhooks.
      security: [{bearer: []}]
      responses:
        "200":
          description: A summary, and the findings, the worst first.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [level, summary, findings]
                additionalProperties: false
                properties:
                  level: {type: string, enum: [ok, warn, fail], description: The worst level of the findings.}
                  summary: {type: string, description: "One or two short sentences, such as `Healthy. May lose one more node.`"}
                  findings:
                    type: array
                    items:
                      type: object
                      required: [level, subject, text]
                      additionalProperties: false
                      properties:
                        level: {type: string, enum: [ok, warn, fail]}
                        subject: {type: string, description: "What was checked, such as `disk`. It does not depend on the result."}
                        text: {type: string}
                        remedy: {type: string, description: What to do; missing if nothing is wrong.}
                        steps: {type: array, items: {type: string}, description: "The remedy as several lines, some of them commands. They can be shown instead of `remedy`."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/timeline/:
    get:
      operationId: getTimeline
      summary: List what has happened to the cluster, newest first.
      description: |
        Needs an operator key. The timeline has changes of the leader and how long writes paused, nodes that failed, came
        back, joined or left, full and lost disks, archives, restores and key rotations. The leader records them every two
        seconds. Events are kept for 7 days, and at most about 600. The answer comes from the node's own copy, so it
        needs no leader.
      security: [{bearer: []}]
      parameters:
        - {name: since, in: query, schema: {type: string, format: date-time}, description: Only events since this time. The default is a day ago.}
        - {$ref: "#/components/parameters/EventLimit"}
      responses:
        "200":
          description: The events.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [events, complete_since, elections, longest_pause_ms]
                additionalProperties: false
                properties:
                  events: {type: array, items: {$ref: "#/components/schemas/TimelineEvent"}}
                  complete_since: {type: string, format: date-time, description: "No event since then is missing. It is the present time while the cluster records no timeline, because a member runs an earlier release."}
                  elections: {type: integer, minimum: 0, description: "Changes of the leader since `since`, also beyond `limit`."}
                  longest_pause_ms: {type: integer, minimum: 0, description: The longest pause of writes at one of them.}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/figures/:
    get:
      operationId: getFigures
      summary: Get the figures of the last 15 minutes for live charts.
      description: |
        Needs an operator key. Nodes without `--console-addr` answer 404. Each node takes a point every two seconds, at
        the same times, so a client may continue with the points of another node. A node that has just started gets the
        earlier points from the others.
      security: [{bearer: []}]
      parameters:
        - {name: since, in: query, schema: {type: integer, minimum: 0}, description: "Only points after this time, in milliseconds since 1970."}
      responses:
        "200":
          description: The points, oldest first.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [step_ms, now, points]
                additionalProperties: false
                properties:
                  step_ms: {type: integer, description: Time between two points.}
                  now: {type: integer, description: "The node's clock, in milliseconds since 1970."}
                  points: {type: array, items: {$ref: "#/components/schemas/Figures"}}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/nodes/{id}/promote/:
    post:
      operationId: promoteNode
      summary: Make a member a voter.
      description: |
        Needs an operator key. A reader, a node that lags behind and a node that does not answer are refused, even with
        `force`.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: The node's id.}
        - {$ref: "#/components/parameters/Force"}
        - {$ref: "#/components/parameters/DryRun"}
      responses:
        "200":
          description: The effect on the failure tolerance, or the expected effect with `dry_run`.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MembershipEffect"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/nodes/{id}/demote/:
    post:
      operationId: demoteNode
      summary: Remove a member's vote.
      description: |
        Needs an operator key. The member still serves reads and is not promoted automatically. If it is the leader, it
        transfers the leadership first.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: The node's id.}
        - {$ref: "#/components/parameters/Force"}
        - {$ref: "#/components/parameters/DryRun"}
      responses:
        "200":
          description: The effect on the failure tolerance, or the expected effect with `dry_run`.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MembershipEffect"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/nodes/{id}/drain/:
    post:
      operationId: drainNode
      summary: Drain a member and stop its process.
      description: |
        Needs an operator key. This has the same effect as SIGTERM: the node reports that it is not ready, waits for the
        load balancer, transfers the leadership and finishes its requests. It remains a member. The answer is sent when
        draining has begun.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: The node's id.}
        - {$ref: "#/components/parameters/Force"}
        - {$ref: "#/components/parameters/DryRun"}
      responses:
        "200":
          description: The effect on the failure tolerance, or the expected effect with `dry_run`.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MembershipEffect"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/nodes/{id}/:
    delete:
      operationId: removeNode
      summary: Remove a member from the cluster.
      description: |
        Needs an operator key. The removed node logs this and stops. If it is the leader, it transfers the leadership
        first. The last voter cannot be removed.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: The node's id.}
        - {$ref: "#/components/parameters/Force"}
        - {$ref: "#/components/parameters/DryRun"}
      responses:
        "200":
          description: The effect on the failure tolerance, or the expected effect with `dry_run`.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MembershipEffect"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/transfer-leadership/:
    post:
      operationId: transferLeadership
      summary: Transfer the leadership to another voter.
      description: |
        Needs an operator key. Without `to`, the healthy voter with the most recent log becomes the leader.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Force"}
        - {$ref: "#/components/parameters/DryRun"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                to: {type: string, description: The id of a healthy voter.}
      responses:
        "200":
          description: The effect on the failure tolerance, or the expected effect with `dry_run`.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MembershipEffect"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/key/{step}/:
    post:
      operationId: rotateClusterKey
      summary: Perform a step of a cluster key rotation on every member.
      description: |
        Needs an operator key. The steps are, in this order: `install` makes every member accept a second key, `use`
        makes it sign with the new key, and `remove` deletes the old key. Each member writes its own key file first.
        Repeating a completed step succeeds. To continue an interrupted rotation, begin again with `install`, which does
        not generate another key then.

        `use` is refused (409 `change_refused`) unless every member has the new key, and `remove` unless every member
        signs with it. A member that is down counts as missing. Answers and logs contain the names of keys, never the
        keys.
      security: [{bearer: []}]
      parameters:
        - {name: step, in: path, required: true, schema: {type: string, enum: [install, use, remove]}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                key: {type: string, pattern: "^[0-9a-fA-F]{64}$", description: "For `install` only: the new key. Without it the cluster generates one."}
      responses:
        "200":
          description: The members that have completed the step, and those that have not.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [step, key, done, missing]
                additionalProperties: false
                properties:
                  step: {type: string, enum: [install, use, remove]}
                  key: {type: string, pattern: "^[0-9a-f]{16}$", description: The name of the new key.}
                  done: {type: array, items: {type: string}, description: Ids of the members that have completed the step.}
                  missing:
                    type: array
                    description: The members that have not.
                    items:
                      type: object
                      required: [id, reason]
                      additionalProperties: false
                      properties:
                        id: {type: string}
                        reason: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /login/links/:
    post:
      operationId: createConsoleLink
      summary: Create a link that opens the web console once.
      description: |
        Needs an operator key or a support key. The first browser that opens the link is logged in to the web console with
        the rights of the key. The link works for 15 minutes. The console's own address serves the same call. The answer is
        503 `no_leader` without a majority of the nodes, and 404 if the node has no console.
      security: [{bearer: []}]
      responses:
        "201":
          description: The link.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [url, expires_at]
                additionalProperties: false
                properties:
                  url: {type: string, format: uri}
                  expires_at: {type: string, format: date-time}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/sessions/revoke-all/:
    post:
      operationId: revokeAllSessions
      summary: Log everyone out.
      description: |
        Needs an operator key and feature level 6. Ends all sessions, or those of one tenant or time, with one write and one
        audit entry. Like "log out everywhere", it responds once no node accepts the sessions. Their `revoked` events follow at
        the pace of the webhooks, and counts include the sessions until then.

        Whatever the time window, earlier login JWTs (the tenant's, with `tenant_id`) can't create sessions afterward.
        Short-lived JWTs last until they expire.

        Sessions that frameworks keep in items or Redis values don't end. The response names those namespaces, and
        `empty_items` and `empty_redis` empty them completely, whatever the tenant and the time window.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/DryRun"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                tenant_id: {type: string, minLength: 1}
                created_after: {type: string, examples: ["2026-12-24T18:00Z"], description: Includes this time. It needs a time zone.}
                created_before: {type: string, examples: ["2026-12-25T09:00Z"], description: Excludes this time. It needs a time zone.}
                empty_items: {type: [array, "null"], maxItems: 1000, items: {type: string}, description: Namespaces of items.}
                empty_redis: {type: [array, "null"], maxItems: 1000, items: {type: string}, description: Namespaces of Redis values.}
      responses:
        "200":
          description: What has ended, or would end.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [revoked, exact, index, emptied, untouched]
                additionalProperties: false
                properties:
                  revoked: {type: integer, minimum: 0, description: The number of sessions shortly before they ended.}
                  exact: {type: boolean, description: "False if there was no time to count them all, so that `revoked` is too low."}
                  index: {type: integer, minimum: 0}
                  emptied: {$ref: "#/components/schemas/Namespaces"}
                  untouched: {$ref: "#/components/schemas/Namespaces"}
                  missing: {type: array, items: {type: string}, description: "Only after 14 seconds: nodes that may still accept the sessions, for at most `max_staleness`."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/users/erase/:
    post:
      operationId: eraseUser
      summary: Erase a person's sessions, items, events, and login history.
      description: |
        Needs an operator key and feature level 6. Logs the user out everywhere, in all tenants, and deletes the items that the
        user owns in all namespaces. Only the time of the logout stays. If `done` is false, repeat the request.
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/DryRun"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [user_id]
              additionalProperties: false
              properties:
                user_id: {type: string, maxLength: 256}
                owners: {type: [array, "null"], maxItems: 16, items: {type: string}, description: The person's other IDs as an owner of items.}
      responses:
        "200":
          description: What this request has deleted, or would delete.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [sessions, items, events, tenants, done]
                additionalProperties: false
                properties:
                  sessions: {type: integer, minimum: 0}
                  items: {type: integer, minimum: 0}
                  events: {type: integer, minimum: 0}
                  tenants: {type: array, items: {type: string}, description: The tenants of these sessions and events.}
                  done: {type: boolean}
                  missing: {type: array, items: {type: string}, description: "Only after 14 seconds: nodes that may still accept the sessions, for at most `max_staleness`."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/sweep/:
    post:
      operationId: sweep
      summary: Remove expired sessions and items now.
      description: Needs an operator key.
      security: [{bearer: []}]
      responses:
        "200":
          description: How many sessions and items were expired.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [expired]
                additionalProperties: false
                properties:
                  expired: {type: integer, minimum: 0}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/snapshot/:
    get:
      operationId: saveSnapshot
      summary: Download an archive of the whole state.
      description: |
        Needs an operator key. The archive is a consistent state at the index in the answer's header, and has every
        write that was acknowledged before the call. It contains no tokens. docs/formats.md describes its format. It
        ends with its own SHA-256, so an incomplete download can be detected.

        The answer begins when the archive is complete, which takes longer for a larger state. After that the download
        may pause for up to 30 seconds. The answer is 503 `overloaded` while other archives are being downloaded, and
        507 `disk_low` if the node has no space for the archive.
      security: [{bearer: []}]
      responses:
        "200":
          description: The archive, with its length.
          headers:
            Content-Disposition: {schema: {type: string, pattern: '^attachment; filename="[0-9A-Za-z.-]+"$'}}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/octet-stream:
              schema: {type: string}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: restoreSnapshot
      summary: Restore an archive.
      description: |
        Needs an operator key. The body is a downloaded archive of any size that fits on the node's disk. The upload may
        pause for up to 30 seconds. The archive is read completely first. If it is incomplete, altered, from a later
        release or of another kind, the answer is 400 `invalid_request` with the reason, and nothing is changed.

        **If the cluster has had sessions**, those sessions of the archive that are live get the archive's data and
        label, and a higher `version`. Their secrets, timeouts and activity do not change. Sessions that have ended stay
        ended, and sessions newer than the archive are not changed. For each user the later not-before is used.

        **If the cluster has never had a session**, `sessions` is required. With `all`, every session that has not
        expired is restored with its secret, **even if its user has logged out since the archive was made**. With
        `none`, only the not-befores are restored, and all users must log in again. In any other cluster `sessions` is
        refused.

        The cluster serves requests during the restore. Afterwards it has a new cluster id, and a `Holdfast-Index` from
        before has no effect. The restore continues if the client disconnects. If it was interrupted (503), repeat the
        call on any node to continue it.
      security: [{bearer: []}]
      parameters:
        - {name: sessions, in: query, schema: {type: string, enum: [all, none]}}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string}
      responses:
        "200":
          description: |
            Counts of the archive's sessions and items by the result of the restore. `sessions` has the shares of sessions. It is
            missing if the restore continued an interrupted one that had already restored items.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [restored, skipped_dead, unchanged, index, cluster, took_ms]
                additionalProperties: false
                properties:
                  restored: {type: integer, minimum: 0}
                  skipped_dead: {type: integer, minimum: 0}
                  unchanged: {type: integer, minimum: 0}
                  sessions:
                    type: object
                    required: [restored, skipped_dead, unchanged]
                    additionalProperties: false
                    properties:
                      restored: {type: integer, minimum: 0}
                      skipped_dead: {type: integer, minimum: 0}
                      unchanged: {type: integer, minimum: 0}
                  index: {type: integer, minimum: 1}
                  cluster: {type: string, pattern: "^[0-9a-f]{16}$"}
                  took_ms: {type: integer, minimum: 0}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/keys/:
    get:
      operationId: listKeys
      summary: List the valid keys, by name.
      description: |
        Needs an operator key. The list has the keys that the cluster stores, and those in the keys files of all members
        (`--keys-file`). No answer has the text of a key. A revoked key is not listed, even if a file still has it.
      security: [{bearer: []}, {clusterKey: []}]
      responses:
        "200":
          description: The keys.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [keys]
                additionalProperties: false
                properties:
                  keys: {type: array, items: {$ref: "#/components/schemas/Key"}}
                  missing_nodes: {type: array, items: {type: string}, description: Members whose files are not in the list. They do not answer or run an older release.}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: createKey
      summary: Make all nodes accept a new key.
      description: |
        Needs an operator key. The client makes the key: the prefix of its role (`hfk_` for `service`, `hfo_` for `operator`, `hfp_`
        for `support`, `hfr_` for `redis`) and 32 random bytes in unpadded base64url. It sends only the SHA-256 of this text, so it
        can repeat the request. There can be 4,096 valid keys, each with a name of its own.

        The answer is 409 `change_refused` if the key was revoked, because a revoked key never becomes valid again, and 503
        `upgrade_pending` until every member runs a release that knows such keys.
      security: [{bearer: []}, {clusterKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name, role, sha256]
              additionalProperties: false
              properties:
                name: {type: string, pattern: "^[A-Za-z0-9._-]{1,64}$"}
                role: {type: string, enum: [service, operator, support, redis]}
                sha256: {type: string, pattern: "^[0-9A-Fa-f]{64}$"}
                tenant: {type: string, description: Limits a service key to the sessions of this tenant.}
                namespaces: {type: array, maxItems: 16, items: {type: string}, description: "Those that a key with the role `redis` or with a tenant opens."}
                no_flush: {type: boolean, description: "Forbids a key with the role `redis` to delete all values of a namespace at once."}
      responses:
        "200":
          description: The cluster has this key already.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Key"}}}
        "201":
          description: The key is valid on all nodes that can be reached.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Key"}}}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/keys/{sha256}/:
    delete:
      operationId: revokeKey
      summary: Revoke a key forever.
      description: |
        Needs an operator key. The answer is 200 once no node accepts the key. Event streams, connections to the Redis port and
        logins to the web console that use the key end, too. A key in a keys file can also be revoked, and stays revoked although
        the file has it. The last operator key is revoked only with `force`; without it, the answer is 409 `change_refused`.

        A node that is cut off refuses all keys after `--max-staleness`, and the call waits for that. The answer is 503
        `outcome_unknown` if some nodes may still accept the key; the detail names them. Repeat the call then.
      security: [{bearer: []}, {clusterKey: []}]
      parameters:
        - {name: sha256, in: path, required: true, schema: {type: string, pattern: "^[0-9A-Fa-f]{64}$"}, description: The SHA-256 of the key.}
        - {name: force, in: query, schema: {type: boolean, default: false}, description: Revoke the key even if it is the last operator key.}
      responses:
        "200":
          description: No node accepts the key.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [name, sha256, applied_on, missing]
                additionalProperties: false
                properties:
                  name: {type: string, description: Empty if only a node that does not answer may have the key.}
                  sha256: {type: string}
                  applied_on: {type: array, items: {type: string}, description: Members that know that the key is revoked.}
                  missing: {type: array, items: {type: string}, description: "Members that are down or cut off, and refuse all keys."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/archives/:
    get:
      operationId: listArchives
      summary: List the archives that the members have written, the newest first.
      description: |
        Needs an operator key. Members write archives to their `--snapshot-dir`, regularly with `--snapshot-schedule`
        and on demand with the next call. The list has the newest 1,000 archives of each member. It needs no leader.
      security: [{bearer: []}]
      responses:
        "200":
          description: The archives, and every member.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [archives, nodes]
                additionalProperties: false
                properties:
                  newest: {type: string, format: date-time, description: When the newest archive of this cluster was written; missing if there is none.}
                  archives:
                    type: array
                    items:
                      type: object
                      required: [node, name, at, bytes, index]
                      additionalProperties: false
                      properties:
                        node: {type: string}
                        name: {type: string, description: Name of the file.}
                        at: {type: string, format: date-time, description: "When it was written, by the node's clock."}
                        bytes: {type: integer, minimum: 0}
                        index: {type: string, pattern: '^[0-9a-f]{16}\.[0-9]+$', description: "The state that it contains, as in `Holdfast-Index`."}
                        former: {type: boolean, description: "It has another cluster id: it is from before a restore, or from another cluster that uses the same directory."}
                        encrypted: {type: boolean, description: The archive is encrypted with age.}
                  nodes:
                    type: array
                    items:
                      type: object
                      required: [node, schedule_seconds, keep, failures, running]
                      additionalProperties: false
                      properties:
                        node: {type: string}
                        dir: {type: string, description: Its `--snapshot-dir`; missing if it has none.}
                        schedule_seconds: {type: integer, minimum: 0, description: Time between two archives; 0 if it writes them only on demand.}
                        keep: {type: integer, minimum: 0, description: "Its `--snapshot-keep`. With a schedule, the directory may have up to twice as many archives."}
                        failures: {type: integer, minimum: 0, description: Attempts that failed since its last archive.}
                        running: {type: boolean, description: It is writing an archive.}
                        error: {type: string, description: "Why the last attempt failed, or why nothing is known about this node, for example because it does not answer."}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: beginArchive
      summary: Make a member write an archive.
      description: |
        Needs an operator key. The answer is sent when the archive has begun; the list shows when it has ended or failed.
        A member writes one archive at a time. The answer is 409 `change_refused` if it is writing one, if it does not
        answer, and if it, or without `node` every member, has no `--snapshot-dir`.
      security: [{bearer: []}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                node: {type: string, description: "The member's id; by default the node that is asked, or another one if that has no directory."}
      responses:
        "202":
          description: The archive has begun.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {type: object, required: [node], additionalProperties: false, properties: {node: {type: string}}}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/archives/{node}/{name}/:
    get:
      operationId: getArchiveContents
      summary: Read an archive of a member, and say what it contains.
      description: |
        Needs an operator key. The member reads and verifies the whole archive, which takes a few seconds for each
        gigabyte and at most 10 minutes, and stops when the client disconnects. A member reads at most two archives at a
        time, and answers 503 `overloaded` to further calls.
      security: [{bearer: []}]
      parameters:
        - {name: node, in: path, required: true, schema: {type: string}, description: The member's id.}
        - {name: name, in: path, required: true, schema: {type: string}, description: The name of the archive in the list.}
      responses:
        "200":
          description: The contents, also of an archive that is damaged.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [whole, cluster, index, at, sessions, users, anonymous_sessions, items, events, audit_entries, documents, bytes, raw_bytes, sha256]
                additionalProperties: false
                properties:
                  whole: {type: boolean, description: The archive can be restored.}
                  fault: {type: string, description: "Why it cannot; then the other members are not reliable."}
                  cluster: {type: string, pattern: "^[0-9a-f]{16}$"}
                  index: {type: integer, minimum: 0}
                  at: {type: string, format: date-time, description: Time of the last write that it contains.}
                  sessions: {type: integer, minimum: 0}
                  users: {type: integer, minimum: 0, description: Users with a session.}
                  encrypted: {type: boolean, description: "Nodes can't open an encrypted archive: `whole` then says that the file is unchanged, `at` is when it was written, and the counts are 0."}
                  anonymous_sessions: {type: integer, minimum: 0}
                  items: {type: integer, minimum: 0}
                  events: {type: integer, minimum: 0}
                  audit_entries: {type: integer, minimum: 0}
                  documents: {type: integer, minimum: 0, description: "Settings of the cluster itself, such as webhooks."}
                  bytes: {type: integer, minimum: 0}
                  raw_bytes: {type: integer, minimum: 0, description: Size of the content without compression.}
                  sha256: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/archives/{node}/{name}/file/:
    get:
      operationId: downloadArchive
      summary: Download an archive that a member has stored.
      description: Needs an operator key. Any node streams the file from that member, as it is, so an encrypted archive stays encrypted.
      security: [{bearer: []}]
      parameters:
        - {name: node, in: path, required: true, schema: {type: string}, description: The member's id.}
        - {name: name, in: path, required: true, schema: {type: string}, description: The name of the archive in the list.}
      responses:
        "200":
          description: The file, with its length.
          headers:
            Content-Disposition: {schema: {type: string, pattern: '^attachment; filename="[0-9A-Za-z.-]+"$'}}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/octet-stream:
              schema: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/webhooks/:
    get:
      operationId: listWebhooks
      summary: List the webhooks, the oldest first.
      description: Needs an operator key, like all calls for webhooks. docs/webhooks.md describes what receivers get.
      security: [{bearer: []}]
      responses:
        "200":
          description: The webhooks, with the state of their deliveries.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {type: object, required: [webhooks], additionalProperties: false, properties: {webhooks: {type: array, items: {$ref: "#/components/schemas/Webhook"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: createWebhook
      summary: Add a webhook, which gets the events from now on.
      description: |
        Only `url` is required. There can be 32 webhooks. The answer is 503 `upgrade_pending` until every member runs a
        release with webhooks.
      security: [{bearer: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/WebhookSettings"}
      responses:
        "201":
          description: The webhook with its secret. No later answer contains this secret.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Webhook"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/webhooks/{id}/:
    get:
      operationId: getWebhook
      summary: Show a webhook and the state of its deliveries.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: Id of the webhook.}
      responses:
        "200":
          description: The webhook.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Webhook"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      operationId: updateWebhook
      summary: Change settings of a webhook.
      description: Members that are missing stay as they are. A webhook that is enabled again continues where it stopped.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: Id of the webhook.}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/WebhookSettings"}
      responses:
        "200":
          description: The webhook.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Webhook"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteWebhook
      summary: Delete a webhook, with its failed events.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: Id of the webhook.}
      responses:
        "204":
          description: The webhook is deleted. Deliveries stop within a second.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/webhooks/{id}/test/:
    post:
      operationId: testWebhook
      summary: Send a test event, and wait for the receiver's answer.
      description: The node that gets the request sends an event of the type `webhook.test`, also if the webhook is disabled.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: Id of the webhook.}
      responses:
        "200":
          description: What became of the test event.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/WebhookTest"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/webhooks/{id}/rotate-secret/:
    post:
      operationId: rotateWebhookSecret
      summary: Give a webhook a new secret.
      description: For 24 hours, requests are signed with the old secret as well.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: Id of the webhook.}
      responses:
        "200":
          description: The webhook with its new secret. No later answer contains this secret.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Webhook"}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/webhooks/{id}/failed/:
    get:
      operationId: listFailedEvents
      summary: List the events that were given up, the oldest first.
      description: An event is given up after it has failed for 24 hours. The list has at most 1,000 events.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: Id of the webhook.}
      responses:
        "200":
          description: The failed events.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {type: object, required: [events], additionalProperties: false, properties: {events: {type: array, items: {$ref: "#/components/schemas/FailedEvent"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/webhooks/{id}/redeliver/:
    post:
      operationId: redeliverEvents
      summary: Deliver failed events again, and try events that wait at once.
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: Id of the webhook.}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                event_ids: {type: [array, "null"], minItems: 1, items: {type: string}, description: "Ids of failed events; without it, all."}
      responses:
        "200":
          description: How many failed events will be delivered again.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {type: object, required: [redelivered], additionalProperties: false, properties: {redelivered: {type: integer, minimum: 0}}}
        default: {$ref: "#/components/responses/Problem"}
  /livez/:
    get:
      operationId: livez
      summary: Check that the process is running.
      security: []
      responses:
        "200":
          description: The process is running.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Ready"}
        default: {$ref: "#/components/responses/Problem"}
  /readyz/:
    get:
      operationId: readyz
      summary: Check whether this node may serve requests.
      description: |
        If it is not ready, the answer is 503 `draining`, `stale_node` or `disk_low`. `draincode` replaces the status
        while the node is draining; HAProxy needs 404.
      security: []
      parameters:
        - {name: verbose, in: query, allowEmptyValue: true, description: Include the checks in the answer., schema: {type: string}}
        - {name: draincode, in: query, schema: {type: integer, minimum: 400, maximum: 599}}
      responses:
        "200":
          description: Ready.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Ready"}
        default:
          description: Not ready, or a problem.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Retry-After: {$ref: "#/components/headers/RetryAfter"}
            Allow: {$ref: "#/components/headers/Allow"}
          content:
            application/problem+json:
              schema:
                allOf: [{$ref: "#/components/schemas/AnyProblem"}]
                unevaluatedProperties: false
                properties:
                  checks: {type: array, items: {$ref: "#/components/schemas/Check"}}
  /leaderz/:
    get:
      operationId: leaderz
      summary: "Check whether this node is the leader: 200 on the leader, 429 on other nodes."
      security: []
      responses:
        "200":
          description: This node is the leader.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Leader"}
        "429":
          description: Another node is the leader, or there is none (`not_leader`).
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Retry-After: {description: Seconds., required: true, schema: {type: integer, minimum: 1}}
          content:
            application/problem+json:
              schema:
                allOf: [{$ref: "#/components/schemas/AnyProblem"}]
                unevaluatedProperties: false
                required: [leader]
                properties:
                  code: {const: not_leader}
                  leader: {const: false}
        default: {$ref: "#/components/responses/Problem"}
  /metrics/:
    get:
      operationId: metrics
      summary: Get Prometheus metrics.
      description: The answer is 404 if metrics are served on the admin address.
      security: []
      responses:
        "200":
          description: The metrics in Prometheus text format.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: "#/components/responses/Problem"}
  /.well-known/jwks.json/:
    get:
      operationId: publicKeys
      summary: Get the public keys of the JWTs from `POST /api/tokens/`, as a JSON Web Key Set (RFC 7517).
      description: |
        May be cached for 5 minutes, and read by pages of every origin. A new key is published for 10 minutes before it
        signs, and an old one for 15 minutes after it has signed for the last time.
      security: []
      responses:
        "200":
          description: The keys.
          headers:
            Cache-Control: {schema: {type: string, const: "public, max-age=300"}, required: true}
            Access-Control-Allow-Origin: {schema: {type: string}, required: true}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [keys]
                additionalProperties: false
                properties:
                  keys:
                    type: array
                    minItems: 1
                    items:
                      type: object
                      required: [kty, crv, alg, use, kid, x, y]
                      additionalProperties: false
                      properties:
                        kty: {type: string, const: EC}
                        crv: {type: string, const: P-256}
                        alg: {type: string, const: ES256}
                        use: {type: string, const: sig}
                        kid: {type: string}
                        x: {type: string}
                        y: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /openapi.json/:
    get:
      operationId: openapi
      summary: Get this document.
      security: []
      responses:
        "200":
          description: This document, as JSON.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json: {schema: {type: object}}
        default: {$ref: "#/components/responses/Problem"}
  /errors/{code}/:
    get:
      operationId: errorPage
      summary: Explain an error code. The `type` of a problem document points to this page.
      security: []
      parameters:
        - {name: code, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: The page.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            text/html: {schema: {type: string}}
        default: {$ref: "#/components/responses/Problem"}
components:
  securitySchemes:
    sessionToken:
      type: apiKey
      in: header
      name: Authorization
      description: "`Session hfs_<id>.<secret>`"
    sessionCookie: {type: apiKey, in: cookie, name: __Host-holdfast, description: The operator may choose another name.}
    sessionCookieInsecure: {type: apiKey, in: cookie, name: holdfast, description: Only with --insecure-cookies.}
    bearer:
      type: http
      scheme: bearer
      description: A login JWT (RS256, PS256, ES256 or EdDSA), a service key `hfk_…`, an operator key `hfo_…`, which also permits everything that a service key does, or a support key `hfp_…`.
    clusterKey:
      type: apiKey
      in: header
      name: Authorization
      description: |
        `Holdfast-Cluster <proof>`: the request is signed with the cluster key, and has the rights of an operator key. It is accepted
        wherever an operator key is, also by a node that is cut off. The commands of `holdfast` send it on a machine that has the
        cluster key. The proof is valid for a minute, and for this method, path, query and body only.
  parameters:
    Force: {name: force, in: query, schema: {type: boolean, default: false}, description: Make the change even if the quorum is lost.}
    DryRun: {name: dry_run, in: query, schema: {type: boolean, default: false}, description: Return the effect without making the change.}
    IdempotencyKey: {name: Idempotency-Key, in: header, schema: {type: string, minLength: 1, maxLength: 255}}
    HoldfastSession: {name: Holdfast-Session, in: header, description: "With a service key, or with a login JWT on a step-up: the token of the session that the request acts for.", schema: {type: string}}
    Authority: {name: Holdfast-Authority, in: header, description: "`session`: write only the fields of `data` that the session's user may write, although the request has a service key. A write of `data` with this header and without `Holdfast-Session` gets 400.", schema: {type: string, const: session}}
    Prefer: {name: Prefer, in: header, description: "`handling=lenient`: below feature level 6, create the session without `writable_keys` instead of responding with 503 `upgrade_pending`. The session in the response shows whether it has the list.", schema: {type: string}}
    ClientIP: {name: Holdfast-Client-IP, in: header, description: "With a service key: the user's IP address. Without it the session's address does not change.", schema: {type: string}}
    ClientUserAgent: {name: Holdfast-Client-User-Agent, in: header, description: "With a service key: the user's user agent.", schema: {type: string}}
    Consistency: {name: Holdfast-Consistency, in: header, schema: {type: string, enum: [local, strong]}}
    ConsistencyQuery: {name: consistency, in: query, schema: {type: string, enum: [local, strong]}}
    Index: {name: Holdfast-Index, in: header, schema: {type: string, pattern: "^[0-9a-f]{16}\\.[0-9]+$"}}
    Touch: {name: Holdfast-Touch, in: header, schema: {type: string, enum: ["yes", "no"]}}
    After: {name: after, in: query, description: "The id of an event: return only later events.", schema: {type: string, pattern: "^[0-9]+-[0-9]+$"}}
    EventLimit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
    LastEventID: {name: Last-Event-ID, in: header, description: "The id of the last event received.", schema: {type: string}}
    IfMatch: {name: If-Match, in: header, description: "Strong ETags of the session, as `\"7\"` or `\"<id>.7\"`, at most 16 versions; or `*`. `\"7-gzip\"`, from a proxy that compresses, is accepted too. 412 `version_conflict` if the session has none of these versions.", schema: {type: string}}
    IfItemMatch: {name: If-Match, in: header, description: "Strong ETags, at most 16; or `*`. 412 `version_conflict` if the item has none of these versions.", schema: {type: string}}
    IfNoneMatch: {name: If-None-Match, in: header, description: "ETags, or `*`. 304 if one of them is the current version. For a session, `\"<id>.7\"` is accepted too.", schema: {type: string}}
    IfNoneMatchCurrent: {name: If-None-Match, in: header, description: "`\"<id>.7\"`: the session's id, a dot and its version; or a list. 304 if one of them is the request's session in its current version. The ETag alone, `\"7\"`, is answered with 200, because after another login the new session may have the same version.", schema: {type: string}}
    IfAbsent: {name: If-None-Match, in: header, description: "`*`: 412 `version_conflict` if the item exists.", schema: {type: string, const: "*"}}
    Namespace: {name: namespace, in: path, required: true, schema: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$"}}
    ItemKey: {name: key, in: path, required: true, description: "1 to 512 bytes of UTF-8 without control characters, percent-encoded; a slash in the key is `%2F`. `.` and `..` are refused. Do not use a credential as a key, because proxies log paths: use its SHA-256.", schema: {type: string}}
    TTL: {name: Holdfast-TTL, in: header, required: true, description: "The item's time to live in seconds, at most 400 days.", schema: {type: integer, minimum: 1, maximum: 34560000}}
    Owner: {name: Holdfast-Owner, in: header, description: "The item's owner, by which items can be listed and deleted; at most 256 bytes of UTF-8. HTTP removes spaces around a header's value.", schema: {type: string, maxLength: 256}}
    OwnerQuery: {name: owner, in: query, description: "The item's owner, for names with surrounding spaces or control characters. Takes precedence over `Holdfast-Owner`.", schema: {type: string, maxLength: 256}}
  headers:
    ETag: {description: "The quoted version of the session's data. Another session may have the same version.", required: true, schema: {type: string, pattern: "^\"[1-9][0-9]*\"$"}}
    ItemETag: {description: "The quoted version of the value. A version is never used for another value.", required: true, schema: {type: string, pattern: "^\"[1-9][0-9]*\"$"}}
    TTL: {description: "Seconds until the item expires, by the log's clock, rounded down.", required: true, schema: {type: integer, minimum: 0}}
    ExpiresIn: {description: "Seconds until the session expires, by the log's clock, rounded down.", required: true, schema: {type: integer, minimum: 0}}
    Index: {description: "Cluster id and log index. Send it with the next request, so that the answer includes this write.", required: true, schema: {type: string, pattern: "^[0-9a-f]{16}\\.[0-9]+$"}}
    Node: {description: The node that answered., required: true, schema: {type: string}}
    RequestID: {description: "A random id, which also appears in the node's log.", required: true, schema: {type: string, pattern: "^[0-9a-f]{24}$"}}
    RetryAfter: {description: Seconds., schema: {type: integer, minimum: 1}}
    SetCookie: {schema: {type: string}}
    Challenge: {schema: {type: string}}
    Allow: {schema: {type: string}}
  requestBodies:
    MergePatch:
      required: true
      content:
        application/json: {schema: {type: object}}
        application/merge-patch+json: {schema: {type: object}}
  responses:
    Session:
      description: The session.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        Holdfast-Expires-In: {$ref: "#/components/headers/ExpiresIn"}
        Holdfast-Index: {$ref: "#/components/headers/Index"}
        Holdfast-Node: {$ref: "#/components/headers/Node"}
        Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
      content:
        application/json:
          schema:
            type: object
            required: [session]
            additionalProperties: false
            properties:
              session: {$ref: "#/components/schemas/Session"}
    Events:
      description: A page of events. If there may be more, `next` is the value of `after` for the next page.
      headers:
        Holdfast-Index: {$ref: "#/components/headers/Index"}
        Holdfast-Node: {$ref: "#/components/headers/Node"}
        Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
      content:
        application/json:
          schema:
            type: object
            required: [events]
            additionalProperties: false
            properties:
              events: {type: array, items: {$ref: "#/components/schemas/Event"}}
              next: {type: string}
        text/event-stream:
          schema: {type: string}
    NotModified:
      description: If-None-Match lists the current version, so the session's data has not changed. Its times and its label may have changed.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        Holdfast-Expires-In: {$ref: "#/components/headers/ExpiresIn"}
        Holdfast-Index: {$ref: "#/components/headers/Index"}
        Holdfast-Node: {$ref: "#/components/headers/Node"}
        Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
    ItemWritten:
      description: The item was written. The status is 201 if a `PUT` created it.
      headers:
        ETag: {$ref: "#/components/headers/ItemETag"}
        Holdfast-TTL: {$ref: "#/components/headers/TTL"}
        Holdfast-Index: {$ref: "#/components/headers/Index"}
        Holdfast-Node: {$ref: "#/components/headers/Node"}
        Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
    Gone:
      description: The session has ended.
      headers:
        Holdfast-Index: {$ref: "#/components/headers/Index"}
        Holdfast-Node: {$ref: "#/components/headers/Node"}
        Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
        Set-Cookie: {$ref: "#/components/headers/SetCookie"}
    Redirect:
      description: The browser goes to `Location`.
      headers:
        Location: {required: true, schema: {type: string}}
    Page:
      description: A page for the user.
      content:
        text/html: {schema: {type: string}}
    PageOrProblem:
      description: An error, as a page if the request accepts `text/html`.
      content:
        text/html: {schema: {type: string}}
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    Problem:
      description: |
        400 `invalid_request` · 401 `session_invalid`, `login_invalid`, `key_invalid` · 403 `forbidden`, `protected_key`,
        `cross_origin`, `impersonated` · 404 `not_found` · 405 `method_not_allowed` with `Allow` · 409 `session_limit`,
        `idempotency_conflict`, `quorum_at_risk`, `change_refused`, `no_provider_tokens` · 412 `version_conflict` · 413 `payload_too_large` · 415 `unsupported_media_type` · 421
        `misdirected_request` · 424 `provider_failed` · 429 `rate_limited`, on /leaderz
        `not_leader` · 431 `headers_too_large` · 500 `internal` · 503 `no_leader`,
        `stale_node`, `draining`, `overloaded`, `outcome_unknown`, `upgrade_pending` · 507 `disk_low`. 429, 503 and 507 carry `Retry-After`. A
        login JWT whose issuer's keys are not available is answered with 503 `stale_node`, because it may be valid.
      headers:
        Holdfast-Index: {$ref: "#/components/headers/Index"}
        Holdfast-Node: {$ref: "#/components/headers/Node"}
        Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
        Retry-After: {$ref: "#/components/headers/RetryAfter"}
        WWW-Authenticate: {$ref: "#/components/headers/Challenge"}
        Allow: {$ref: "#/components/headers/Allow"}
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
  schemas:
    Namespaces:
      type: object
      required: [items, redis]
      additionalProperties: false
      properties:
        items: {type: array, items: {type: string}}
        redis: {type: array, items: {type: string}}
    Key:
      type: object
      required: [name, role, sha256, created, source]
      additionalProperties: false
      properties:
        name: {type: string}
        role: {type: string, enum: [service, operator, support, redis]}
        sha256: {type: string, pattern: "^[0-9a-f]{64}$"}
        created: {type: string, format: date-time}
        last_used: {type: string, format: date-time, description: "The hour in which the key was last used; missing if it is not known."}
        tenant: {type: string}
        namespaces: {type: array, items: {type: string}}
        no_flush: {type: boolean}
        source: {type: string, enum: [cluster, file], description: "`cluster`: the cluster stores the key. `file`: only keys files have it."}
        nodes: {type: array, items: {type: string}, description: Members that have the key in a keys file.}
    Event:
      type: object
      required: [id, type, time, session_id, user_id, tenant_id, version, reason]
      additionalProperties: false
      properties:
        id: {type: string, pattern: "^[0-9]+-[0-9]+$", description: "Unique and ascending. It begins with the log index of the write. Use it to resume a list or a stream."}
        type: {type: string, enum: [created, updated, refreshed, rotated, revoked, expired, evicted, suspicious, refused]}
        time: {type: string, format: date-time}
        session_id: {type: string, description: Empty for a refused login.}
        user_id: {type: [string, "null"]}
        tenant_id: {type: [string, "null"]}
        version: {type: integer, minimum: 0, description: "Version of the session's data after the change; 0 for a refused login."}
        reason: {type: [string, "null"], description: "The reason for the types revoked, evicted, suspicious and refused, and `step_up` for rotated."}
        act:
          description: Present if a member of the staff acts for the user in the session.
          type: object
          additionalProperties: false
          required: [sub]
          properties:
            sub: {type: string, description: User id of the staff member.}
        key: {type: string, description: "Name of the API key whose request caused the event. Only callers with a key and without `Holdfast-Session` see it."}
        device:
          $ref: "#/components/schemas/Session/properties/device"
          description: "The client that has logged in, that has used the session last, or that is suspicious. Events of the types updated and refreshed have none."
    AuditEntry:
      type: object
      required: [id, time, action, target, actor, details, failure, ip, node, request_id]
      additionalProperties: false
      properties:
        id: {type: string, pattern: "^[0-9]+$", description: Unique and ascending.}
        time: {type: string, format: date-time}
        action: {type: string, description: "Such as `node.remove`. Later releases may add actions."}
        target: {type: [string, "null"], description: "What the action changes: a node, a session, a user."}
        actor:
          type: object
          required: [key, role, tenant_id, user_id, session_id]
          additionalProperties: false
          properties:
            key: {type: [string, "null"], description: "The name of the key. Null for a person who has logged in to the console without a key, and if a node itself has recorded the change."}
            role: {type: [string, "null"], description: "The role of the key or the person: `service`, `operator` or `support`."}
            tenant_id: {type: [string, "null"], description: The tenant that the key is limited to.}
            user_id: {type: [string, "null"], description: "The person who has used the console, or whose session was sent in `Holdfast-Session`."}
            session_id: {type: [string, "null"]}
        details: {type: [object, "null"], description: "More about the change, such as the names of changed keys of `data`. It never has the values of `data`."}
        failure: {type: [string, "null"], description: "The code of the error, if the change was refused or failed."}
        ip: {type: [string, "null"], description: The address from which the request came.}
        node: {type: string, description: The node that answered the request.}
        request_id: {type: [string, "null"], description: Also in the logs of that node.}
    TimelineEvent:
      type: object
      required: [at, kind, level, text, count]
      additionalProperties: false
      properties:
        at: {type: string, format: date-time, description: "When the event occurred, or began. If it has occurred several times: when it occurred last."}
        kind:
          type: string
          description: |
            `election`, `start` (the cluster was formed, or all nodes had been down), `join`, `leave`, `down`, `up`,
            `promote`, `demote`, `restore`, `key_rotation`, `archive`, `archive_failed`, `disk_low`, `disk_ok`,
            `storage_lost` or `upgrade`. Later releases may add kinds.
        level: {type: string, enum: [info, warn, fail], description: "`warn`: something failed, and the cluster went on. `fail`: requests failed."}
        node: {type: string}
        text: {type: string, description: One or two sentences for people.}
        pause_ms: {type: integer, minimum: 0, description: How long no write was possible at a change of the leader.}
        until: {type: string, format: date-time, description: When a node that was down came back.}
        count: {type: integer, minimum: 1, description: "How often the event has occurred. Repeated events are combined."}
        since: {type: string, format: date-time, description: When an event that has occurred several times occurred first.}
        by: {type: string, description: "Who has caused it, from the audit trail: a person, or the name of a key."}
    Figures:
      type: object
      description: Rates are per second over the whole cluster. What is unknown is null.
      required: [at, requests, writes, errors, read_p50_ms, read_p99_ms, write_p50_ms, write_p99_ms, sessions, created, ended, expired, leader, nodes]
      additionalProperties: false
      properties:
        at: {type: integer, description: Milliseconds since 1970.}
        requests: {type: [number, "null"], description: "Requests to `/api/`, and those of the Redis port."}
        writes: {type: [number, "null"], description: Those of them that change something.}
        errors: {type: [number, "null"], description: "Those with a status of 500 or above, or a corresponding error of the Redis port."}
        read_p50_ms: {type: [number, "null"]}
        read_p99_ms: {type: [number, "null"]}
        write_p50_ms: {type: [number, "null"]}
        write_p99_ms: {type: [number, "null"]}
        sessions: {type: [integer, "null"], description: Live sessions.}
        created: {type: [number, "null"]}
        ended: {type: [number, "null"], description: "By a logout, a revocation or a limit."}
        expired: {type: [number, "null"]}
        leader: {type: string, description: Empty if the node that was asked knows no leader.}
        nodes: {type: integer, minimum: 0, description: Members that answered.}
    WebhookSettings:
      type: object
      additionalProperties: false
      properties:
        url: {type: [string, "null"], maxLength: 2048, description: "It must begin with https://. For the address ranges of `--webhook-allow`, http:// is accepted too."}
        events: {type: [array, "null"], minItems: 1, items: {$ref: "#/components/schemas/WebhookEvent"}, description: All types by default.}
        tenant_id: {type: [string, "null"], maxLength: 256, description: "Only events of this tenant; by default, or with null, those of all."}
        description: {type: [string, "null"], maxLength: 256}
        enabled: {type: [boolean, "null"]}
    WebhookEvent:
      type: string
      enum: [session.created, session.revoked, session.expired, session.suspicious]
    Webhook:
      type: object
      additionalProperties: false
      required: [id, url, events, tenant_id, description, enabled, created_at]
      properties:
        id: {type: string, pattern: "^wh_[0-9a-f]{16}$"}
        url: {type: string}
        events: {type: array, items: {$ref: "#/components/schemas/WebhookEvent"}}
        tenant_id: {type: [string, "null"]}
        description: {type: string}
        enabled: {type: boolean}
        disabled_reason: {type: string, description: Present if Holdfast has disabled the webhook.}
        created_at: {type: string, format: date-time}
        secret: {type: string, pattern: "^whsec_[0-9A-Za-z+/]+=*$", description: Present only in the answer that makes the secret.}
        status:
          description: The state of the deliveries, at most a few seconds old.
          type: object
          additionalProperties: false
          required: [state, waiting_users, failed_events, oldest_waiting_at, last_success_at, last_failure_at]
          properties:
            state:
              type: string
              enum: [ok, retrying, down, disabled, secret_unreadable]
              description: |
                `retrying`: events of some users fail. `down`: the receiver as a whole fails, and all events wait.
                `secret_unreadable`: the cluster has lost the key that encrypts the secret; the webhook needs a new one.
            waiting_users: {type: integer, minimum: 0, description: Users whose events wait for an answer or for another attempt.}
            failed_events: {type: integer, minimum: 0, description: Events that were given up.}
            oldest_waiting_at: {type: [string, "null"], format: date-time, description: Time of the oldest event that waits.}
            last_success_at: {type: [string, "null"], format: date-time}
            last_failure_at: {type: [string, "null"], format: date-time}
            last_problem: {type: string, description: Reason of the last failure.}
    WebhookTest:
      type: object
      additionalProperties: false
      required: [ok, duration_ms]
      properties:
        ok: {type: boolean, description: Whether the receiver has accepted the event.}
        status: {type: integer, description: Status of the receiver's answer.}
        problem: {type: string, description: Why the event was not accepted.}
        duration_ms: {type: integer, minimum: 0}
    FailedEvent:
      type: object
      additionalProperties: false
      required: [event_id, failed_at, attempts, problem, redelivery_requested]
      properties:
        event_id: {type: string, pattern: "^[0-9]+-[0-9]+$"}
        type: {$ref: "#/components/schemas/WebhookEvent"}
        time: {type: string, format: date-time, description: "Time of the event. Like `type`, it is missing if the event is no longer kept."}
        session_id: {type: string, format: uuid}
        user_id: {type: string}
        failed_at: {type: string, format: date-time}
        attempts: {type: integer, minimum: 1}
        problem: {type: string, description: Reason of the last failure.}
        redelivery_requested: {type: boolean}
    Create:
      type: object
      additionalProperties: false
      properties:
        user_id: {type: [string, "null"], maxLength: 256}
        tenant_id: {type: [string, "null"], maxLength: 256}
        data: {type: [object, "null"], description: "At most 64 KiB as canonical JSON; {} by default."}
        idle_timeout: {type: [string, "null"], examples: ["30m", "30d"]}
        absolute_timeout: {type: [string, "null"], examples: ["24h"]}
        auth:
          description: How and when the user authenticated. It is not checked.
          type: [object, "null"]
          additionalProperties: false
          properties:
            issuer: {type: [string, "null"]}
            subject: {type: [string, "null"]}
            sid: {type: [string, "null"]}
            method: {type: [string, "null"]}
            time: {type: [string, "null"], format: date-time}
            acr: {type: [string, "null"], maxLength: 128, description: "Level of assurance, for example `aal2`."}
            amr: {type: [array, "null"], maxItems: 16, items: {type: string, minLength: 1, maxLength: 64}, description: "Methods, for example `pwd` and `otp`."}
        carry:
          type: [array, "null"]
          description: Unprotected keys of data to copy from the anonymous session that ends.
          items: {type: string}
        writable_keys:
          type: [array, "null"]
          description: "The only top-level fields of `data` that the user may write; `[]` for none. Without it, the user may write all but `--protected-keys`. At most 8 KiB in total. Needs a service key and feature level 6."
          maxItems: 256
          items: {type: string}
        app: {type: [string, "null"], pattern: "^[a-z0-9._-]{0,64}$", description: "The application that the session opens at `/auth/check`. Like `email` and `groups`, it needs a service key and feature level 6, and never changes."}
        email: {type: [string, "null"], maxLength: 256, description: The address that applications get. Set it only if it's verified.}
        groups: {type: [array, "null"], maxItems: 128, items: {type: string, minLength: 1}, description: "The groups that applications get, with at most 4 KiB in total."}
        remember:
          type: [boolean, "null"]
          description: "Whether the cookie outlives the browser. Without it, `--cookie-max-age` decides. It doesn't change the timeouts. From feature level 6, the session stores the choice, which then also applies to rotated tokens."
    Session:
      type: object
      additionalProperties: false
      required: [id, user_id, tenant_id, data, version, created_at, updated_at, last_active_at, idle_expires_at, absolute_expires_at, expires_at, expires_in, auth, device, is_current]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$"}
        user_id: {type: [string, "null"], description: Null for an anonymous session.}
        tenant_id: {type: [string, "null"]}
        data: {type: object, description: Empty for support staff.}
        data_hidden: {const: true, description: "Present only for support staff, who may not read `data`."}
        version: {type: integer, minimum: 1, description: "The number in the ETag. Only changes of data increase it."}
        created_at: {$ref: "#/components/schemas/Time"}
        updated_at: {$ref: "#/components/schemas/Time"}
        last_active_at: {$ref: "#/components/schemas/Time"}
        idle_expires_at: {$ref: "#/components/schemas/Time"}
        absolute_expires_at: {$ref: "#/components/schemas/Time"}
        expires_at: {$ref: "#/components/schemas/Time"}
        expires_in: {type: integer, minimum: 0, description: "Seconds until the session expires, by the log's clock, rounded down."}
        auth:
          type: object
          additionalProperties: false
          required: [issuer, subject, method, time]
          properties:
            issuer: {type: [string, "null"]}
            subject: {type: [string, "null"]}
            method: {type: [string, "null"], description: "`jwt` for a login JWT, otherwise the value set by the service."}
            time: {description: "When the user authenticated; null if unknown. For a login JWT this is its claim `auth_time`, or `iat` without that claim.", anyOf: [{$ref: "#/components/schemas/Time"}, {type: "null"}]}
            acr: {type: string, description: "Level of assurance, from the claim `acr`. Absent if unknown."}
            amr: {type: array, items: {type: string}, description: "Methods, from the claim `amr`. Absent if unknown."}
        device:
          type: object
          additionalProperties: false
          required: [ip, user_agent, name, first_ip, label]
          properties:
            ip: {type: [string, "null"]}
            user_agent: {type: [string, "null"]}
            name: {type: [string, "null"], description: "Derived from the user agent, for example `Firefox on Linux`."}
            first_ip: {type: [string, "null"]}
            label: {type: [string, "null"]}
        act:
          description: Present if a member of the staff acts for the user in this session.
          type: object
          additionalProperties: false
          required: [sub, sid, reason]
          properties:
            sub: {type: string, description: User id of the staff member.}
            sid: {type: string, format: uuid, description: Id of the staff member's own session.}
            reason: {type: string}
        writable_keys: {type: array, items: {type: string}, description: "The only top-level fields of `data` that the user may write. Absent if the session has no such list."}
        remember: {type: boolean, description: "Whether the cookie outlives the browser. Absent if the login made no choice."}
        app: {type: [string, "null"], description: "The application that the session opens. `app`, `email`, and `groups` are absent if none of them is set."}
        email: {type: [string, "null"], description: The address that applications get.}
        groups: {type: array, items: {type: string}, description: "The groups that applications get, sorted."}
        confined: {const: true, description: "Present if a key that is limited to a tenant created the session. Its token reaches only sessions of that tenant."}
        is_current: {type: boolean, description: "True if this is the session of the request's token, and in the answer to a create."}
    Time:
      type: string
      pattern: "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\\.[0-9]{3}Z$"
    Problem:
      description: A problem document without further members.
      allOf: [{$ref: "#/components/schemas/AnyProblem"}]
      unevaluatedProperties: false
    AnyProblem:
      type: object
      required: [type, title, status, code, detail]
      properties:
        type: {type: string, pattern: "^/errors/[a-z_]+$", description: Path of a page on this node that explains the code.}
        title: {type: string}
        status: {type: integer, minimum: 400, maximum: 599}
        code: {type: string, pattern: "^[a-z_]+$", description: "Stable. Programs should use this to distinguish errors."}
        detail: {type: string}
        request_id: {type: string, description: "The same as the header Holdfast-Request-ID; missing with 401."}
    Check:
      type: object
      additionalProperties: false
      required: [name, ok]
      properties:
        name: {type: string}
        ok: {type: boolean}
        detail: {type: string}
    Ready:
      type: object
      additionalProperties: false
      required: [status]
      properties:
        status: {type: string, const: ok}
        checks: {type: array, items: {$ref: "#/components/schemas/Check"}}
    Leader:
      type: object
      additionalProperties: false
      required: [leader]
      properties:
        leader: {type: boolean, const: true}
    ClusterStatus:
      type: object
      required: [cluster, leader, term, healthy, failure_tolerance, members]
      properties:
        cluster: {type: string, pattern: "^[0-9a-f]{16}$"}
        leader: {type: string}
        term: {type: integer, minimum: 0}
        healthy: {type: boolean}
        failure_tolerance: {type: integer, minimum: 0}
        feature_level: {type: integer, minimum: 0, description: "Feature level of the log. It rises once every member supports the next level."}
        members:
          type: array
          items:
            type: object
            required: [id, http_addr, cluster_addr, version, role, voter, state, last_contact_ms, applied_index, lag, state_hash, healthy]
            properties:
              id: {type: string}
              http_addr: {type: string}
              cluster_addr: {type: string}
              version: {type: string}
              role: {type: string}
              zone: {type: string}
              voter: {type: boolean}
              demoted: {type: boolean, description: An operator has removed its vote.}
              state: {type: string, description: "leader, follower, candidate, joining, draining or down"}
              last_contact_ms: {type: integer}
              applied_index: {type: integer, minimum: 0}
              applied_at: {type: string, format: date-time, description: "Log time of the last entry that the member has applied."}
              last_log_index: {type: integer, minimum: 1, description: Index of the last entry in its log.}
              last_log_term: {type: integer, minimum: 1, description: Term of that entry.}
              data_dir: {type: string, description: Absolute path of the data directory.}
              lag: {type: integer, minimum: 0}
              lag_ms: {type: integer, minimum: 0, description: "Log time behind the most advanced member, in milliseconds."}
              feature_level: {type: integer, minimum: 0, description: Highest feature level that the member's release supports.}
              disk_free_bytes: {type: integer, minimum: 0, description: 0 if unknown.}
              disk_size_bytes: {type: integer, minimum: 0}
              disk_low: {type: boolean, description: "The member refuses writes that need disk space, because its disk is nearly full."}
              storage_lost: {type: string, description: "Which files have left the data directory, or that it is read-only. The member works on, but loses its data when it restarts."}
              archive:
                type: object
                description: The archives that the member writes itself. Absent without `--snapshot-dir`.
                required: [bytes, failures, failing, running, schedule_seconds]
                properties:
                  at: {type: string, format: date-time, description: Time of the newest one. Absent if there is none.}
                  bytes: {type: integer, minimum: 0, description: Size of the newest one.}
                  failures: {type: integer, minimum: 0, description: Archives that failed since the member started.}
                  failing: {type: boolean, description: The last attempt failed.}
                  running: {type: boolean, description: An archive is being written.}
                  schedule_seconds: {type: integer, minimum: 0, description: "Time between two archives. 0: only on demand."}
              state_hash: {type: string}
              keys_digest: {type: string}
              policy_digest: {type: string, pattern: "^[0-9a-f]{16}$", description: "Digest of the flags for sessions and logins, which must be the same on every node."}
              cluster_keys: {type: array, items: {type: string, pattern: "^[0-9a-f]{16}$"}, description: "Names of the accepted cluster keys. The member signs with the first."}
              healthy: {type: boolean}
              healthy_since: {type: string, format: date-time, description: "By the member's own clock; missing while it is not healthy."}
              clock: {type: string, format: date-time, description: The member's clock when it answered.}
              started: {type: string, format: date-time, description: "Start of the member's process, by its own clock."}
              detail: {type: string}
              runtime: {type: string, description: "What has started the member: `systemd`, `container` or `kubernetes`. Absent if unknown."}
              findings:
                type: array
                description: Problems that the member has found in itself, such as a keys file that it has not loaded.
                items:
                  type: object
                  required: [level, subject, text]
                  properties:
                    level: {type: string, enum: [warn, fail]}
                    subject: {type: string}
                    text: {type: string}
                    remedy: {type: string}
    MembershipEffect:
      type: object
      required: [action, node, changed, leader, voters_before, voters, failure_tolerance_before, failure_tolerance]
      additionalProperties: false
      properties:
        action: {type: string, enum: [promote, demote, drain, remove, transfer-leadership]}
        node: {type: string}
        changed: {type: boolean, description: "False for a dry run, and if there was nothing to change."}
        leader: {type: string}
        voters_before: {type: integer, minimum: 0}
        voters: {type: integer, minimum: 0}
        failure_tolerance_before: {type: integer, description: "How many more healthy voters may fail; negative without a quorum."}
        failure_tolerance: {type: integer}
