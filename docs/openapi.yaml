openapi: 3.1.0
info:
  title: Holdfast
  version: "1"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    Holdfast is a replicated session store. Every node serves every request.

    ## Credentials

    | Credential | How to send it | Who uses it |
    |---|---|---|
    | Session token | `Authorization: Session hfs_…`, or the cookie | Browsers and mobile apps |
    | Login JWT | `Authorization: Bearer eyJ…` | Browsers and mobile apps, to create a session |
    | Service key | `Authorization: Bearer hfk_…`, plus `Holdfast-Session: hfs_…` to act for one session | Backends |
    | Operator key | `Authorization: Bearer hfo_…` | People and tools that run the cluster; it also does everything a service key does |
    | Support key | `Authorization: Bearer hfp_…` | Support staff |
    | Backup key | `Authorization: Bearer hfb_…` | Jobs that save, list, and download backups |

    A request acts with one credential, and `Authorization` takes precedence. The cookie counts only if `Authorization` is missing or has
    another scheme, with two exceptions: next to a login JWT, it names the session that a login replaces or a step-up renews. Cookies
    sent with a service key are ignored. A login JWT on a call that needs a session token gets 403 `forbidden`.

    `Holdfast-Session` limits a service key to that session's user: another user's session ID gets 404, and another `user_id` gets 403.
    Without a service key, `Holdfast-Session`, `Holdfast-Client-IP`, and `Holdfast-Client-User-Agent` get 400. Only a step-up accepts
    `Holdfast-Session` with a login JWT.

    A service key can be limited to a tenant. Another tenant's token then counts as invalid (401), its session ID as unknown (404), and
    another `tenant_id` gets 403. New sessions get the key's tenant, and are `confined`: their tokens reach only the user's sessions in
    that tenant. Calls about a user's sessions cover only that tenant, a list without parameters returns all of the tenant's sessions,
    and items are limited to the key's namespaces. Calls that cover all tenants (`/api/stats/`, `/cluster/…`) get 403.

    A service key with `no_tenant` has the same limits, but reaches the sessions that have no tenant. Its lists must name a user.

    A token or a login JWT never reaches the `confined` sessions of another tenant. If the cluster stores such a key, even a revoked one, or a keys file has one, a token's events
    and history cover only its own tenant.

    A support key can list, find, and revoke the sessions of all users, list events, and create console links. In its responses, `data`
    is empty and `data_hidden` is true. Any other call that needs a credential gets 403, and so does `Holdfast-Session` with this key.

    A node that hasn't joined its cluster yet, or that may have missed a revocation, rejects keys with 503 `stale_node`. A request that
    waits is checked again, and gets 401 if its key was revoked in the meantime.

    ## Cookies

    A write with a cookie from another origin gets 403 `cross_origin`. Sending a `__Host-` cookie twice gets 400, unless the request has a
    service key. Cookies with other names, and all cookies with `--cookie-partitioned`, may be sent more than once, and the newest
    session wins.

    ## Paths and parameters

    The trailing slash is optional. Paths are matched as sent, so `//`, `..`, and unnecessary escapes get 404, except within an item's key.
    `HEAD` works wherever `GET` does.

    Parameter names ignore case, `-`, and `_`, so `dry-run` is `dry_run`. If you send several spellings, the documented one counts. Unknown
    parameters are ignored, but the log names them if the call changes the cluster. To get a list's next page, pass the response's `next` as `cursor` or `after`.

    If a key selects sessions, events, or items, a named tenant is never ignored. A parameter with `tenant` in its name gets 400, unless the
    call documents it. So does a field with such a name in the body of a `DELETE`. Session data and items' values aren't inspected. Logins, and calls
    that a user makes with a token or a login JWT, ignore such a parameter like any unknown one.

    A `+` in a value means a space, so `ada+shop@example.com` finds nothing. Send a plus sign as `%2B`. The `Holdfast-Hint` response header
    names any parameter that has a `+`.

    ## Bodies

    Except for the values of items, bodies are JSON objects in UTF-8, of up to 512 KiB (1 MiB when you put several items). The
    `Content-Type` is `application/json`, or `application/merge-patch+json` for a merge patch, optionally with `charset=utf-8`. A byte order
    mark is allowed. If the body is optional, you can omit it along with its `Content-Type`.

    Duplicate or unknown fields, invalid UTF-8, unpaired surrogates, and data after the object get 400. A `Content-Encoding` gets 415.
    IDs are stored and shown to staff, so a write also gets 400 if a user ID, tenant, subject, or owner contains a token, a key, or a JWT.

    Durations are strings with a unit, such as `"90s"`, `"30m"`, `"24h"`, or `"30d"`. Times are in RFC 3339 format.

    ## Consistency

    Every response has the `Holdfast-Index` and `Holdfast-Node` headers. To read your own writes on any node, send the last write's
    `Holdfast-Index` with the next request. For browsers, every successful write also sets the index as a cookie for 60 seconds. If a
    request has both, the later index of the same cluster counts. An invalid index cookie gets 400 and is deleted.

    To see everyone's acknowledged writes, send `Holdfast-Consistency: strong` or `?consistency=strong`. If you send both, they must match.
    Writes validate these values but don't need them.

    ## Retries

    Writes accept an `Idempotency-Key` of 1 to 255 printable ASCII characters. A retry with the same key is applied only once. The
    key's scope is the credential (the service key, the login JWT's user, or the session), the session that the request acts for, the
    method, the path, and the query. For a login, the replaced session isn't part of the scope.

    A retried login returns the same session and token. It gets 409 `idempotency_conflict` after one minute, once the session has ended
    or rotated its token, or if its login JWT has another tenant, `sid`, `acr`, or `amr`, or an earlier `auth_time`.

    Only completed writes are remembered. Some writes take several steps: erasing a user, changing a webhook, and changing a user's sessions
    with a tenant key or `Holdfast-Authority`, or with a token or JWT whose user ID has a `confined` session. If one of these fails or isn't done, a retry runs it again, which
    continues it. So after a 503 for a new webhook, list the webhooks before you retry.

    Routes that don't list the header ignore it. Repeating them does no harm, except that a backup is made or restored again, and a
    webhook gets another test message.

    ## Errors

    Errors are problem documents (RFC 9457) with a stable `code`. All 401 responses with the code `session_invalid` have the same body, and
    no 401 has a `request_id`. If the leader changes during a write, that write may take effect and still get a 401 because its session
    has ended since.

    A malformed request (two body lengths, a bare line feed, a folded header, more than 200 headers or 32 KiB of them, or a transfer coding in HTTP/1.0)
    gets a problem document, and the node closes the connection. An absolute URL that names another host gets 421.
tags:
  - name: sessions
    x-displayName: Sessions
    description: "Create a session, and read, update, and end the session whose token the request carries."
    x-order: [createSession, getCurrentSession, patchCurrentSession, refreshSession, stepUpSession, impersonateUser, deleteCurrentSession, batch]
  - name: users
    x-displayName: Users and devices
    description: "List, update, and revoke the sessions of a user, a tenant, or everyone."
    x-order: [listSessions, searchSessions, getSessionByID, patchSessionByID, deleteSessionByID, patchUserSessions, invalidateAllSessions, eraseOwnUser, backchannelLogout, listUsers, listPeople, listTenants, getStats, revokeAllSessions, eraseUser]
  - name: tokens
    x-displayName: Tokens
    description: "Get short-lived JWTs and a provider's access tokens, and check session tokens in bulk."
    x-order: [createToken, publicKeys, setProviderTokens, getAccessToken, introspect]
  - name: events
    x-displayName: Events
    description: "List or stream what happens to sessions."
    x-order: [listOwnEvents, followCurrentSession, listEvents, getHistory]
  - name: items
    x-displayName: Items
    description: "Store expiring values that only your backend can read. Every call needs a service key without `Holdfast-Session`."
    x-order: [putItem, getItem, touchItem, takeItem, incrementItem, linkItem, deleteItem, listItems, putItems, deleteItemsOfOwner]
  - name: forward-auth
    x-displayName: Forward authentication
    description: "Let a reverse proxy log visitors in and check their requests."
    x-order: [beginLogin, finishLogin, checkRequest, showLogout, logOut]
  - name: cluster
    x-displayName: Cluster
    description: "Check the cluster and change its members."
    x-order: [getClusterStatus, getClusterFindings, getTimeline, getFigures, promoteNode, demoteNode, drainNode, removeNode, transferLeadership, finishUpgrade, sweep]
  - name: keys
    x-displayName: Keys and the audit trail
    description: "Manage API keys and the cluster key, and see who changed what."
    x-order: [createKey, listKeys, revokeKey, rotateClusterKey, createConsoleLink, listAudit]
  - name: backups
    x-displayName: Backups
    description: "Download, store, verify, and restore backups. Paths and fields call a backup an archive or a snapshot."
    x-order: [saveSnapshot, restoreSnapshot, beginArchive, listArchives, getArchiveContents, downloadArchive]
  - name: webhooks
    x-displayName: Webhooks
    description: "Manage the endpoints that receive session events. Every call needs an operator key."
    x-order: [createWebhook, listWebhooks, getWebhook, updateWebhook, testWebhook, rotateWebhookSecret, listFailedEvents, redeliverEvents, deleteWebhook]
  - name: health
    x-displayName: Health and metadata
    description: "Probe a node. These calls need no credential."
    x-order: [livez, readyz, leaderz, metrics, openapi, errorPage]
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
      tags: [sessions]
      summary: Create a session.
      description: |
        Needs a login JWT or a service key. Without either, the response is 401 `login_invalid`. A session token alone gets 403.

        With a **service key**, you can set every field. If `user_id` is missing, null, or empty, the session is anonymous.

        With a **login JWT**, `user_id` is the `sub` claim, preceded by the issuer's `--jwt-user-prefix` if it has one, and `tenant_id`
        comes from the tenant claim. The body may repeat both values, but changing them gets 403. So do `auth`, `writable_keys`, `app`,
        `email`, `groups`, and timeouts longer than the operator's defaults. `data` may name only fields that
        `--jwt-writable-keys`, or else `--writable-keys`, lets users write (403 `protected_key`). Only the former also limits `carry`.

        If the request also has a session token, in a cookie or in `Holdfast-Session`, the new session replaces that one. A token
        whose session has already ended is ignored. If `Holdfast-Session` belongs to a user, `user_id` must be the same user (403).
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/sessions/create/ -H "Authorization: Bearer $KEY" \
              --json '{"user_id":"ada","data":{"theme":"light"},"writable_keys":["theme"]}'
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
                  token: {type: string, pattern: "^hfs_[0-9a-f-]{36}\\.[A-Za-z0-9_-]{43}$", description: "The session's token. Keep it secret."}
                  session: {$ref: "#/components/schemas/Session", description: "The session."}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/current/:
    get:
      operationId: getCurrentSession
      tags: [sessions]
      summary: Get the current session.
      description: |
        Returns the session whose token the request carries. The read counts as activity unless `Holdfast-Touch` is `no`. It waits
        for that write only in the last 10 seconds before the idle expiry.
        A service key without `Holdfast-Session` gets 401 `session_invalid`, like any request without a token.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/sessions/current/ -H "Authorization: Session $TOKEN"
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
      tags: [sessions]
      summary: Update the session's data.
      description: |
        The body is a JSON merge patch (RFC 7396): objects are merged, and null deletes a field.

        Without a service key, a patch can set or delete only fields that the session's `writable_keys`, or else the nodes' `--writable-keys`,
        lists, and none in `--protected-keys` (403 `protected_key`). A backend that forwards a browser's patch sends `Holdfast-Authority: session`, so that the
        same limits apply.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X PATCH $HOLDFAST/api/sessions/current/ -H "Authorization: Session $TOKEN" --json '{"theme":"dark"}'
      parameters:
        - {$ref: "#/components/parameters/IfMatch"}
        - {$ref: "#/components/parameters/Touch"}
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
      tags: [sessions]
      summary: Log out.
      description: |
        Revokes the session and deletes both cookies. A malformed token, or one whose session has already ended, also gets 204. A request
        without a token gets 401.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X DELETE $HOLDFAST/api/sessions/current/ -H "Authorization: Session $TOKEN"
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
      tags: [tokens]
      summary: Store a provider's tokens with the session.
      description: |
        Needs a service key with `Holdfast-Session`. The tokens replace any earlier ones, are stored encrypted, and
        end with the session. Backups and events never contain them. With a `refresh_token`, `issuer` and `client_id` must match the
        nodes' `--auth-oidc-issuer` and `--auth-oidc-client-id`. An impersonated session gets 403 `impersonated`. Other fields of the
        provider's token response are ignored.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X PUT $HOLDFAST/api/sessions/current/provider-tokens/ -H "Authorization: Bearer $KEY" -H "Holdfast-Session: $TOKEN" \
              --json '{"access_token":"2YotnFZFEjr1zCsicMWpAA","expires_in":3600}'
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
              properties:
                access_token: {type: string, description: "Both tokens together are limited to 64 KiB."}
                refresh_token: {type: [string, "null"], description: "The provider's refresh token."}
                expires_in: {type: [integer, "null"], minimum: 0, description: "Seconds until the access token expires. Without it, the token is refreshed every 5 minutes. Some providers send a fraction or a string, which work too."}
                refresh_expires_in: {type: [integer, "null"], minimum: 0, description: "Seconds until the refresh token expires, or 0 if it doesn't. Also read as `refresh_token_expires_in`."}
                issuer: {type: [string, "null"], description: "The provider that issued the tokens, in up to 512 bytes."}
                client_id: {type: [string, "null"], description: "The client for which it issued them, in up to 512 bytes."}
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
      tags: [tokens]
      summary: Get the provider's access token.
      description: |
        Needs a service key with `Holdfast-Session`. In the token's last minute, one node refreshes it, and other requests get the old
        token or wait. If the provider rejects an unexpired refresh token with `invalid_grant`, the session ends, and this call gets 401.
        The session stays valid after 409 `no_provider_tokens` and 424 `provider_failed`. An impersonated session gets 403 `impersonated`.
      x-after: setProviderTokens
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/api/sessions/current/access-token/ -H "Authorization: Bearer $KEY" -H "Holdfast-Session: $TOKEN"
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
                  access_token: {type: string, description: "The provider's access token."}
                  expires_at: {type: [string, "null"], format: date-time, description: Null if the provider didn't say.}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/refresh/:
    post:
      operationId: refreshSession
      tags: [sessions]
      summary: Extend the session or rotate its token.
      description: |
        Resets the idle timeout. It never extends the absolute expiry.

        With `{"rotate":true}`, the session also gets a new token, in the response and in the cookie. The old token stays valid for 30
        seconds, and every request that rotates it in that time gets the same new token. After that, using the old token revokes the
        session, because one of the two tokens must have been stolen. A token that is less than 30 seconds old isn't rotated, and the
        response then has no `token`. If the old token came in the cookie, the new one is only in the cookie, where scripts can't read it.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/api/sessions/refresh/ -H "Authorization: Session $TOKEN"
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
                rotate: {type: [boolean, "null"], description: "Also replace the token."}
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
                  session: {$ref: "#/components/schemas/Session", description: "The session."}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/step-up/:
    post:
      operationId: stepUpSession
      tags: [sessions]
      summary: Step up the session.
      description: |
        Records that the user has authenticated again. The session keeps its ID, data, and absolute expiry, and gets a new `auth` and a
        new token. There are two ways to prove the login:

        - A login JWT in `Authorization`, with the session token in its cookie or in `Holdfast-Session`. The JWT must have the
          `auth_time` claim. Send no body: `auth` gets 403.
        - A service key, `Holdfast-Session`, and a body with at least `auth.time`.

        The login must belong to the session's user and be newer than the session's `auth.time`. Otherwise, or if it names another
        subject of the same issuer, the response is 401 `login_invalid` with the reason. An impersonated session gets 403 `impersonated`.

        If `auth` omits `issuer`, `subject`, or `sid`, the session keeps its own, so that the provider's logouts still find it. It never
        keeps `acr` or `amr`.

        The old token stays valid for 30 seconds, but requests with it still see the old `auth`. It can't be exchanged for the new token,
        except by repeating the same step-up.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/sessions/step-up/ -H "Authorization: Bearer $KEY" -H "Holdfast-Session: $TOKEN" \
              --json "{\"auth\":{\"time\":\"$(date -u +%FT%TZ)\",\"acr\":\"aal2\"}}"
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
          description: The session and its new token. The token is also set as a cookie, and cannot be read again. If the old token came in the cookie, the body has no `token`.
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
                  session: {$ref: "#/components/schemas/Session", description: "The session."}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/impersonate/:
    post:
      operationId: impersonateUser
      tags: [sessions]
      summary: Impersonate a user.
      description: |
        Creates a session in which a staff member acts for a user. Needs a service key, and the staff member's own token in
        `Holdfast-Session`. That session doesn't change. Your backend decides who may impersonate whom. The new token is only in the
        body; the response sets no cookie.

        The new session has an `act` field. It ends after `lifetime`, with the staff member's session, or with the user's "log out
        everywhere", whichever comes first. It doesn't count toward `--max-sessions-per-user`. Even with a service key, requests with its
        token can't write fields that are closed to users, step up, impersonate, or revoke other sessions (403 `impersonated`).

        A user can be impersonated in 16 sessions at once, and a staff session can have 16 impersonations (409 `session_limit`).
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/sessions/impersonate/ -H "Authorization: Bearer $KEY" -H "Holdfast-Session: $TOKEN" \
              --json '{"user_id":"grace","reason":"ticket 4711","lifetime":"15m"}'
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
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [user_id, reason]
              additionalProperties: false
              properties:
                user_id: {type: string, maxLength: 256, description: "The user to act for, who can't be the staff member."}
                reason: {type: string, minLength: 1, maxLength: 256, description: "For example, a ticket number. It is stored in the session."}
                tenant_id: {type: [string, "null"], maxLength: 256, description: "The tenant's ID."}
                data: {type: [object, "null"], description: "At most 64 KiB as canonical JSON; {} by default."}
                writable_keys: {$ref: "#/components/schemas/Create/properties/writable_keys"}
                app: {$ref: "#/components/schemas/Create/properties/app"}
                email: {$ref: "#/components/schemas/Create/properties/email"}
                name: {$ref: "#/components/schemas/Create/properties/name"}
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
                  session: {$ref: "#/components/schemas/Session", description: "The session."}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/events/:
    get:
      operationId: listOwnEvents
      tags: [events]
      summary: List the current user's events.
      description: |
        Returns the events of all of the user's sessions, oldest first. An anonymous session gets only its own. Events are deleted when
        they get too old or too many.
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/sessions/events/?limit=1" -H "Authorization: Session $TOKEN"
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
      tags: [events]
      summary: Follow the current session.
      description: |
        Streams the session's events as Server-Sent Events: `updated`, `refreshed` (also after a rotation), `revoked` (also after an
        eviction), and `expired`. Each one's data is an event object. The stream ends after `revoked` or `expired`.

        To resume on any node without missing or repeating an event, send the last event's ID in `Last-Event-ID`. A stream also ends when
        its node is draining or no longer fresh, when the client reads too slowly, and when its key or token stops working. The node sends
        a comment every 15 seconds.
      x-after: patchCurrentSession
      x-codeSamples:
        - lang: Shell
          source: |
            curl -N --max-time 3 "$HOLDFAST/api/sessions/current/events/?after=0-0" -H "Authorization: Session $TOKEN"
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
      tags: [events]
      summary: List or follow all events.
      description: |
        Needs a service or support key without `Holdfast-Session`. Returns the events of all users, oldest first. With
        `Accept: text/event-stream`, the response is a stream of new events, named by their types. `Last-Event-ID` resumes a stream on any
        node.
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/events/?type=created&limit=1" -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {name: user_id, in: query, schema: {type: string, maxLength: 256}, description: "Only this user's."}
        - {name: session_id, in: query, schema: {type: string}, description: "In the same form as the ID of `/api/sessions/by-id/{id}/`."}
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
      tags: [events]
      summary: Get a user's login history.
      description: |
        Returns a user's logins, logouts, rejected logins, and suspicious events, newest first. Needs a service or support key and
        `user_id`. With a session token, or a service key and `Holdfast-Session`, it returns the history of that session's user.

        Histories keep events for `--event-retention` (30 days by default), even after `/api/events/` has dropped them, up to 5,000,000 such events across all users.
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/history/?user_id=ada&limit=1" -H "Authorization: Bearer $KEY"
      parameters:
        - {name: user_id, in: query, schema: {type: string, maxLength: 256}, description: "Only this user's."}
        - {name: tenant_id, in: query, schema: {type: string, minLength: 1, maxLength: 256}, description: "Only this tenant's. Needs a key without `Holdfast-Session`."}
        - {name: tenant_has_key, in: query, schema: {type: boolean, enum: [false]}, description: "Only those outside the tenants that have or had a key. Needs a key without a tenant."}
        - {name: session_id, in: query, schema: {type: string}, description: "In the same form as the ID of `/api/sessions/by-id/{id}/`."}
        - {name: cursor, in: query, schema: {type: string}, description: "The `next` field of the previous page."}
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
                  next: {type: string, description: "Pass it with the next request to get the next page."}
                  keyed_tenants: {type: array, items: {type: string}, description: "The tenants on this page that have or had a tenant key. Present for a key that reaches all tenants, if the cluster has tenant keys."}
                  complete_since: {type: string, format: date-time, description: No event from this time or later is missing.}
        default: {$ref: "#/components/responses/Problem"}
  /api/introspect/:
    post:
      operationId: introspect
      tags: [tokens]
      summary: Check up to 100 session tokens.
      description: |
        Needs a service key without `Holdfast-Session`. Returns one result per token, in the same order: whether the session is live, and
        the session itself. With `touch`, the call counts as activity of each live session.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/introspect/ -H "Authorization: Bearer $KEY" --json "{\"tokens\":[\"$TOKEN\"]}"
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
                touch: {type: [boolean, "null"], description: "Whether the check counts as activity."}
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
                        active: {type: boolean, description: "Whether the token belongs to a live session."}
                        session: {$ref: "#/components/schemas/Session", description: "The session."}
        default: {$ref: "#/components/responses/Problem"}
  /api/batch/:
    post:
      operationId: batch
      tags: [sessions]
      summary: Send up to 64 calls in one request.
      description: |
        Needs a service key without `Holdfast-Session`. A call can read or patch the current session, or read, put, touch, or delete one
        item. A batch holds either reads or writes. If it holds anything else, the response is 400, and no call runs.

        The calls run concurrently, and aren't a transaction. Each uses the batch's key, and is authorized, limited, and counted as if it had
        come alone. Give each write its own `Idempotency-Key`, so that you can retry it alone or in another batch.

        The batch's own `Holdfast-Authority`, `Holdfast-Consistency`, and `Holdfast-Index` apply to every call. A call can be stricter, but not
        less strict. The batch's `Holdfast-Touch`, `Holdfast-Client-IP`, and `Holdfast-Client-User-Agent` apply to calls that lack their own.

        The response waits for the slowest call, and a read that finds nothing must ask the leader. To avoid that delay, send `Holdfast-Wait: no`.
        The items over 64 KiB that a batch reads may total 2 MiB. Further ones get 503 `overloaded`, or 425 with that header.

        If your proxy blocks one of these calls by its path, block this route, too. The JavaScript and Go clients then send single requests.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/batch/ -H "Authorization: Bearer $KEY" --json '{"calls":[
              {"method":"GET","path":"/api/items/carts/ada/"},
              {"method":"GET","path":"/api/items/carts/bob/"}]}'
      security: [{bearer: []}]
      parameters:
        - {name: Holdfast-Wait, in: header, description: "With `no`, a read that the node can't serve immediately gets a result with status 425. Send that read again, alone. Writes ignore this header.", schema: {type: string, const: "no"}}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {$ref: "#/components/parameters/Authority"}
        - {$ref: "#/components/parameters/Touch"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [calls]
              additionalProperties: false
              properties:
                calls:
                  type: array
                  description: "The calls."
                  minItems: 1
                  maxItems: 64
                  items:
                    type: object
                    required: [method, path]
                    additionalProperties: false
                    properties:
                      method: {type: string, description: "The HTTP method."}
                      path: {type: string, description: "The path, with its final slash and its query."}
                      headers:
                        type: object
                        additionalProperties: {type: string}
                        description: "Any of `Content-Type`, `Idempotency-Key`, `If-Match`, `If-None-Match`, `Holdfast-Authority`, `Holdfast-Client-IP`, `Holdfast-Client-User-Agent`, `Holdfast-Consistency`, `Holdfast-Index`, `Holdfast-Login`, `Holdfast-Owner`, `Holdfast-Session`, `Holdfast-Touch`, and `Holdfast-TTL`."
                      body: {type: string, description: "The body as text."}
                      body_base64: {type: string, description: "The body in Base64, instead of `body`."}
      responses:
        "200":
          description: One result for each call, in the same order.
          headers:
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
                      required: [status, headers]
                      additionalProperties: false
                      properties:
                        status: {type: integer, description: "The call's HTTP status."}
                        headers: {type: object, additionalProperties: {type: string}, description: "Its response headers, with lowercase names."}
                        body: {type: string, description: "Its body, if that's UTF-8."}
                        body_base64: {type: string, description: "Any other body, in Base64."}
        default: {$ref: "#/components/responses/Problem"}
  /api/backchannel-logout/:
    post:
      operationId: backchannelLogout
      tags: [users]
      summary: Receive a back-channel logout.
      description: |
        Implements OpenID Connect Back-Channel Logout 1.0. Your identity provider makes this call, and its logout token is the only
        credential.

        A token with `sid` revokes the sessions of one login, and those sessions of `sub` that have no `sid`, unless you set
        `--jwt-logout-without-sid=no`. A token with only `sub` revokes all of the subject's sessions, and blocks their earlier login JWTs. Repeating a token changes
        nothing and gets 200. Every invalid request gets 400, as section 2.8 of the specification requires.

        A node that can't reach a majority responds with 503 `outcome_unknown`, so that the sender retries. It also saves the logout,
        rejects the sessions immediately, and revokes them once it reaches a majority.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/backchannel-logout/ -d "logout_token=$LOGOUT_TOKEN"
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
          description: How many sessions were revoked, and the index of the write.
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
                  revoked: {type: integer, minimum: 0, description: "The number of revoked sessions."}
                  index: {type: integer, minimum: 0, description: "The log index of the change."}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/:
    get:
      operationId: listSessions
      tags: [users]
      summary: List sessions.
      description: |
        Returns live sessions, newest first. What you get depends on the credential:

        - A session token or a login JWT lists its own user's sessions. Another `user_id`, or any `tenant_id`, gets 403. An anonymous
          session lists only itself.
        - A service key without `Holdfast-Session` needs `user_id`, `tenant_id`, `email`, or `name`.
        - Without any of these, a tenant key lists its whole tenant, and a support or operator key lists the sessions of all users.

        The filters `email`, `name`, `search`, `address`, `device`, and `label` apply only to a key without `Holdfast-Session`. A session must match
        all that you send. Several users can have the same `email` or `name`, so check each session before you act on it.

        With such a key, an empty filter or ID gets 400, so that a guest's missing ID doesn't list everybody. But if `user_id`, `email`, or `name`
        selects a person, an empty `user_id`, `tenant_id`, `address`, `device`, or `label` is ignored. A tenant key may always send an empty `tenant_id`.

        `is_current` is true for the session of the request's token. A page can have fewer than `limit` sessions, because its `data` is
        limited to 4 MiB. Keep going as long as the response has `next`.

        The node reads at most 20,000 sessions per page, including ended ones that it hasn't deleted yet, so a page can even be empty.
        With a filter, `searched_to` says how far back it got. Only a page without `next` completes a search.

        A page of a search returns within a second. A node searches up to 345,000 sessions per second. After 15 million, it slows
        down to 23,000 per second to protect other requests, and returns shorter pages. It recovers fully in 11 minutes without searches.
        A session counts about three times if it matches, or if the search is limited to a user or a tenant.
        Staff, tenants' keys, and other service keys are three groups, each with its own allowance.
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/sessions/?limit=1" -H "Authorization: Session $TOKEN"
      parameters:
        - {name: user_id, in: query, schema: {type: string, maxLength: 256}, description: "Only this user's."}
        - {name: tenant_id, in: query, schema: {type: string, maxLength: 256}, description: "Only this tenant's."}
        - {name: tenant_has_key, in: query, schema: {type: boolean, enum: [false]}, description: "Only those outside the tenants that have or had a key. Needs a key without a tenant."}
        - {name: email, in: query, schema: {type: string, minLength: 1}, description: "The session's whole `email`, ignoring the case of ASCII letters. Send `+` as `%2B`."}
        - {name: name, in: query, schema: {type: string, minLength: 1}, description: "The session's whole login `name`, ignoring the case of ASCII letters."}
        - {name: search, in: query, schema: {type: string, minLength: 1}, description: "A part of `user_id`, `email`, or `name`, ignoring case, accents, and spaces."}
        - {name: address, in: query, schema: {type: string}, description: "An IP address, a network such as `192.0.2.0/24`, or the first whole numbers of an address, such as `192.0`: of the session's last client, or of its first."}
        - {name: device, in: query, schema: {type: string}, description: "A common browser or system, such as `Safari` or `Linux`, or the beginning of one, must be a word of `device.name` or `device.label`. Any other text may be a part of those, or of `device.user_agent`. Ignores case."}
        - {name: label, in: query, schema: {type: string}, description: "A part of `device.label`, ignoring case."}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 200, default: 50}, description: "The page size."}
        - {name: cursor, in: query, schema: {type: string}, description: "The `next` field of the previous page."}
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
                  next: {type: string, description: "Pass it with the next request to get the next page."}
                  total:
                    type: integer
                    minimum: 1
                    description: |
                      The number of sessions on all pages, if the node knows it: without `tenant_id` or a
                      filter, and for a user, only if no key is limited to a tenant. It may include sessions that have just expired.
                  item_namespaces: {type: array, items: {type: string}, description: "For a key that names a user: up to 1,000 namespaces in which that user owns unlinked items, which may be a framework's logins. They aren't listed. A limited key sees only its own namespaces."}
                  foreign_namespaces: {type: array, items: {type: string}, description: "With `tenant_id` or `tenant_has_key`: namespaces in which the ID's items, linked or not, are somebody else's. `item_namespaces` omits them."}
                  doubtful_namespaces: {type: array, items: {type: string}, description: "With `tenant_id` or `tenant_has_key`: those of `item_namespaces` in which the items may be somebody else's."}
                  items_hidden: {const: true, description: "Present whenever a limited key names a user, because that user may own items in other namespaces."}
                  logged_out_at: {type: string, format: date-time, description: "For an unlimited key that names a user: the time of the last \"log out everywhere\" or `revoke-all` for that ID, if any. A limited key's logout doesn't count, nor does a `revoke-all` in one tenant."}
                  searched_to:
                    type: string
                    format: date-time
                    description: The login time of the oldest session that was read to find those that match a filter. It's omitted for a `--no-tenant` key, and for a tenant's key with `user_id`.
                  searched_share: {type: number, minimum: 0, maximum: 1, description: "The fraction of all sessions that a search read for this page. Add up the pages to show progress. It's 0 with `user_id`, `tenant_id`, or a limited key."}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      operationId: patchUserSessions
      tags: [users]
      summary: Update all of a user's sessions.
      description: |
        Needs a service key. Applies one merge patch to all of the user's live sessions. Either all of them change or none does, and no
        reader sees a partial change. `If-Match` gets 400, because each session has its own version.

        If the caller is limited to a tenant or to the user's permissions, the sessions change one at a time. After 503 `outcome_unknown`,
        send the request again.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X PATCH "$HOLDFAST/api/sessions/?user_id=ada" -H "Authorization: Bearer $KEY" --json '{"plan":"professional"}'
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
                  updated: {type: integer, minimum: 0, description: "The number of updated sessions."}
                  index: {type: integer, minimum: 0, description: "The log index of the change."}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/search/:
    post:
      operationId: searchSessions
      tags: [users]
      summary: Find sessions by a list of email addresses.
      description: |
        Needs a key without `Holdfast-Session`. Returns the live sessions that have one of the addresses, newest first, and reads the
        sessions only once for all addresses. Pages and the throttle work as in `GET /api/sessions/`: a page can be empty, so
        send the same body again as long as the response has `next`.

        A session must also match every filter in the query.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/sessions/search/ -H "Authorization: Bearer $KEY" --json '{"emails":["ada@example.com","bob@example.com"]}'
      security: [{bearer: []}]
      parameters:
        - {name: user_id, in: query, schema: {type: string, maxLength: 256}, description: "Only this user's."}
        - {name: tenant_id, in: query, schema: {type: string, maxLength: 256}, description: "Only this tenant's."}
        - {name: email, in: query, schema: {type: string, minLength: 1}, description: "The session's whole `email`, ignoring the case of ASCII letters. Send `+` as `%2B`."}
        - {name: name, in: query, schema: {type: string, minLength: 1}, description: "The session's whole login `name`, ignoring the case of ASCII letters."}
        - {name: search, in: query, schema: {type: string, minLength: 1}, description: "A part of `user_id`, `email`, or `name`, ignoring case, accents, and spaces."}
        - {name: address, in: query, schema: {type: string}, description: "An IP address, a network such as `192.0.2.0/24`, or the first whole numbers of an address, such as `192.0`: of the session's last client, or of its first."}
        - {name: device, in: query, schema: {type: string}, description: "A common browser or system, such as `Safari` or `Linux`, or the beginning of one, must be a word of `device.name` or `device.label`. Any other text may be a part of those, or of `device.user_agent`. Ignores case."}
        - {name: label, in: query, schema: {type: string}, description: "A part of `device.label`, ignoring case."}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 200, default: 50}, description: "The page size."}
        - {name: cursor, in: query, schema: {type: string}, description: "The `next` field of the previous page."}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [emails]
              additionalProperties: false
              properties:
                emails: {type: array, minItems: 1, maxItems: 1000, items: {type: string, minLength: 1}, description: "Whole addresses. The case of ASCII letters is ignored."}
                name: {type: [string, "null"], description: "Only sessions that also have this login `name`."}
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
                  next: {type: string, description: "Pass it with the next request to get the next page."}
                  searched_to: {type: string, format: date-time, description: "The login time of the oldest session that was read. It's omitted for a `--no-tenant` key, and for a tenant's key with `user_id`."}
                  searched_share: {type: number, minimum: 0, maximum: 1, description: "The fraction of all sessions that was read for this page. It's 0 with `user_id`, `tenant_id`, or a limited key."}
        default: {$ref: "#/components/responses/Problem"}
  /api/users/:
    get:
      operationId: listUsers
      tags: [users]
      summary: Find users.
      description: |
        Needs a service or support key without `Holdfast-Session`. Returns users with live sessions whose IDs begin with `prefix`,
        ignoring case, accents, spaces, and invisible characters. All other calls compare IDs exactly, so if one finds nothing, use this call
        with `whole` to find the ID that was meant.

        Users are sorted by ID, except that an exact match comes first. A page can have fewer than `limit` users, or none. Keep going as long
        as the response has `next`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/users/?prefix=AD" -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {name: prefix, in: query, schema: {type: string, maxLength: 256}, description: "If it's missing or empty, all users match."}
        - {name: whole, in: query, schema: {type: boolean, default: false}, description: "Omit IDs that are longer than `prefix`. Without `tenant_id` or a tenant's key, this also finds users who have only a history."}
        - {name: tenant_id, in: query, schema: {type: string, maxLength: 256}, description: "Only users with sessions in this tenant. Only these are counted, among the newest 256 sessions of each user. Only a limited key may send it empty."}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 200, default: 50}, description: "The page size."}
        - {name: cursor, in: query, schema: {type: string}, description: "The `next` field of the previous page."}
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
                        user_id: {type: string, description: "The user's ID."}
                        sessions: {type: integer, minimum: 0, description: Live sessions. They may include some that have just expired. 0 only with `whole`.}
                        last_login: {type: string, format: date-time, description: "When the newest session began. Absent without live sessions, or if that session may be a migrated login."}
                  next: {type: string, description: "Pass it with the next request to get the next page."}
        default: {$ref: "#/components/responses/Problem"}
  /api/people/:
    get:
      operationId: listPeople
      tags: [users]
      summary: Find the people who have a user ID.
      description: |
        Needs a service or support key without a tenant and without `Holdfast-Session`. The ID is a different person in each tenant that has or had
        a tenant key. Everywhere else, with or without a tenant, it is one person. The list also has anybody who is the only possible
        owner of some items. To select one of them in a list, a history, or
        a logout, send their `tenant_id`, or false as `tenant_has_key`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/people/?user_id=ada" -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {name: user_id, in: query, required: true, schema: {type: string, minLength: 1, maxLength: 256}}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: The people who have a live session, or one of the ID's newest 1,000 events. Without tenant keys, the list is empty.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [people]
                additionalProperties: false
                properties:
                  people:
                    type: array
                    items:
                      type: object
                      required: [tenant_has_key, sessions]
                      additionalProperties: false
                      properties:
                        tenant_has_key: {type: boolean, description: "False for the person outside the tenants with keys."}
                        tenant_id: {type: string, description: "Present if `tenant_has_key` is true."}
                        sessions: {type: integer, minimum: 0, description: "The number of live sessions."}
                        name: {type: string, description: "From the newest session that has a name or an address."}
                        email: {type: string, description: "From the same session."}
        default: {$ref: "#/components/responses/Problem"}
  /api/tenants/:
    get:
      operationId: listTenants
      tags: [users]
      summary: Find tenants with a similar ID.
      description: |
        Needs a service or support key without a tenant and without `Holdfast-Session`. Other calls compare tenant IDs exactly. This one
        returns up to 50 tenants with live sessions whose IDs match `like`, ignoring case, accents, spaces, and invisible characters.
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/tenants/?like=ACME" -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {name: like, in: query, required: true, schema: {type: string, maxLength: 256}}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: The tenants. Those with shorter IDs come first.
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
      tags: [users]
      summary: Log out everywhere.
      description: |
        Revokes all of a user's sessions, and blocks the user's earlier logins for 400 days. A login JWT is as old as its `iat` or
        `auth_time`, whichever is earlier, so a refresh token doesn't get around the block. Times are compared in whole seconds.

        A service key without `Holdfast-Session` must send `user_id`. With any other credential, `user_id` may only repeat the caller's own
        user (403). If the caller's own session ends, the response deletes its cookie.

        To keep one session, send `keep_current` with a session token (400 without one), or `keep_id` with a key and no
        `Holdfast-Session`. If `keep_id` isn't one of the user's live sessions, the response is 404 and no session ends.

        The call returns once every node rejects the sessions. If a node has just crashed or been cut off, that takes up to
        `--max-staleness`. After 14 seconds, the call returns anyway and lists the unconfirmed nodes in `missing`. Each node rejects all of
        the sessions at the same moment. If there are more than 256, their events follow over several seconds.

        Several tenants can each have a user with this ID, and `/api/people/` lists them. To log out only one of them, send a key without
        `Holdfast-Session`, and that person's `tenant_id`, or false as `tenant_has_key`. The earlier login JWTs of all of them are still blocked.

        With a tenant key or a `confined` session, only the user's sessions in that tenant end, one at a time. Login JWTs then stay valid.
        Any other token or JWT spares the `confined` sessions of other tenants. If there are some, the user's own
        sessions also end one at a time. After 503 `outcome_unknown`, some sessions may be left, so send the request again.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/sessions/invalidate-all/ -H "Authorization: Session $TOKEN" --json '{"keep_current":true}'
      parameters:
        - {name: wait, in: query, schema: {type: string, enum: [all]}, description: "Adds `applied_on` and `missing` to the response."}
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
                keep_current: {type: [boolean, "null"], description: "Keep the session whose token the request carries."}
                keep_id: {type: [string, "null"], description: The ID of the session to keep.}
                tenant_id: {type: string, minLength: 1, maxLength: 256, description: "End only the sessions in this tenant."}
                tenant_has_key: {const: false, description: "End only the sessions outside the tenants that have or had a key."}
                user_id: {type: [string, "null"], maxLength: 256, description: "The user's ID."}
      responses:
        "200":
          description: How many sessions were revoked, and the index of the write.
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
                  revoked: {type: integer, minimum: 0, description: "The number of revoked sessions."}
                  index: {type: integer, minimum: 0, description: "The log index of the change."}
                  tenants: {type: array, items: {type: string}, description: "If the cluster has tenant keys, and the call covers all tenants: those in which the user had sessions just before."}
                  without_tenant: {const: true, description: "Present with `tenants` if a session had no tenant."}
                  item_namespaces: {type: array, items: {type: string}, description: "For a key that names a user: up to 1,000 namespaces in which that user owns unlinked items, which may be a framework's logins. They aren't deleted. A limited key sees only its own namespaces."}
                  foreign_namespaces: {type: array, items: {type: string}, description: "With `tenant_id` or `tenant_has_key`: namespaces in which the ID's items, linked or not, are somebody else's. `item_namespaces` omits them."}
                  doubtful_namespaces: {type: array, items: {type: string}, description: "With `tenant_id` or `tenant_has_key`: those of `item_namespaces` in which the items may be somebody else's."}
                  items_hidden: {const: true, description: "Present whenever a limited key names a user, because that user may own items in other namespaces."}
                  applied_on: {type: array, items: {type: string}, description: "With ?wait=all: IDs of the members that have applied the write."}
                  missing: {type: array, items: {type: string}, description: "With ?wait=all: members that are down or reject reads. Without it, this is only present if the call took 14 seconds: these nodes may still accept the sessions, for at most `max_staleness`."}
        default: {$ref: "#/components/responses/Problem"}
  /api/users/erase/:
    post:
      operationId: eraseOwnUser
      tags: [users]
      summary: Erase a user of your app.
      description: |
        Needs a service key without `Holdfast-Session`. Logs the user out everywhere, and deletes their sessions, events, login
        history, and items. If `done` is false, repeat the request. An ID without any data is a success. The audit trail records
        each call with its key.

        A tenant key erases its tenant's user. Any other key erases the user outside the tenants that have or had a key, so apps
        with plain keys share their users. The call reaches only the items in the key's namespaces. For a plain key, those are all
        that no tenant's valid key lists.

        With tenant keys, the request fails with 409 `change_refused`, before any change, in two cases:

        - Some of those items could be another person's. Delete the user's items by their owner first, but only in namespaces that
          no other app uses. If the request fails again, ask an operator.
        - A node doesn't respond, and its keys file could change whose the data is. Retry when the node is back.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/users/erase/ -H "Authorization: Bearer $KEY" --json '{"user_id":"eve"}'
      security: [{bearer: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [user_id]
              additionalProperties: false
              properties:
                user_id: {type: string, maxLength: 256, description: "The user's ID."}
                owners: {type: [array, "null"], maxItems: 16, items: {type: string}, description: "The owners whose items are deleted, instead of `user_id`. Items that are linked to the user's sessions are always deleted."}
      responses:
        "200":
          description: Whether the erasure is complete.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [done]
                additionalProperties: false
                properties:
                  done: {type: boolean, description: "False if time ran out. The same request then continues."}
                  missing: {type: array, items: {type: string}, description: "Only after 14 seconds: nodes that may still accept the sessions, for at most `max_staleness`."}
        default: {$ref: "#/components/responses/Problem"}
  /api/sessions/by-id/{id}/:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}, description: "The session's ID. For IDs pasted by people, surrounding white space, upper case and a complete session token are accepted. Programs must not send the token, because proxies log paths."}
    get:
      operationId: getSessionByID
      tags: [users]
      summary: Get a session by its ID.
      description: |
        A session token, or `Holdfast-Session`, can read its own user's sessions. A service key without `Holdfast-Session`, or a support
        key, can read any session. Other users' sessions, unknown IDs, and invalid IDs all get 404.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/sessions/by-id/$ID/ -H "Authorization: Bearer $KEY"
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
      tags: [users]
      summary: Label a session or update its data.
      description: |
        With a session token, or `Holdfast-Session`, the body is `{"label":"…"}` and names one of the user's devices; null removes the
        label. With a service key and no `Holdfast-Session`, the body is a merge patch for `data`. In both cases, `If-Match` refers to the
        version of `data`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X PATCH $HOLDFAST/api/sessions/by-id/$ID/ -H "Authorization: Session $TOKEN" --json '{"label":"Work laptop"}'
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
      tags: [users]
      summary: Revoke a session by its ID.
      description: |
        A session token, or `Holdfast-Session`, can revoke only its own user's sessions; any other ID gets 404. A service key without
        `Holdfast-Session`, or a support key, can revoke any session.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X DELETE $HOLDFAST/api/sessions/by-id/$ID/ -H "Authorization: Session $TOKEN"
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
      tags: [tokens]
      summary: Get a short-lived JWT.
      description: |
        Returns a JWT with which other services can identify the session's user. Needs a session token, or a service key with
        `Holdfast-Session`. The node signs the JWT and stores nothing. The call counts as activity unless `Holdfast-Touch` is `no`.

        The JWT is signed with ES256. Its header has the `typ` `holdfast+jwt`, and a `kid` from `/.well-known/jwks.json`. Its claims are
        `iss` (`--token-issuer`), `sub` (the user ID), `aud`, `iat`, `exp`, `jti`, `sid` (the session ID), `tenant_id`, `acr`, `amr`,
        `auth_time`, `act` (the impersonating staff member, as `{"sub"}`), `data`, and `confined`. Empty claims are omitted.
        `confined` is `true` if a tenant's key created the session. Accept such a JWT only if you expect its `tenant_id`.

        The JWT stays valid until `exp`, even after a logout. Holdfast itself never accepts it. The audience can't be an application in
        `--auth-apps`, and only `/auth/check` issues the claims `app`, `email`, and `groups`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/tokens/ -H "Authorization: Session $TOKEN" --json '{"audience":"orders"}'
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
                  description: "Fields of the session's data to copy into the `data` claim. Only those in `--protected-keys` are allowed. The JWT is limited to 4 KiB."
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
                  expires_at: {type: string, format: date-time, description: "When it expires."}
                  expires_in: {type: integer, minimum: 0, description: "Seconds until `expires_at`. Use it instead of a clock that may be wrong."}
        default: {$ref: "#/components/responses/Problem"}
  /api/items/{namespace}/:
    get:
      operationId: listItems
      tags: [items]
      summary: List keys.
      description: |
        Returns the keys of a namespace's live items, or of one owner's, in byte order. A page can have fewer than `limit` keys, or none.
        Keep going as long as the response has `next`.
      x-after: putItem
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/items/carts/?owner=ada" -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {name: owner, in: query, schema: {type: string, minLength: 1, maxLength: 256}, description: "Only this owner's items."}
        - {name: values, in: query, schema: {type: boolean}, description: "Also return the items. A page then ends once its values total 1 MiB."}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 200, default: 50}, description: "The page size."}
        - {name: cursor, in: query, schema: {type: string}, description: "The `next` field of the previous page, or any text after which the keys should begin."}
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
                  values:
                    type: array
                    description: With `values=true`, the item of each key, in the same order.
                    items:
                      type: object
                      required: [value, content_type, etag, ttl]
                      additionalProperties: false
                      properties:
                        value: {type: string, contentEncoding: base64}
                        content_type: {type: string}
                        etag: {type: string}
                        ttl: {type: integer, description: The remaining seconds.}
                        session_id: {type: string, description: "The linked session, if any."}
                  next: {type: string, description: "Pass it with the next request to get the next page."}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: putItems
      tags: [items]
      summary: Put up to 512 items.
      description: |
        Meant for imports. Each item is a separate write, like a `PUT`, but cheaper than a separate call. Readers may see some of the items
        before the others. If one item is invalid, none is written.

        `If-None-Match: *` only creates items, and `If-Match: *` only replaces them. An item that fails its condition gets the result 412.
        Any other error applies to the whole call, so send it again.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/items/carts/ -H "Authorization: Bearer $KEY" \
              --json '{"items":[{"key":"cart-8","value":"WyJsYW1wIl0=","ttl":3600,"owner":"grace"}]}'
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
                      owner: {type: string, maxLength: 256, description: "The item's owner."}
                      content_type: {type: string, maxLength: 256, description: "The value's media type."}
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
      tags: [items]
      summary: Delete an owner's items.
      description: |
        Deletes all of an owner's items in the namespace. They all disappear at the same moment, however many there are.
        Like "log out everywhere", the call returns once no node serves them. If a node has just failed, that takes up to `--max-staleness`.

        With `all=true` instead of `owner`, the call deletes every item in the namespace, and doesn't count them. Their linked sessions
        then end in the background, with the reason `revoke_all`.
      x-after: putItem
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X DELETE "$HOLDFAST/api/items/carts/?owner=ada" -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {name: owner, in: query, schema: {type: string, minLength: 1, maxLength: 256}, description: "Required without `all`."}
        - {name: all, in: query, schema: {type: boolean}, description: "Delete all items of the namespace."}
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
                required: [index]
                additionalProperties: false
                properties:
                  deleted: {type: integer, minimum: 0, description: "The number of deleted items; missing with `all`."}
                  missing: {type: array, items: {type: string}, description: "Only if the call took 14 seconds: the nodes that may still serve the items."}
                  index: {type: integer, minimum: 0, description: "The log index of the change."}
        default: {$ref: "#/components/responses/Problem"}
  /api/items/{namespace}/{key}/:
    get:
      operationId: getItem
      tags: [items]
      summary: Get an item.
      description: |
        A session store sends `Holdfast-Touch: yes` when it reads the session of the visitor's own browser. If the item is linked, the read
        then counts as activity of its session, and updates the device. It doesn't extend the item, and waits for no write, with one
        exception: under `--client-change revoke`, a suspicious client ends the login, and the response is 404.
      x-after: putItem
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/items/carts/cart-7/ -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/IfNoneMatch"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
        - {name: Holdfast-Touch, in: header, description: "With `yes`, the read counts as activity of a linked session.", schema: {type: string, enum: ["yes", "no"], default: "no"}}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
      responses:
        "200":
          description: The value, with the content type with which it was stored (by default `application/octet-stream`).
          headers:
            ETag: {$ref: "#/components/headers/ItemETag"}
            Holdfast-TTL: {$ref: "#/components/headers/TTL"}
            Holdfast-Session-Id: {$ref: "#/components/headers/LinkedSession"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content: {"*/*": {}}
        "304":
          description: The item has a version listed in If-None-Match.
          headers:
            ETag: {$ref: "#/components/headers/ItemETag"}
            Holdfast-TTL: {$ref: "#/components/headers/TTL"}
            Holdfast-Session-Id: {$ref: "#/components/headers/LinkedSession"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: putItem
      tags: [items]
      summary: Create or replace an item.
      description: |
        The body is the value: any bytes, up to 512 KiB. `If-None-Match: *` only creates the item, and `If-Match` only
        replaces it. If the condition fails, the response is 412 `version_conflict`. Writes get 503 `upgrade_pending` until all members support items.

        With `Holdfast-Login`, the item is linked to a session of that user in the key's tenant, and whatever ends one ends the other. A new login
        counts toward the user's limit, so the response may be `session_limit`. Later puts keep the link, with or without the header, until the
        owner or the user changes. A put or a touch from a suspicious client causes an event, and under `--client-change revoke`, it ends the login and fails.

        To give a login a new key, put the new key with `Holdfast-Login: user=ada&replaces=OLD_KEY&session=ID`, where ID is the `Holdfast-Session-Id`
        that you read with the old key. If that session has ended, the response is 404, and nothing changes. Otherwise, the session moves, the old key
        is deleted, and the response has `Holdfast-Moved`. If another request has moved it first, the same user gets a second session, and may exceed
        the limit by four. Without `session`, the old item stays for up to a minute, so delete it yourself.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X PUT $HOLDFAST/api/items/carts/cart-7/ -H "Authorization: Bearer $KEY" \
              -H 'Holdfast-TTL: 3600' -H 'Holdfast-Owner: ada' --json '["book"]'
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/TTL"}
        - {$ref: "#/components/parameters/Owner"}
        - {$ref: "#/components/parameters/OwnerQuery"}
        - {$ref: "#/components/parameters/Login"}
        - {$ref: "#/components/parameters/ClientIP"}
        - {$ref: "#/components/parameters/ClientUserAgent"}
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
      tags: [items]
      summary: Delete an item.
      description: |
        The response is 204 even if the item doesn't exist, unless you send `If-Match`, which then gets 412.
      x-after: putItem
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X DELETE $HOLDFAST/api/items/carts/cart-7/ -H "Authorization: Bearer $KEY"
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
          description: The item does not exist anymore.
          headers:
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
        default: {$ref: "#/components/responses/Problem"}
  /api/items/{namespace}/{key}/touch/:
    post:
      operationId: touchItem
      tags: [items]
      summary: Extend an item's lifetime.
      description: |
        Sets a new time to live without sending the value. The ETag doesn't change.
      x-after: putItem
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/api/items/carts/cart-7/touch/ -H "Authorization: Bearer $KEY" -H 'Holdfast-TTL: 7200'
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
  /api/items/{namespace}/{key}/link/:
    post:
      operationId: linkItem
      tags: [items]
      summary: Link an existing login to a session.
      description: |
        Creates the session regardless of the user's limit, and leaves the item's value and ETag unchanged. The user defaults to the item's owner.
        An item is skipped if it's already linked, has no user, is empty, or expires within a minute.
      x-after: putItem
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/api/items/carts/cart-7/link/ -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/Namespace"}
        - {$ref: "#/components/parameters/ItemKey"}
        - {$ref: "#/components/parameters/Login"}
        - {$ref: "#/components/parameters/IfItemMatch"}
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/ConsistencyQuery"}
        - {$ref: "#/components/parameters/Index"}
      responses:
        "200":
          description: The item exists.
          headers:
            ETag: {$ref: "#/components/headers/ItemETag"}
            Holdfast-TTL: {$ref: "#/components/headers/TTL"}
            Holdfast-Session-Id: {$ref: "#/components/headers/LinkedSession"}
            Holdfast-Index: {$ref: "#/components/headers/Index"}
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
            Set-Cookie: {$ref: "#/components/headers/SetCookie"}
          content:
            application/json:
              schema:
                type: object
                required: [adopted, index]
                additionalProperties: false
                properties:
                  adopted: {type: integer, minimum: 0, maximum: 1, description: "1 if the call has created a session."}
                  index: {type: integer, minimum: 1, description: "The log index of the change."}
        default: {$ref: "#/components/responses/Problem"}

  /api/items/{namespace}/{key}/take/:
    post:
      operationId: takeItem
      tags: [items]
      summary: Read and delete an item.
      description: |
        Only one of several concurrent callers gets the item, which suits one-time codes. A retry with the same `Idempotency-Key` gets the
        same value for ten minutes, or until 64 MiB of other items have been taken. After that, it gets 409 `idempotency_conflict`.
      x-after: putItem
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/api/items/carts/cart-7/take/ -H "Authorization: Bearer $KEY"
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
      tags: [items]
      summary: Increment a counter.
      description: |
        Adds `by` to an integer, exactly once. If the item doesn't exist, it's created with the value `by`, and with this call's TTL and
        owner. Later calls don't extend its lifetime. The value must stay between -(2^53 - 1) and 2^53 - 1. If the item isn't an integer,
        the response is 400.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/api/items/attempts/ada/increment/ -H "Authorization: Bearer $KEY" -H 'Holdfast-TTL: 300'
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
            Holdfast-Session-Id: {$ref: "#/components/headers/LinkedSession"}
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
      tags: [users]
      summary: Count sessions and items.
      description: |
        Needs a service key without `Holdfast-Session`. `created`, `revoked`, and `expired` count sessions since the cluster was formed.
        Sessions that have expired, or that an identity provider has ended, count as live until the sweep removes them, usually within a second.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/api/stats/ -H "Authorization: Bearer $KEY"
      security: [{bearer: []}]
      parameters:
        - {name: stores, in: query, description: "Also list the session stores.", schema: {type: boolean}}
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
                  revoked: {type: integer, minimum: 0, description: "The number of revoked sessions."}
                  expired: {type: integer, minimum: 0, description: "The number of expired sessions."}
                  events: {type: integer, minimum: 0}
                  database_bytes: {type: integer, minimum: 0, description: Size of this node's database file.}
                  stores:
                    type: array
                    description: "With `?stores=true`: the namespaces that have a linked item among their first 10,000."
                    items:
                      type: object
                      required: [namespace]
                      properties:
                        namespace: {type: string, description: "The store's namespace."}
                        tenant_id: {type: string, description: "The tenant of that item's session."}
        default: {$ref: "#/components/responses/Problem"}
  /api/audit/:
    get:
      operationId: listAudit
      tags: [keys]
      summary: Read the audit trail.
      description: |
        Needs an operator key. Returns administrative changes and who made them, oldest first. Holdfast writes an entry before each change.
        If the change is rejected or fails, a second entry with the same `request_id` has the reason in `failure`. Entries are kept for 400
        days, up to 100,000 of them.
      x-after: sweep
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/api/audit/?action=cluster.sweep&limit=1" -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: action, in: query, schema: {type: string}, description: "An action, such as `node.remove`, or a group of actions, such as `node.`."}
        - {name: key, in: query, schema: {type: string}, description: The name of a key.}
        - {name: user_id, in: query, schema: {type: string}, description: "The person who has used the console, or whose session was sent with the key."}
        - {name: target, in: query, schema: {type: string}, description: "The node, session, or user that was changed. A user also matches the changes to their sessions."}
        - {name: after, in: query, schema: {type: string}, description: "Only entries after the one with this ID. IDs are microseconds since 1970, so a time works too."}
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
                  next: {type: string, description: "Pass it with the next request to get the next page."}
                  keyed_tenants: {type: array, items: {type: string}, description: "The tenants on this page that have or had a tenant key. Present if the cluster has tenant keys."}
        default: {$ref: "#/components/responses/Problem"}
  /auth/check/:
    get:
      operationId: checkRequest
      tags: [forward-auth]
      summary: Check a visitor's request.
      description: |
        Tells a reverse proxy whether a visitor is logged in to an application, and who they are. Needs `--auth-apps`, and must come from an
        address in `--trusted-proxies`. The proxy forwards the visitor's headers, and the cookie identifies the user. The check counts
        as activity. A list is satisfied by any one of its entries, and an unknown parameter is an error.

        Without a suitable session, a page navigation gets 302, and any other request gets 401. A missing group, address, or tenant, a write from
        another site, a path with a dot segment, and an `X-Auth-Request-` header that the proxy wouldn't replace get 403.

        The parameter `proxy` says how the proxy describes the visitor's request. The check ignores the headers of the other forms.

        - Without it, the proxy sets `X-Forwarded-Method`, `X-Forwarded-Uri`, and `X-Forwarded-Host`.
        - With `proxy=ingress-nginx`, it sets `X-Original-Method` and `X-Original-URL`, and gets 401 instead of 302. Add the same parameter to
          `/auth/login` in `auth-signin`, so that the login responds with 401 to anything but a page navigation.
        - For Envoy, the URL ends with `&proxy=envoy&uri=`, and Envoy appends the visitor's path and query. The request has the visitor's
          `Host` and method, which may be any method.

        With either value, a path with an empty first segment, or with a letter or digit that is encoded twice, gets 403 instead of 200.
      x-after: finishLogin
      x-codeSamples:
        - lang: Shell
          source: |
            curl -b jar "$HOLDFAST/auth/check?app=demo" -H 'X-Forwarded-Method: GET' -H 'X-Forwarded-Uri: /orders'
      security: [{sessionCookie: []}, {sessionCookieInsecure: []}]
      parameters:
        - {name: app, in: query, required: true, description: "The application's name in `--auth-apps`.", schema: {type: string}}
        - {name: groups, in: query, description: Comma-separated groups., schema: {type: string}}
        - {name: emails, in: query, description: "Comma-separated email addresses, or `@` and a domain. A colon may stand for `@`.", schema: {type: string}}
        - {name: tenant, in: query, description: "Comma-separated tenant IDs, or `*` for any. A `confined` session with a tenant passes only if that tenant is named.", schema: {type: string}}
        - {name: acr, in: query, description: Comma-separated levels of the login., schema: {type: string}}
        - {name: max_age, in: query, description: "How long ago the user may have authenticated, such as `15m`; at least `10s`.", schema: {type: string}}
        - {name: bearer, in: query, description: "`allow` accepts a JWT of the provider in `Authorization` instead of the cookie. Needs `--auth-bearer-audiences`.", schema: {type: string}}
        - {name: preflight, in: query, description: "`allow` lets CORS preflights pass without a session, with empty identity headers.", schema: {type: string}}
        - {name: redirect, in: query, description: "`false` turns 302 into 401 with the same `Location`, for nginx.", schema: {type: boolean}}
        - {name: proxy, in: query, description: "`ingress-nginx` or `envoy`.", schema: {type: string}}
        - {name: uri, in: query, description: "Only right after `proxy=envoy`. The rest of the URL is the visitor's path and query, and sets no parameters.", schema: {type: string}}
        - {name: X-Original-Method, in: header, description: "The method of the visitor's request. Required with `proxy=ingress-nginx`.", schema: {type: string}}
        - {name: X-Original-URL, in: header, description: "Its whole URL. Required with `proxy=ingress-nginx`.", schema: {type: string}}
        - {name: X-Forwarded-Method, in: header, description: "The method of the visitor's request. Required without `proxy`.", schema: {type: string}}
        - {name: X-Forwarded-Uri, in: header, description: "Its path and query. Required without `proxy`.", schema: {type: string}}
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
            X-Auth-Request-Preferred-Username: {description: "The login name, which users can often change.", schema: {type: string}}
            X-Auth-Request-Claim-1: {description: "The first claim in `--auth-claims`, if there is one. The headers up to `-4` have the others.", schema: {type: string}}
            X-Auth-Request-Groups: {description: "Comma-separated groups. A comma within a name is written `%2C`.", schema: {type: string}}
            X-Auth-Request-Tenant: {description: The tenant ID., schema: {type: string}}
            X-Auth-Request-Access-Token: {description: "The provider's access token, with `Holdfast-Key`.", schema: {type: string}}
            Authorization: {description: "`Bearer` and a short-lived JWT with the claims `app`, `email`, `preferred_username`, `groups`, and `claims`.", schema: {type: string}}
            Cookie: {description: The visitor's cookies without those of Holdfast., schema: {type: string}}
        "302": {$ref: "#/components/responses/Redirect"}
        default: {$ref: "#/components/responses/PageOrProblem"}
  /auth/login/:
    get:
      operationId: beginLogin
      tags: [forward-auth]
      summary: Begin a login.
      description: |
        Sends the browser to the identity provider, to log in to the application at the request's host.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -c jar "$APP/auth/login?rd=/orders"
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
      tags: [forward-auth]
      summary: Finish a login.
      description: |
        The identity provider sends the browser here. The node creates the session, sets its cookie, and redirects to where the login began.
      x-after: beginLogin
      x-codeSamples:
        - lang: Shell
          source: |
            curl -b jar -c jar "$APP/auth/callback?code=$CODE&state=$STATE"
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
      tags: [forward-auth]
      summary: Log out by link.
      description: |
        Logs the user out if they followed a link on the application's own pages. Otherwise, it shows a button to confirm.
      x-after: finishLogin
      x-codeSamples:
        - lang: Shell
          source: |
            curl -b jar $APP/auth/logout
      security: [{sessionCookie: []}, {sessionCookieInsecure: []}, {}]
      responses:
        "200": {$ref: "#/components/responses/Page"}
        default: {$ref: "#/components/responses/PageOrProblem"}
    post:
      operationId: logOut
      tags: [forward-auth]
      summary: Log out by form.
      description: |
        Revokes the session in the cookie, and makes the browser's next login ask for the password. With `--auth-oidc-logout`, it also
        revokes the login's other sessions, and sends the browser to the provider's logout page.
      x-after: finishLogin
      x-codeSamples:
        - lang: Shell
          source: |
            curl -b jar -c jar -X POST $APP/auth/logout
      security: [{sessionCookie: []}, {sessionCookieInsecure: []}, {}]
      responses:
        "200": {$ref: "#/components/responses/Page"}
        "303": {$ref: "#/components/responses/Redirect"}
        default: {$ref: "#/components/responses/PageOrProblem"}
  /cluster/status/:
    get:
      operationId: getClusterStatus
      tags: [cluster]
      summary: Get the cluster's status.
      description: |
        Needs an operator key. Returns the leader, and the state of each member.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/status -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      responses:
        "200":
          description: The members. For an unreachable member, only the values that other nodes know are set.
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
      tags: [cluster]
      summary: Check the cluster for problems.
      description: |
        Needs an operator key. Returns those findings of `holdfast doctor` that a node can make by itself, about the members, webhooks, and
        backups. They describe the cluster as this node sees it, even without a leader or a majority. Without a leader, there are none about
        webhooks.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/findings/ -H "Authorization: Bearer $OPERATOR_KEY"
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
                  summary: {type: string, description: "One or two short sentences, such as `Healthy. The cluster tolerates one more node failure.`"}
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
                        webhook_id: {type: string, description: The webhook that the finding is about.}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/timeline/:
    get:
      operationId: getTimeline
      tags: [cluster]
      summary: Get the cluster's timeline.
      description: |
        Needs an operator key. Returns what has happened to the cluster, newest first: leader changes and how long writes paused; nodes that
        failed, came back, joined, or left; full and lost disks; backups, restores, and key rotations. The leader records these events every
        two seconds, and keeps about 600 of them for up to 7 days. The node responds from its own copy, so it needs no leader.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/timeline/ -H "Authorization: Bearer $OPERATOR_KEY"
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
                  complete_since: {type: string, format: date-time, description: "No event since then is missing."}
                  elections: {type: integer, minimum: 0, description: "Changes of the leader since `since`, also beyond `limit`."}
                  longest_pause_ms: {type: integer, minimum: 0, description: The longest `pause_ms` since `since`.}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/figures/:
    get:
      operationId: getFigures
      tags: [cluster]
      summary: Get data for live charts.
      description: |
        Needs an operator key. Returns the last 15 minutes of rates and latencies. A node without `--console-addr` responds with 404. All
        nodes take a point every two seconds, at the same times, so a client can switch nodes. A node that has just started gets earlier
        points from the others.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/figures/ -H "Authorization: Bearer $OPERATOR_KEY"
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
      tags: [cluster]
      summary: Promote a member.
      description: |
        Needs an operator key. Makes a member a voter. A reader, a lagging node, and an unreachable node can't be promoted, even with `force`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST "$HOLDFAST/cluster/nodes/n3/promote/?dry_run=true" -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: The node's ID.}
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
      tags: [cluster]
      summary: Demote a member.
      description: |
        Needs an operator key. The member loses its vote, keeps serving reads, and isn't promoted automatically. If it's the leader, it
        transfers leadership first.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST "$HOLDFAST/cluster/nodes/n3/demote/?dry_run=true" -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: The node's ID.}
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
      tags: [cluster]
      summary: Drain and stop a member.
      description: |
        Needs an operator key. Has the same effect as SIGTERM: the node reports that it isn't ready, waits for the load balancer, transfers
        leadership, finishes its requests, and exits. It stays a member. The call returns once draining has begun.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST "$HOLDFAST/cluster/nodes/n3/drain/?dry_run=true" -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: The node's ID.}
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
      tags: [cluster]
      summary: Remove a member.
      description: |
        Needs an operator key. The removed node logs this and exits. If it's the leader, it transfers leadership first. The last voter can't
        be removed.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X DELETE "$HOLDFAST/cluster/nodes/n3/?dry_run=true" -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: The node's ID.}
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
      tags: [cluster]
      summary: Transfer leadership.
      description: |
        Needs an operator key. Without `to`, the voter with the most recent log becomes the leader. It works while the leader is slow: if
        the audit entry can't be committed within half a second, the leader checks the key, and the new leader writes the entry before the
        response. If that fails, too, the response has `audit_pending`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST "$HOLDFAST/cluster/transfer-leadership/?dry_run=true" -H "Authorization: Bearer $OPERATOR_KEY"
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
                to: {type: string, description: The ID of a healthy voter.}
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
      tags: [keys]
      summary: Rotate the cluster key.
      description: |
        Needs an operator key. Runs one step of a rotation on every member. `holdfast cluster-key rotate` runs all three:

        1. `install` makes every member accept a second key.
        2. `use` makes every member sign with the new key. It gets 409 `change_refused` unless every member has that key.
        3. `remove` deletes the old key. It gets 409 `change_refused` unless every member signs with the new key.

        Each member writes its own key file first. A member that is down counts as missing. Repeating a completed step succeeds. To continue
        an interrupted rotation, start again with `install`, which then doesn't generate another key. Responses and logs contain only the
        keys' names, never the keys.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/cluster/key/install/ -H "Authorization: Bearer $OPERATOR_KEY"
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
                  done: {type: array, items: {type: string}, description: IDs of the members that have completed the step.}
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
      tags: [keys]
      summary: Create a login link for the console.
      description: |
        Needs an operator or support key. The first browser that opens the link within 15 minutes is logged in to the web console with that
        key's permissions. The console's own address also serves this call. The response is 503 `no_leader` without a majority, and 404 if
        the node has no console.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/login/links/ -H "Authorization: Bearer $OPERATOR_KEY"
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
                  expires_at: {type: string, format: date-time, description: "When it expires."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/sessions/revoke-all/:
    post:
      operationId: revokeAllSessions
      tags: [users]
      summary: Log everyone out.
      description: |
        Needs an operator key. Revokes all sessions, or those of one tenant or time window, with one write and one audit
        entry. Like "log out everywhere", it returns once no node accepts the sessions. Their `revoked` events follow at the pace of the
        webhooks, and counts include the sessions until then.

        Whatever the time window, earlier login JWTs (the tenant's, with `tenant_id`) can't create sessions afterward. Short-lived JWTs last
        until they expire.

        Unlinked sessions that frameworks keep in items or Redis values aren't covered. `untouched` names the namespaces that may have some,
        because they have an unlinked item, or too many items to check in three seconds. `empty_items` and
        `empty_redis` empty them completely, whatever the tenant and the time window.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/sessions/revoke-all/ -H "Authorization: Bearer $OPERATOR_KEY" --json '{"tenant_id":"acme"}'
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/DryRun"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                tenant_id: {type: string, minLength: 1, description: "The tenant's ID."}
                created_after: {type: string, examples: ["2026-12-24T18:00Z"], description: Includes this time. It needs a time zone.}
                created_before: {type: string, examples: ["2026-12-25T09:00Z"], description: Excludes this time. It needs a time zone.}
                empty_items: {type: [array, "null"], maxItems: 1000, items: {type: string}, description: Namespaces of items.}
                empty_redis: {type: [array, "null"], maxItems: 1000, items: {type: string}, description: Namespaces of Redis values.}
      responses:
        "200":
          description: What was revoked, or would be.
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
                  index: {type: integer, minimum: 0, description: "The log index of the change."}
                  emptied: {$ref: "#/components/schemas/Namespaces"}
                  untouched: {$ref: "#/components/schemas/Namespaces"}
                  unchecked: {type: array, items: {type: string}, description: "Those of `untouched.items` that had too many items to check. All that were checked are linked."}
                  missing: {type: array, items: {type: string}, description: "Only after 14 seconds: nodes that may still accept the sessions, for at most `max_staleness`."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/users/erase/:
    post:
      operationId: eraseUser
      tags: [users]
      summary: Erase users.
      description: |
        Needs an operator key. Logs the user out everywhere, in all tenants, and deletes their events, login history, and
        the items they own in any namespace. Only the time of the logout stays. If `done` is false, repeat the request.
        `tenant_id`, `tenant_has_key`, and `namespaces` limit the erasure.

        With tenant keys, the request fails with 409 `change_refused`, before any change, if it would have to guess:

        - The ID may be several people. Send `tenant_id`, `tenant_has_key`, or `all_tenants`. A dry run returns `separate_tenants` instead.
        - Some items could be another person's, or a node doesn't report its keys file. Send `namespaces`, or `["none"]` to keep all items.
          Naming a namespace also deletes the items of anybody else with the ID there.
        - `namespaces` names one that only other apps' keys have. Remove it.

        The request also gets 409 if `tenant_id` seems mistyped: that tenant has no key, no sessions, and no events of the ID, but the ID has data
        elsewhere. A repeated erasure succeeds, and so does one for an ID without any data.

        To erase up to 100 users at once, send `user_ids`. The response then has `users`, with one result for each, in the same order. A user whose
        ID is invalid or would get 409 is skipped, and gets `code` and `detail` instead. Each user has an entry in the audit trail.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/users/erase/ -H "Authorization: Bearer $OPERATOR_KEY" --json '{"user_id":"ada"}'
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {$ref: "#/components/parameters/DryRun"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                user_id: {type: string, maxLength: 256, description: "The user's ID. Required, unless you send `user_ids`."}
                user_ids: {type: array, minItems: 1, maxItems: 100, uniqueItems: true, items: {type: string}, description: "Several users, instead of `user_id` and `owners`."}
                owners: {type: [array, "null"], maxItems: 16, items: {type: string}, description: The person's other IDs as an owner of items.}
                tenant_id: {type: string, minLength: 1, maxLength: 256, description: "Only the sessions and events of this tenant. Earlier login JWTs then keep working."}
                tenant_has_key: {const: false, description: "Only the sessions and events outside the tenants that have or had a key."}
                namespaces: {type: array, minItems: 1, items: {type: string}, description: "Only the items in these namespaces. For one person, the default is those whose items are surely theirs."}
                all_tenants: {type: boolean, description: "Without `tenant_id` and `tenant_has_key`: erase the ID even if it may be several people."}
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
                if: {not: {required: [users]}}
                then: {required: [sessions, items, events, tenants, done]}
                additionalProperties: false
                properties:
                  sessions: {type: integer, minimum: 0}
                  items: {type: integer, minimum: 0, description: Includes the copies of taken items.}
                  events: {type: integer, minimum: 0}
                  impersonation_events: {type: integer, minimum: 1, description: "Events of users whom the person impersonated. They stay, but lose their `device`."}
                  tenants: {type: array, items: {type: string}, description: The tenants of these sessions and events.}
                  without_tenant: {type: boolean, description: True if some of them have no tenant.}
                  namespaces: {type: array, items: {type: string}, description: The namespaces of these items.}
                  untouched_namespaces: {type: array, items: {type: string}, description: "Namespaces outside the limits in which the same owners have items that aren't linked to the ID's sessions."}
                  doubtful_namespaces: {type: array, items: {type: string}, description: "Those of `untouched_namespaces` in which the items may be somebody else's."}
                  foreign_namespaces: {type: array, items: {type: string}, description: "Those of `untouched_namespaces` in which the items are somebody else's."}
                  separate_tenants: {type: array, items: {type: string}, description: "Only in a dry run, if the ID may be several people: the tenants with their own keys in which it occurs."}
                  done: {type: boolean}
                  missing: {type: array, items: {type: string}, description: "Only after 14 seconds: nodes that may still accept the sessions, for at most `max_staleness`."}
                  users: {type: array, items: {type: object}, description: "The only field in the response to `user_ids`. Each result has the fields above, or `code` and `detail`."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/finish-upgrade/:
    post:
      operationId: finishUpgrade
      tags: [cluster]
      summary: Finish an upgrade now.
      description: |
        Needs an operator key. Raises the feature level to that of the members' release, after which you can't roll back. The leader does this by
        itself once every member has run for 24 hours. The response is 409 while a member is down or runs an older release. You can repeat the request.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/cluster/finish-upgrade/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      responses:
        "200":
          description: The upgrade is finished.
          headers:
            Holdfast-Node: {$ref: "#/components/headers/Node"}
            Holdfast-Request-ID: {$ref: "#/components/headers/RequestID"}
          content:
            application/json:
              schema:
                type: object
                required: [feature_level]
                additionalProperties: false
                properties:
                  feature_level: {type: integer, minimum: 0, description: "The cluster's feature level."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/sweep/:
    post:
      operationId: sweep
      tags: [cluster]
      summary: Remove expired data now.
      description: |
        Needs an operator key. The leader does this by itself every `--sweep-interval`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/cluster/sweep/ -H "Authorization: Bearer $OPERATOR_KEY"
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
                  expired: {type: integer, minimum: 0, description: "The number of expired sessions."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/snapshot/:
    get:
      operationId: saveSnapshot
      tags: [backups]
      summary: Download a new backup.
      description: |
        Needs a backup or operator key. The backup is a consistent copy at the index in the response's header, with every write that was acknowledged
        before the call. It contains no tokens. It ends with its own SHA-256, so you can detect an incomplete download.

        The response begins once the backup is complete, which takes longer for more data. After that, the client may pause for up to 30
        seconds. The response is 503 `overloaded` while other backups are being downloaded, and 507 `disk_low` if the node has no space for
        the backup.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/snapshot/ -H "Authorization: Bearer $OPERATOR_KEY" -o holdfast.archive
      security: [{bearer: []}]
      responses:
        "200":
          description: The backup, with its length.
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
      tags: [backups]
      summary: Restore a backup.
      description: |
        Needs an operator key. The body is an unencrypted backup, of any size that fits on the node's disk. The upload may pause for up to 30
        seconds. The node reads the whole backup first. If it's incomplete, altered, from a later release, or not a backup, the response is
        400 `invalid_request` with the reason, and nothing changes.

        **If the cluster has had sessions**, each live session that is also in the backup gets the backup's data and label, and a higher
        `version`. Its token, timeouts, and activity don't change. Revoked sessions stay revoked, and newer sessions don't change. For each
        user, the later "log out everywhere" applies. Items revert if they still have the same owner. Redis values and items without
        an owner revert only with `sessions=revert`, **which can undo logouts**. Other values of `sessions` are rejected.

        **If the cluster has never had a session**, `sessions` must be `all` or `none`. With `all`, every unexpired session is restored with its token,
        **even if its user has logged out since the backup**. With `none`, only the times of "log out everywhere" are restored, and everyone
        must log in again. With `keys=all`, the backup's API keys return after the sessions, **even those revoked since the backup**. You can add
        it by repeating a finished restore. A key that this cluster has revoked stays revoked.

        The cluster keeps serving requests during the restore. Afterward it has a new cluster ID, so an earlier `Holdfast-Index` has no effect.
        The restore stops waiting for a node that falls two seconds behind. That node may respond with 503 `stale_node` until it catches up.
        The restore continues if the client disconnects. If it was interrupted (503), repeat the call on any node to continue.
      x-after: saveSnapshot
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X PUT $HOLDFAST/cluster/snapshot/ -H "Authorization: Bearer $OPERATOR_KEY" \
              -H 'Content-Type: application/octet-stream' --data-binary @holdfast.archive
      security: [{bearer: []}]
      parameters:
        - {name: sessions, in: query, schema: {type: string, enum: [all, none, revert]}}
        - {name: keys, in: query, schema: {type: string, enum: [all]}, description: "Needs `sessions=all` or `none`, and a backup from feature level 12 or later."}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string}
      responses:
        "200":
          description: |
            Counts of the backup's sessions and items by the result of the restore. `sessions` counts only the sessions. It is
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
                  restored: {type: integer, minimum: 0, description: "Changed to their state in the backup."}
                  skipped_dead: {type: integer, minimum: 0, description: "Not restored, because they have expired or were deleted, or have no owner."}
                  skipped_unowned: {type: integer, minimum: 1, description: "The Redis values and items without an owner among `skipped_dead`, which need `sessions=revert`."}
                  unchanged: {type: integer, minimum: 0, description: "Already as in the backup."}
                  sessions:
                    type: object
                    required: [restored, skipped_dead, unchanged]
                    additionalProperties: false
                    properties:
                      restored: {type: integer, minimum: 0, description: "Changed to their state in the backup."}
                      skipped_dead: {type: integer, minimum: 0, description: "Not restored, because they have expired or were deleted."}
                      unchanged: {type: integer, minimum: 0, description: "Already as in the backup."}
                  skipped_events: {type: integer, minimum: 1, description: "The backup's events, including login histories. No restore brings them back."}
                  keys:
                    type: array
                    description: The API keys that were valid in the backup.
                    items:
                      type: object
                      required: [name, role, state]
                      additionalProperties: false
                      properties:
                        name: {type: string, description: "Its name in the backup."}
                        role: {type: string, description: "Its role."}
                        state: {type: string, enum: [valid, revoked, missing], description: "What this cluster knows about it now."}
                        renamed_to: {type: string, description: "Its name in this cluster, if that differs."}
                  index: {type: integer, minimum: 1, description: "The log index of the change."}
                  cluster: {type: string, pattern: "^[0-9a-f]{16}$", description: "The cluster's ID."}
                  took_ms: {type: integer, minimum: 0, description: "How long it took."}
                  repeated: {type: boolean, description: "This backup was already restored with `sessions=all`, so no session or item changed. The counts are those of the first time."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/keys/:
    get:
      operationId: listKeys
      tags: [keys]
      summary: List API keys.
      description: |
        Needs an operator key. Returns the valid keys, sorted by name: those that the cluster stores, and those in any member's `--keys-file`.
        No response contains a key itself. A revoked key isn't listed, even if a file still has it.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/keys/ -H "Authorization: Bearer $OPERATOR_KEY"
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
                  missing_nodes: {type: array, items: {type: string}, description: "Members whose files aren't in the list, because they don't respond."}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: createKey
      tags: [keys]
      summary: Create an API key.
      description: |
        Needs an operator key. The client generates the key: its role's prefix (`hfk_` for `service`, `hfo_` for `operator`, `hfp_` for
        `support`, `hfr_` for `redis`, `hfb_` for `backup`), followed by 32 random bytes in unpadded base64url. It sends only the key's SHA-256, so it can safely
        retry. A cluster can have 4,096 valid keys, each with its own name.

        The response is 409 `change_refused` if the key was revoked, because a revoked key never becomes valid again. The same goes for a service
        key that would reach another service key's sessions, unless both have the same `tenant`, or `same_app_as` names the other key.
      parameters:
        - {name: same_app_as, in: query, description: "Comma-separated names of service keys whose app the new key belongs to. It may share whatever logins they share.", schema: {type: string}}
      x-codeSamples:
        - lang: Shell
          source: |
            NEW_KEY=hfp_$(head -c 32 /dev/urandom | base64 | tr '+/' '-_' | tr -d =)
            SHA256=$(printf %s "$NEW_KEY" | sha256sum | cut -c 1-64)
            curl $HOLDFAST/cluster/keys/ -H "Authorization: Bearer $OPERATOR_KEY" \
              --json "{\"name\":\"alice\",\"role\":\"support\",\"sha256\":\"$SHA256\"}"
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
                role: {type: string, enum: [service, operator, support, redis, backup]}
                sha256: {type: string, pattern: "^[0-9A-Fa-f]{64}$", description: "The SHA-256 hash, in hexadecimal."}
                tenant: {type: string, description: Limits a service key to the sessions of this tenant. An empty string sets no limit.}
                no_tenant: {type: boolean, description: "Limits a service key to the sessions without a tenant. It can't be combined with `tenant`."}
                namespaces: {type: array, maxItems: 16, items: {type: string}, description: "The namespaces that a `redis` key, or a key with `tenant` or `no_tenant`, can access."}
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
      tags: [keys]
      summary: Revoke an API key.
      description: |
        Needs an operator key. Returns 200 once no node accepts the key. Event streams, Redis connections, and console logins that use the key
        end too. You can also revoke a key from a keys file, and it stays revoked even though the file has it. Revoking the last operator key
        gets 409 `change_refused`, unless you send `force`.

        A node that is cut off rejects all keys after `--max-staleness`, and the call waits for that. If some nodes may still accept the key,
        the response is 503 `outcome_unknown` and names them. Repeat the call until it succeeds.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X DELETE $HOLDFAST/cluster/keys/$SHA256/ -H "Authorization: Bearer $OPERATOR_KEY"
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
                  name: {type: string, description: Empty if only an unreachable node may have the key.}
                  sha256: {type: string, description: "The SHA-256 hash, in hexadecimal."}
                  applied_on: {type: array, items: {type: string}, description: Members that know that the key is revoked.}
                  missing: {type: array, items: {type: string}, description: "Members that are down or cut off, and reject all keys."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/archives/:
    get:
      operationId: listArchives
      tags: [backups]
      summary: List stored backups.
      description: |
        Needs a backup or operator key. Members write backups to their `--snapshot-dir`, on a `--snapshot-schedule` and on demand. The list has each
        member's newest 1,000 backups, newest first. It needs no leader.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/archives/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      responses:
        "200":
          description: The backups, and every member.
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
                  newest: {type: string, format: date-time, description: When the newest backup of this cluster without known damage was written; missing if there is none.}
                  unused: {type: boolean, description: "The cluster has never stored a session or item, so its own backups have none."}
                  archives:
                    type: array
                    items:
                      type: object
                      required: [node, name, at, bytes, index]
                      additionalProperties: false
                      properties:
                        node: {type: string, description: "The node's ID."}
                        name: {type: string, description: Name of the file.}
                        at: {type: string, format: date-time, description: "When it was written, by the node's clock."}
                        bytes: {type: integer, minimum: 0, description: "The size in bytes."}
                        index: {type: string, pattern: '^[0-9a-f]{16}\.[0-9]+$', description: "The state that it contains, as in `Holdfast-Index`."}
                        former: {type: boolean, description: "It has another cluster ID: it is from before a restore, or from another cluster that uses the same directory."}
                        encrypted: {type: boolean, description: The backup is encrypted with age.}
                        damaged: {type: boolean, description: "Its last verification failed, so it can't be downloaded."}
                  nodes:
                    type: array
                    items:
                      type: object
                      required: [node, schedule_seconds, keep, failures, running]
                      additionalProperties: false
                      properties:
                        node: {type: string, description: "The node's ID."}
                        dir: {type: string, description: Its `--snapshot-dir`; missing if it has none.}
                        schedule_seconds: {type: integer, minimum: 0, description: Time between two backups; 0 if it writes them only on demand.}
                        keep: {type: integer, minimum: 0, description: "Its `--snapshot-keep`. With a schedule, the directory may have up to twice as many backups."}
                        failures: {type: integer, minimum: 0, description: Attempts that failed since its last backup.}
                        running: {type: boolean, description: It is writing a backup.}
                        error: {type: string, description: "Why the last attempt failed, or why nothing is known about this node, for example because it does not respond."}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: beginArchive
      tags: [backups]
      summary: Have a member store a backup.
      description: |
        Needs an operator key. Returns once the backup has begun; the list of stored backups shows when it has finished or failed. A member
        writes one backup at a time. The response is 409 `change_refused` if the member is already writing one, doesn't respond, or has no
        `--snapshot-dir`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/archives/ -H "Authorization: Bearer $OPERATOR_KEY" --json '{"node":"n1"}'
      security: [{bearer: []}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                node: {type: string, description: "The member's ID; by default the node that is asked, or another one if that has no directory."}
      responses:
        "202":
          description: The backup has begun.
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
      tags: [backups]
      summary: Verify a stored backup.
      description: |
        Needs a backup or operator key. The member reads and verifies the whole backup, and reports what it contains. That takes at most 10 minutes,
        and stops if the client disconnects. A member reads two backups at a time; further calls get 503 `overloaded`. The member
        remembers damage until a later verification passes. If it can't read the file, the response is 404, and nothing is remembered.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/archives/n1/$BACKUP/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: node, in: path, required: true, schema: {type: string}, description: The member's ID.}
        - {name: name, in: path, required: true, schema: {type: string}, description: The name of the backup in the list.}
      responses:
        "200":
          description: The contents, also of a backup that is damaged.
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
                  whole: {type: boolean, description: The backup can be restored.}
                  fault: {type: string, description: "Why it can't be restored; the other fields are then unreliable."}
                  cluster: {type: string, pattern: "^[0-9a-f]{16}$", description: "The cluster's ID."}
                  index: {type: integer, minimum: 0, description: "The log index of the change."}
                  at: {type: string, format: date-time, description: Time of the last write that it contains.}
                  sessions: {type: integer, minimum: 0}
                  users: {type: integer, minimum: 0, description: Users with a session.}
                  encrypted: {type: boolean, description: "Nodes can't open an encrypted backup: `whole` then says that the file is unchanged, `at` is when it was written, and the counts are 0."}
                  anonymous_sessions: {type: integer, minimum: 0, description: "The number of sessions without a user."}
                  items: {type: integer, minimum: 0}
                  events: {type: integer, minimum: 0}
                  audit_entries: {type: integer, minimum: 0}
                  documents: {type: integer, minimum: 0, description: "Settings of the cluster itself, such as webhooks."}
                  bytes: {type: integer, minimum: 0, description: "The size in bytes."}
                  raw_bytes: {type: integer, minimum: 0, description: Size of the content without compression.}
                  sha256: {type: string, description: "The SHA-256 hash, in hexadecimal."}
        default: {$ref: "#/components/responses/Problem"}
  /cluster/archives/{node}/{name}/file/:
    get:
      operationId: downloadArchive
      tags: [backups]
      summary: Download a stored backup.
      description: |
        Needs a backup or operator key. Any node streams the file from the member that has it. An encrypted backup stays encrypted.
        A backup that is listed as `damaged` gets 404. Only the console's downloads are verified first, so get the backup's
        contents before you download it, or run `holdfast snapshot download`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/archives/n1/$BACKUP/file/ -H "Authorization: Bearer $OPERATOR_KEY" -o stored.archive
      security: [{bearer: []}]
      parameters:
        - {name: node, in: path, required: true, schema: {type: string}, description: The member's ID.}
        - {name: name, in: path, required: true, schema: {type: string}, description: The name of the backup in the list.}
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
      tags: [webhooks]
      summary: List webhooks.
      description: |
        Returns all webhooks, oldest first.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/webhooks/ -H "Authorization: Bearer $OPERATOR_KEY"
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
      tags: [webhooks]
      summary: Create a webhook.
      description: |
        The webhook gets events from now on. Only `url` is required. A cluster can have 32 webhooks.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/webhooks/ -H "Authorization: Bearer $OPERATOR_KEY" \
              --json '{"url":"https://gateway.example/hook","events":["session.revoked"]}'
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/WebhookSettings"}
      responses:
        "201":
          description: The webhook with its secret. No later response contains the secret.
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
      tags: [webhooks]
      summary: Get a webhook.
      description: |
        Returns the webhook and the state of its deliveries.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/webhooks/$WEBHOOK/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: ID of the webhook.}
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
      tags: [webhooks]
      summary: Update a webhook.
      description: |
        Fields that you omit don't change. A webhook that you enable again resumes where it stopped, unless it has `status.skips_events`.
        A console login can change only `enabled`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X PATCH $HOLDFAST/cluster/webhooks/$WEBHOOK/ -H "Authorization: Bearer $OPERATOR_KEY" --json '{"description":"API gateway"}'
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {name: id, in: path, required: true, schema: {type: string}, description: ID of the webhook.}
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
      tags: [webhooks]
      summary: Delete a webhook.
      description: |
        Also deletes its failed events.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X DELETE $HOLDFAST/cluster/webhooks/$WEBHOOK/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {name: id, in: path, required: true, schema: {type: string}, description: ID of the webhook.}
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
      tags: [webhooks]
      summary: Send a test event.
      description: |
        The node sends a `webhook.test` event and waits up to 15 seconds for the receiver's response, even if the webhook is disabled.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/cluster/webhooks/$WEBHOOK/test/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: ID of the webhook.}
      responses:
        "200":
          description: The result of the test.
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
      tags: [webhooks]
      summary: Rotate a webhook's secret.
      description: |
        For the next 24 hours, requests are signed with both the old and the new secret.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/cluster/webhooks/$WEBHOOK/rotate-secret/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {name: id, in: path, required: true, schema: {type: string}, description: ID of the webhook.}
      responses:
        "200":
          description: The webhook with its new secret. No later response contains the secret.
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
      tags: [webhooks]
      summary: List failed events.
      description: |
        Returns up to 1,000 events that still failed after 24 hours, oldest first.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/cluster/webhooks/$WEBHOOK/failed/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, description: ID of the webhook.}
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
      tags: [webhooks]
      summary: Redeliver failed events.
      description: |
        Also sends waiting events immediately, instead of at their next retry. Nothing is sent while `status.state` is `disabled` or
        `secret_unreadable`.
      x-codeSamples:
        - lang: Shell
          source: |
            curl -X POST $HOLDFAST/cluster/webhooks/$WEBHOOK/redeliver/ -H "Authorization: Bearer $OPERATOR_KEY"
      security: [{bearer: []}]
      parameters:
        - {$ref: "#/components/parameters/IdempotencyKey"}
        - {name: id, in: path, required: true, schema: {type: string}, description: ID of the webhook.}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                event_ids: {type: [array, "null"], minItems: 1, items: {type: string}, description: "IDs of failed events; without it, all."}
      responses:
        "200":
          description: How many failed events were queued. Events that are no longer kept don't count, and neither do any with `status.skips_events`.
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
      tags: [health]
      summary: Check that the process is alive.
      description: |
        Use this for liveness probes.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/livez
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
      tags: [health]
      summary: Check that the node is ready.
      description: |
        Use this for a load balancer's health checks. A node that isn't ready responds with 503 `draining`, `stale_node`, or `disk_low`.
        If most nodes are low on disk space, they stay ready for reads and logouts.
      x-codeSamples:
        - lang: Shell
          source: |
            curl "$HOLDFAST/readyz?verbose"
      security: []
      parameters:
        - {name: verbose, in: query, allowEmptyValue: true, description: Include the checks in the response., schema: {type: string}}
        - {name: draincode, in: query, schema: {type: integer, minimum: 400, maximum: 599}, description: "The status to return while the node is draining. HAProxy needs 404."}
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
      tags: [health]
      summary: Check whether the node is the leader.
      description: |
        The leader responds with 200, and other nodes with 429.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $LEADER/leaderz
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
      tags: [health]
      summary: Get Prometheus metrics.
      description: |
        With `--admin-addr`, that address serves the metrics, and this call gets 404.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/metrics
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
      tags: [tokens]
      summary: Get the keys that verify short-lived JWTs.
      description: |
        Returns a JSON Web Key Set (RFC 7517). You may cache it for 5 minutes, and pages of any origin may read it. A new key is published 10
        minutes before it first signs, and an old one stays for 15 minutes after it last signed.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/.well-known/jwks.json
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
      tags: [health]
      summary: Get the OpenAPI document.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/openapi.json -o openapi.json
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
      tags: [health]
      summary: Explain an error code.
      description: |
        The `type` field of an error points to this page.
      x-codeSamples:
        - lang: Shell
          source: |
            curl $HOLDFAST/errors/session_invalid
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
      description: A login JWT (signed with RSA, ECDSA, or EdDSA), a service key `hfk_…`, an operator key `hfo_…`, which also permits everything that a service key does, a support key `hfp_…`, or a backup key `hfb_…`.
    clusterKey:
      type: apiKey
      in: header
      name: Authorization
      description: |
        `Holdfast-Cluster <proof>`: the request is signed with the cluster key, and has an operator's permissions. It is accepted
        wherever an operator key is, also by a node that is cut off. The commands of `holdfast` send it on a machine that has the
        cluster key. The proof is valid for a minute, and for this method, path, query and body only.
  parameters:
    Force: {name: force, in: query, schema: {type: boolean, default: false}, description: Make the change even if the quorum is lost.}
    DryRun: {name: dry_run, in: query, schema: {type: boolean, default: false}, description: Return the effect without making the change.}
    IdempotencyKey: {name: Idempotency-Key, in: header, description: "A random value that makes the write safe to retry.", schema: {type: string, minLength: 1, maxLength: 255}}
    HoldfastSession: {name: Holdfast-Session, in: header, description: "With a service key, or with a login JWT on a step-up: the token of the session that the request acts for.", schema: {type: string}}
    Authority: {name: Holdfast-Authority, in: header, description: "`session`: write only the fields of `data` that the session's user may write, although the request has a service key. A write of `data` with this header and without `Holdfast-Session` gets 400.", schema: {type: string, const: session}}
    ClientIP: {name: Holdfast-Client-IP, in: header, description: "With a service key: the user's IP address. Without it the session's address does not change.", schema: {type: string}}
    ClientUserAgent: {name: Holdfast-Client-User-Agent, in: header, description: "With a service key: the user's user agent.", schema: {type: string}}
    Consistency: {name: Holdfast-Consistency, in: header, description: "`strong` includes all acknowledged writes, at the cost of a round trip to the leader.", schema: {type: string, enum: [local, strong]}}
    ConsistencyQuery: {name: consistency, in: query, description: "The same as `Holdfast-Consistency`.", schema: {type: string, enum: [local, strong]}}
    Index: {name: Holdfast-Index, in: header, description: "From the response to an earlier write. The node waits until it has applied that write.", schema: {type: string, pattern: "^[0-9a-f]{16}\\.[0-9]+$"}}
    Touch: {name: Holdfast-Touch, in: header, description: "With `no`, the request doesn't count as activity of its session.", schema: {type: string, enum: ["yes", "no"]}}
    After: {name: after, in: query, description: "The ID of an event: return only later events.", schema: {type: string, pattern: "^[0-9]+-[0-9]+$"}}
    EventLimit: {name: limit, in: query, description: "The page size.", schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
    LastEventID: {name: Last-Event-ID, in: header, description: "The ID of the last event received.", schema: {type: string}}
    IfMatch: {name: If-Match, in: header, description: "Strong ETags of the session, as `\"7\"` or `\"<id>.7\"`, at most 16 versions; or `*`. `\"7-gzip\"`, from a proxy that compresses, is accepted too. 412 `version_conflict` if the session has none of these versions.", schema: {type: string}}
    IfItemMatch: {name: If-Match, in: header, description: "Strong ETags, at most 16; or `*`. 412 `version_conflict` if the item has none of these versions.", schema: {type: string}}
    IfNoneMatch: {name: If-None-Match, in: header, description: "ETags, or `*`. 304 if one of them is the current version. For a session, `\"<id>.7\"` is accepted too.", schema: {type: string}}
    IfNoneMatchCurrent: {name: If-None-Match, in: header, description: "`\"<id>.7\"`: the session's ID, a dot and its version; or a list. 304 if one of them is the request's session in its current version. The ETag alone, `\"7\"`, gets 200, because after another login the new session may have the same version.", schema: {type: string}}
    IfAbsent: {name: If-None-Match, in: header, description: "`*`: 412 `version_conflict` if the item exists.", schema: {type: string, const: "*"}}
    Namespace: {name: namespace, in: path, description: "Up to 64 letters, digits, `.`, `_`, and `-`. It needs no setup.", required: true, schema: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$"}}
    ItemKey: {name: key, in: path, required: true, description: "1 to 512 bytes of UTF-8 without control characters, percent-encoded; a slash in the key is `%2F`. `.` and `..` are rejected. Do not use a credential as a key, because proxies log paths: use its SHA-256.", schema: {type: string}}
    TTL: {name: Holdfast-TTL, in: header, required: true, description: "The item's time to live in seconds, at most 400 days.", schema: {type: integer, minimum: 1, maximum: 34560000}}
    Owner: {name: Holdfast-Owner, in: header, description: "The item's owner, by which items can be listed and deleted; at most 256 bytes of UTF-8. HTTP removes spaces around a header's value.", schema: {type: string, maxLength: 256}}
    Login: {name: Holdfast-Login, in: header, description: "Whose login the item contains, encoded like a query string: `user=ada`. Add the provider's `iss`, `sub`, and `sid` for back-channel logout. `email` and `name` let operators find the user: if you send either, both are replaced, and an invalid value is dropped. Send only a verified address, because `revoke-user --email` trusts it. A put can change the login's key with `replaces` and `session`.", schema: {type: string}}
    OwnerQuery: {name: owner, in: query, description: "The item's owner, for names with surrounding spaces or control characters. Takes precedence over `Holdfast-Owner`.", schema: {type: string, maxLength: 256}}
  headers:
    ETag: {description: "The quoted version of the session's data. Another session may have the same version.", required: true, schema: {type: string, pattern: "^\"[1-9][0-9]*\"$"}}
    ItemETag: {description: "The quoted version of the value. A version is never used for another value.", required: true, schema: {type: string, pattern: "^\"[1-9][0-9]*\"$"}}
    TTL: {description: "Seconds until the item expires, rounded down.", required: true, schema: {type: integer, minimum: 0}}
    LinkedSession: {description: "The ID of the session that the item is linked to, if any.", schema: {type: string, format: uuid}}
    ExpiresIn: {description: "Seconds until the session expires, rounded down.", required: true, schema: {type: integer, minimum: 0}}
    Index: {description: "Cluster ID and log index. Send it with the next request, so that the response includes this write.", required: true, schema: {type: string, pattern: "^[0-9a-f]{16}\\.[0-9]+$"}}
    Node: {description: The node that responded., required: true, schema: {type: string}}
    RequestID: {description: "A random ID, which also appears in the node's log.", required: true, schema: {type: string, pattern: "^[0-9a-f]{24}$"}}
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
              session: {$ref: "#/components/schemas/Session", description: "The session."}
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
              next: {type: string, description: "Pass it with the next request to get the next page."}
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
        Holdfast-Moved: {description: "Present if the put has continued the `session` in `Holdfast-Login`, so the old key needs no delete.", schema: {type: string, const: "true"}}
        ETag: {$ref: "#/components/headers/ItemETag"}
        Holdfast-TTL: {$ref: "#/components/headers/TTL"}
        Holdfast-Session-Id: {$ref: "#/components/headers/LinkedSession"}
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
        `stale_node`, `draining`, `overloaded`, `outcome_unknown`, `upgrade_pending` · 504 `unconfirmed` · 507 `disk_low`, or 503 while most nodes have room. 429, 503 and 507 carry `Retry-After`. A
        login JWT whose issuer's keys are not available gets 503 `stale_node`, because it may be valid.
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
        role: {type: string, enum: [service, operator, support, redis, backup]}
        sha256: {type: string, pattern: "^[0-9a-f]{64}$", description: "The SHA-256 hash, in hexadecimal."}
        created: {type: string, format: date-time}
        last_used: {type: string, format: date-time, description: "The hour in which the key was last used; missing if it is not known."}
        tenant: {type: string, description: "The tenant that the key is limited to."}
        no_tenant: {type: boolean, description: "Whether the key is limited to sessions without a tenant."}
        namespaces: {type: array, items: {type: string}, description: "The namespaces that the key is limited to."}
        no_flush: {type: boolean, description: "Whether the Redis key may not flush."}
        source: {type: string, enum: [cluster, file], description: "`cluster`: the cluster stores the key. `file`: only keys files have it."}
        nodes: {type: array, items: {type: string}, description: Members that have the key in a keys file.}
    Event:
      type: object
      required: [id, type, time, session_id, user_id, tenant_id, version, reason]
      additionalProperties: false
      properties:
        id: {type: string, pattern: "^[0-9]+-[0-9]+$", description: "Unique and ascending. It begins with the log index of the write. Use it to resume a list or a stream."}
        type: {type: string, enum: [created, updated, refreshed, rotated, revoked, expired, evicted, suspicious, refused], description: "What happened."}
        time: {type: string, format: date-time, description: "When it happened."}
        session_id: {type: string, description: Empty for a rejected login.}
        user_id: {type: [string, "null"], description: "The user's ID."}
        tenant_id: {type: [string, "null"], description: "The tenant's ID."}
        version: {type: integer, minimum: 0, description: "Version of the session's data after the change; 0 for a rejected login."}
        reason: {type: [string, "null"], description: "The reason for the types `revoked`, `evicted`, `suspicious`, and `refused`; `step_up` for `rotated`."}
        act:
          description: Present if a staff member impersonates the user in the session.
          type: object
          additionalProperties: false
          required: [sub]
          properties:
            sub: {type: string, description: User ID of the staff member.}
        store: {type: string, description: "For a linked session: the namespace of the framework's session store."}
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
            session_id: {type: [string, "null"], description: "The session's ID."}
        details: {type: [object, "null"], description: "More about the change, such as a session's `user_id` and `tenant_id`, or the names of changed keys of `data`. It never has the values of `data`."}
        failure: {type: [string, "null"], description: "The code of the error, if the change was rejected or failed."}
        ip: {type: [string, "null"], description: The address from which the request came.}
        node: {type: string, description: The node that handled the request.}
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
        level: {type: string, enum: [info, warn, fail], description: "`warn`: something failed, and the cluster kept working. `fail`: requests failed."}
        node: {type: string, description: "The node's ID."}
        text: {type: string, description: One or two sentences for people.}
        pause_ms: {type: integer, minimum: 0, description: "How long no write was possible: at a change of the leader, or, with the kind `down`, while the leader or a majority stalled for two seconds or more. `node` is then the leader."}
        until: {type: string, format: date-time, description: When a node that was down came back.}
        count: {type: integer, minimum: 1, description: "How often the event has occurred. Repeated events are combined."}
        since: {type: string, format: date-time, description: When an event that has occurred several times occurred first.}
        by: {type: string, description: "Who caused it, from the audit trail: a person, or the name of a key."}
    Figures:
      type: object
      description: Rates are per second for the whole cluster. Unknown values are null.
      required: [at, requests, writes, errors, read_p50_ms, read_p99_ms, write_p50_ms, write_p99_ms, sessions, created, ended, expired, leader, nodes]
      additionalProperties: false
      properties:
        at: {type: integer, description: Milliseconds since 1970.}
        requests: {type: [number, "null"], description: "Requests to `/api/`, and those of the Redis port."}
        writes: {type: [number, "null"], description: Requests that change something and have succeeded.}
        errors: {type: [number, "null"], description: "Requests with a status of 500 or above, or a corresponding error of the Redis port."}
        read_p50_ms: {type: [number, "null"], description: "The median latency of reads."}
        read_p99_ms: {type: [number, "null"], description: "The 99th percentile of the latency of reads."}
        write_p50_ms: {type: [number, "null"], description: "The median latency of writes."}
        write_p99_ms: {type: [number, "null"], description: "The 99th percentile of the latency of writes."}
        sessions: {type: [integer, "null"], description: Live sessions.}
        created: {type: [number, "null"]}
        ended: {type: [number, "null"], description: "By a logout, a revocation or a limit."}
        expired: {type: [number, "null"], description: "The number of expired sessions."}
        leader: {type: string, description: Empty if the node that was asked knows no leader.}
        nodes: {type: integer, minimum: 0, description: Members that responded.}
    WebhookSettings:
      type: object
      additionalProperties: false
      properties:
        url: {type: [string, "null"], maxLength: 2048, description: "It must begin with https://. For the address ranges of `--webhook-allow`, http:// is accepted too."}
        events: {type: [array, "null"], minItems: 1, items: {$ref: "#/components/schemas/WebhookEvent"}, description: All types by default.}
        tenant_id: {type: [string, "null"], minLength: 1, maxLength: 256, description: "Only events of this tenant; by default, or with null, those of all."}
        description: {type: [string, "null"], maxLength: 256}
        enabled: {type: [boolean, "null"], description: "Whether events are delivered."}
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
        tenant_id: {type: [string, "null"], description: "The tenant's ID."}
        description: {type: string}
        enabled: {type: boolean, description: "Whether events are delivered."}
        disabled_reason: {type: string, description: Present if Holdfast has disabled the webhook.}
        created_at: {type: string, format: date-time}
        secret: {type: string, pattern: "^whsec_[0-9A-Za-z+/]+=*$", description: Present only in the response that creates the secret.}
        status:
          description: The state of the deliveries, at most a few seconds old. Only attempts at the current URL count, and tests don't.
          type: object
          additionalProperties: false
          required: [condition, state, waiting_users, failing_users, failed_events, oldest_waiting_at, last_success_at, last_failure_at]
          properties:
            condition:
              type: string
              enum: [no_events_yet, waiting_for_first_response, ok, last_delivery_failed, retrying, down, disabled, secret_unreadable]
              description: |
                `ok`: the last delivery succeeded. `last_delivery_failed`: it failed, and isn't being retried.
                `retrying`: events of some users fail. `down`: the receiver as a whole fails, and all events wait.
                `secret_unreadable`: the cluster has lost the key that encrypts the secret; the webhook needs a new one.
            state:
              type: string
              enum: [ok, retrying, down, disabled, secret_unreadable]
              description: The same as `condition`, except that its first four values are all `ok`.
            waiting_users: {type: integer, minimum: 0, description: "Users whose events are waiting for a response or a retry. It isn't updated while the webhook is disabled or its secret is unreadable."}
            failing_users: {type: integer, minimum: 0, description: Waiting users whose event has failed.}
            failed_events: {type: integer, minimum: 0, description: Events that were given up.}
            oldest_waiting_at: {type: [string, "null"], format: date-time, description: Time of the oldest event that waits.}
            oldest_waiting_unknown: {type: boolean, description: "Present if the webhook is too far behind to tell whether events wait."}
            skips_events: {type: boolean, description: "Present after a restore or recovery: enabling the webhook discards its waiting and failed events."}
            last_success_at: {type: [string, "null"], format: date-time, description: "When a delivery last succeeded."}
            last_failure_at: {type: [string, "null"], format: date-time, description: "When a delivery last failed."}
            last_problem: {type: string, description: Reason of the last failure.}
    WebhookTest:
      type: object
      additionalProperties: false
      required: [ok, duration_ms]
      properties:
        ok: {type: boolean, description: Whether the receiver has accepted the event.}
        status: {type: integer, description: Status of the receiver's response.}
        problem: {type: string, description: Why the event was not accepted.}
        duration_ms: {type: integer, minimum: 0, description: "How long the receiver took."}
    FailedEvent:
      type: object
      additionalProperties: false
      required: [event_id, failed_at, attempts, problem, redelivery_requested]
      properties:
        event_id: {type: string, pattern: "^[0-9]+-[0-9]+$"}
        type: {$ref: "#/components/schemas/WebhookEvent"}
        time: {type: string, format: date-time, description: "Time of the event. Like `type`, it is missing if the event is no longer kept."}
        session_id: {type: string, format: uuid, description: "The session's ID."}
        user_id: {type: string, description: "The user's ID."}
        tenant_id: {type: [string, "null"], description: "The session's tenant, or null if it has none or the event is no longer kept."}
        failed_at: {type: string, format: date-time, description: "When the event moved to the failed list."}
        attempts: {type: integer, minimum: 1, description: "The number of delivery attempts."}
        problem: {type: string, description: Reason of the last failure.}
        redelivery_requested: {type: boolean}
    Create:
      type: object
      additionalProperties: false
      properties:
        user_id: {type: [string, "null"], maxLength: 256, description: "Your ID for the user. Without it, or with an empty string, the session is anonymous."}
        tenant_id: {type: [string, "null"], maxLength: 256, description: "The app or organization that the user belongs to."}
        data: {type: [object, "null"], description: "At most 64 KiB as canonical JSON; {} by default."}
        idle_timeout: {type: [string, "null"], examples: ["30m", "30d"], description: "How long the session lasts without activity, at most 90 days. Default: `--idle-timeout`."}
        absolute_timeout: {type: [string, "null"], examples: ["24h"], description: "How long the session lasts in total, at most 400 days. Default: `--absolute-timeout`."}
        auth:
          description: How and when the user authenticated. Holdfast stores it as sent.
          type: [object, "null"]
          additionalProperties: false
          properties:
            issuer: {type: [string, "null"], description: "The identity provider. Back-channel logout needs it, along with `subject` or `sid`."}
            subject: {type: [string, "null"], description: "The user's ID at the provider."}
            sid: {type: [string, "null"], description: "The provider's ID for this login."}
            method: {type: [string, "null"], description: "Your own name for the login method, such as `password`."}
            time: {type: [string, "null"], format: date-time, description: "When the user authenticated."}
            acr: {type: [string, "null"], maxLength: 128, description: "Level of assurance, for example `aal2`."}
            amr: {type: [array, "null"], maxItems: 16, items: {type: string, minLength: 1, maxLength: 64}, description: "Methods, for example `pwd` and `otp`."}
        carry:
          type: [array, "null"]
          description: Unprotected fields of `data` to copy from the anonymous session that this one replaces, such as a guest's cart.
          items: {type: string}
        writable_keys:
          type: [array, "null"]
          description: "The only top-level fields of `data` that the user may write; `[]` for none. Without it, the nodes' `--writable-keys` applies, which is empty by default. At most 8 KiB in total. Needs a service key."
          maxItems: 256
          items: {type: string}
        app: {type: [string, "null"], pattern: "^[a-z0-9._-]{0,64}$", description: "The application that the session is valid for at `/auth/check`. Like `email` and `groups`, it needs a service key. No request can change it."}
        email: {type: [string, "null"], maxLength: 256, description: The address that applications get. Set it only if it's verified.}
        name: {type: [string, "null"], maxLength: 256, description: The login name that applications get. Needs a service key.}
        groups: {type: [array, "null"], maxItems: 128, items: {type: string, minLength: 1}, description: "The groups that applications get, with at most 4 KiB in total."}
        remember:
          type: [boolean, "null"]
          description: "Whether the cookie outlives the browser. Without it, `--cookie-max-age` decides. It doesn't change the timeouts. The session stores the choice, which then also applies to rotated tokens."
    Session:
      type: object
      additionalProperties: false
      required: [id, user_id, tenant_id, data, version, created_at, updated_at, last_active_at, idle_expires_at, absolute_expires_at, expires_at, expires_in, auth, device, is_current]
      properties:
        id: {type: string, pattern: "^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$", description: "The session's public ID. It grants no access, so you can show and log it."}
        user_id: {type: [string, "null"], description: "Your ID for the user; null for an anonymous session."}
        tenant_id: {type: [string, "null"], description: "The app or organization that the user belongs to, or null."}
        data: {type: object, description: "Your own fields, up to 64 KiB. The user can read them. Empty for support staff."}
        data_hidden: {const: true, description: "Present only for support staff, who may not read `data`."}
        version: {type: integer, minimum: 1, description: "Starts at 1 and rises with each change of `data`. It's the number in the ETag."}
        created_at: {$ref: "#/components/schemas/Time", description: "When the user logged in."}
        updated_at: {$ref: "#/components/schemas/Time", description: "When `data` last changed."}
        last_active_at: {$ref: "#/components/schemas/Time", description: "When the session was last used, to within `--touch-interval`. For an adopted login, it starts as the time of the adoption."}
        idle_expires_at: {$ref: "#/components/schemas/Time", description: "When the session expires if it isn't used again."}
        absolute_expires_at: {$ref: "#/components/schemas/Time", description: "When the session expires even if it's used."}
        expires_at: {$ref: "#/components/schemas/Time", description: "The earlier of the two expiry times."}
        expires_in: {type: integer, minimum: 0, description: "Seconds until the session expires, rounded down."}
        auth:
          description: "How and when the user authenticated."
          type: object
          additionalProperties: false
          required: [issuer, subject, method, time]
          properties:
            issuer: {type: [string, "null"], description: "The identity provider."}
            subject: {type: [string, "null"], description: "The user's ID at the provider."}
            method: {type: [string, "null"], description: "`jwt` for a login JWT, otherwise the value set by the service."}
            time: {description: "When the user authenticated; null if unknown. For a login JWT this is its claim `auth_time`, never `iat`.", anyOf: [{$ref: "#/components/schemas/Time"}, {type: "null"}]}
            acr: {type: string, description: "Level of assurance, from the claim `acr`. Absent if unknown."}
            amr: {type: array, items: {type: string}, description: "Methods, from the claim `amr`. Absent if unknown."}
        device:
          description: "The client that uses the session."
          type: object
          additionalProperties: false
          required: [ip, user_agent, name, first_ip, label]
          properties:
            ip: {type: [string, "null"], description: "The most recent IP address."}
            user_agent: {type: [string, "null"], description: "The most recent user agent."}
            name: {type: [string, "null"], description: "Derived from the user agent, for example `Firefox on Linux` or `Safari on iPhone`."}
            first_ip: {type: [string, "null"], description: "The IP address at login."}
            label: {type: [string, "null"], description: "A name that the user gave this device."}
        act:
          description: Present if a staff member impersonates the user in this session.
          type: object
          additionalProperties: false
          required: [sub, sid, reason]
          properties:
            sub: {type: string, description: User ID of the staff member.}
            sid: {type: string, format: uuid, description: ID of the staff member's own session.}
            reason: {type: string, description: "Why the staff member impersonates the user."}
        writable_keys: {type: array, items: {type: string}, description: "The only top-level fields of `data` that the user may write. Absent if the session has no such list."}
        remember: {type: boolean, description: "Whether the cookie outlives the browser. Absent if the login made no choice."}
        app: {type: [string, "null"], description: "The application that the session is valid for. `app`, `email`, and `groups` are absent if none of them is set."}
        email: {type: [string, "null"], description: The address that applications get.}
        name: {type: string, description: The login name that applications get. Absent if there is none.}
        groups: {type: array, items: {type: string}, description: "The groups that applications get, sorted."}
        claims: {type: object, additionalProperties: {type: string}, description: "The claims in `--auth-claims`. Absent if there are none."}
        store: {type: string, description: "Present in a linked session: the namespace of the framework's session store. Such a session has no token, and all its expiry times are that of its item."}
        tenant_has_key: {type: boolean, description: "Whether the tenant has or had a tenant key, so that its user is a person of their own. Present in reads by a key that reaches all tenants, if the cluster has tenant keys."}
        confined: {const: true, description: "Present if a key with `tenant` or `no_tenant` created the session. Its token reaches only sessions with the same `tenant_id`, which may be null."}
        is_current: {type: boolean, description: "True if this is the session of the request's token, and in the response to a login."}
    Time:
      type: string
      pattern: "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\\.[0-9]{3}Z$"
    Problem:
      description: A problem document without further fields.
      allOf: [{$ref: "#/components/schemas/AnyProblem"}]
      unevaluatedProperties: false
    AnyProblem:
      type: object
      required: [type, title, status, code, detail]
      properties:
        type: {type: string, pattern: "^/errors/[a-z_]+$", description: Path of a page on this node that explains the code.}
        title: {type: string, description: "A short name for the error."}
        status: {type: integer, minimum: 400, maximum: 599}
        code: {type: string, pattern: "^[a-z_]+$", description: "Stable. Programs should use this to distinguish errors."}
        detail: {type: string, description: "An explanation for people. Its wording may change."}
        request_id: {type: string, description: "The same as the header Holdfast-Request-ID; missing with 401."}
    Check:
      type: object
      additionalProperties: false
      required: [name, ok]
      properties:
        name: {type: string}
        ok: {type: boolean}
        detail: {type: string, description: "An explanation for people. Its wording may change."}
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
        cluster: {type: string, pattern: "^[0-9a-f]{16}$", description: "The cluster's ID."}
        leader: {type: string}
        term: {type: integer, minimum: 0, description: "The Raft term."}
        healthy: {type: boolean, description: "Whether it has no known problem."}
        failure_tolerance: {type: integer, minimum: 0, description: "How many more voters can fail before writes stop."}
        log_clock_ahead_ms: {type: integer, minimum: 0, description: "How far the log's clock is ahead of all responding voters' clocks. Absent if it isn't."}
        feature_level: {type: integer, minimum: 0, description: "Feature level of the log. It rises when an upgrade is finished."}
        next_feature_level: {type: integer, minimum: 0, description: "The level that finishing the upgrade will set. Present only with `rollback_until`."}
        rollback_until: {type: string, format: date-time, description: "When the upgrade will finish by itself. Absent if none is pending, or while a member is down or runs the previous release."}
        members:
          type: array
          items:
            type: object
            required: [id, http_addr, cluster_addr, version, role, voter, state, last_contact_ms, applied_index, lag, state_hash, healthy]
            properties:
              id: {type: string}
              http_addr: {type: string, description: "The member's address for clients."}
              cluster_addr: {type: string, description: "The member's address for other nodes."}
              version: {type: string}
              role: {type: string}
              zone: {type: string, description: "The node's `--zone`."}
              voter: {type: boolean, description: "Whether the member votes."}
              demoted: {type: boolean, description: An operator has removed its vote.}
              state: {type: string, description: "leader, follower, candidate, joining, draining or down"}
              last_contact_ms: {type: integer, description: "Milliseconds since the member last confirmed that its data is current; -1 if unknown."}
              applied_index: {type: integer, minimum: 0, description: "The index of the last log entry that the member has applied."}
              applied_at: {type: string, format: date-time, description: "Log time of the last entry that the member has applied."}
              last_log_index: {type: integer, minimum: 1, description: Index of the last entry in its log.}
              last_log_term: {type: integer, minimum: 1, description: Term of that entry.}
              data_dir: {type: string, description: Absolute path of the data directory.}
              lag: {type: integer, minimum: 0, description: "How many log entries the member is behind."}
              lag_ms: {type: integer, minimum: 0, description: "Log time behind the most advanced member, in milliseconds."}
              feature_level: {type: integer, minimum: 0, description: Highest feature level that the member's release supports.}
              disk_free_bytes: {type: integer, minimum: 0, description: 0 if unknown.}
              disk_size_bytes: {type: integer, minimum: 0, description: "The size of the data directory's disk."}
              disk_low: {type: boolean, description: "The member rejects writes that need disk space, because its disk is nearly full."}
              slow: {type: string, description: "The part in which the member is much slower than another: `disk`, `CPU`, or `network`. Absent otherwise."}
              storage_lost: {type: string, description: "Which files have left the data directory, or that it is read-only. The member keeps working, but loses its data when it restarts."}
              archive:
                type: object
                description: The backups that the member writes itself. Absent without `--snapshot-dir`.
                required: [bytes, failures, failing, running, schedule_seconds]
                properties:
                  at: {type: string, format: date-time, description: Time of the newest one. Absent if there is none.}
                  bytes: {type: integer, minimum: 0, description: Size of the newest one.}
                  damaged: {type: boolean, description: The newest one has failed its verification.}
                  failures: {type: integer, minimum: 0, description: Backups that failed since the member started.}
                  failing: {type: boolean, description: The last attempt failed.}
                  running: {type: boolean, description: A backup is being written.}
                  schedule_seconds: {type: integer, minimum: 0, description: "Time between two backups. 0: only on demand."}
              state_hash: {type: string, description: "A hash of the member's data at a log index."}
              keys_digest: {type: string, description: "A hash of the member's keys file."}
              policy_digest: {type: string, pattern: "^[0-9a-f]{16}$", description: "Digest of the flags for sessions and logins, which must be the same on every node."}
              cluster_keys: {type: array, items: {type: string, pattern: "^[0-9a-f]{16}$"}, description: "Names of the accepted cluster keys. The member signs with the first."}
              healthy: {type: boolean, description: "Whether it has no known problem."}
              healthy_since: {type: string, format: date-time, description: "By the member's own clock; missing while it is not healthy."}
              clock: {type: string, format: date-time, description: The member's clock when it responded.}
              started: {type: string, format: date-time, description: "Start of the member's process, by its own clock."}
              detail: {type: string, description: "An explanation for people. Its wording may change."}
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
                    remedy: {type: string, description: "What to do."}
    MembershipEffect:
      type: object
      required: [action, node, changed, leader, voters_before, voters, failure_tolerance_before, failure_tolerance]
      additionalProperties: false
      properties:
        action: {type: string, enum: [promote, demote, drain, remove, transfer-leadership]}
        node: {type: string, description: "The node's ID."}
        changed: {type: boolean, description: "False for a dry run, and if there was nothing to change."}
        leader: {type: string}
        voters_before: {type: integer, minimum: 0, description: "The number of voters before the change."}
        voters: {type: integer, minimum: 0, description: "The number of voters after the change."}
        failure_tolerance_before: {type: integer, description: "How many more healthy voters may fail; negative without a quorum."}
        audit_pending: {type: boolean, description: "True if a transfer's audit entry isn't committed yet. It's lost if the responding node stops first."}
        failure_tolerance: {type: integer, description: "How many more voters can fail before writes stop."}
