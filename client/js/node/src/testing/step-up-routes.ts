import type { Impersonate, LoginDetails } from "../types.js";
import { authOf, type Call } from "./call.js";
import type { Fields } from "./fields.js";
import { invalid, Refusal, sessionInvalid } from "./refusal.js";
import { type Reply, type Route, type State, withSession } from "./route.js";
import { duration, type KeptAuth, noAuth } from "./sessions.js";

/** The maximum lifetime of a session in which staff acts for a user, in milliseconds. */
const longestImpersonation = 3_600_000;

/** How many sessions in which staff acts for a user may live, for each user. */
const mostImpersonations = 16;

const authFields = [...Object.keys(noAuth), "acr", "amr"];

/** The routes for a new login in a session, and for sessions in which staff acts for a user. */
export function stepUpRoutes({ log, sessions }: State, fields: Fields): Route[] {
  const stepUp = (call: Call): Reply => {
    call.needLogin();
    if (call.token === undefined) {
      throw sessionInvalid();
    }
    const login = newLogin(call);
    const kept = call.session();
    if (call.login && call.user(undefined) !== kept.user_id) {
      throw loginInvalid("the login belongs to another user than the session");
    }
    call.checkNotActing();
    if (!kept.user_id) {
      throw invalid("the session is anonymous, so it has no login to renew");
    }
    const auth = { ...noAuth, ...renewed(kept.auth, login) };
    const replaced = kept.tokens.at(-2);
    if (replaced?.auth && replaced.text === call.token && JSON.stringify(auth, authFields) === JSON.stringify(kept.auth, authFields)) {
      return withSession(sessions.show(kept, kept), kept.tokens.at(-1)!.text); // a double click
    }
    if (Date.parse(login.time) <= Date.parse(kept.auth.time ?? "1970-01-01")) {
      throw loginInvalid("the login is not newer than the last one of this session");
    }
    if (Date.parse(login.time) > log.now + 60_000) {
      throw loginInvalid("auth.time lies in the future");
    }
    const token = sessions.stepUp(kept, auth);
    return withSession(sessions.show(kept, kept), token);
  };

  const impersonate = (call: Call): Reply => {
    call.needKey();
    const { reason, lifetime = "1h", ...body } = call.json<Impersonate>();
    if (call.token === undefined || !reason || !body.user_id || duration(lifetime)! > longestImpersonation) {
      throw invalid("an impersonation needs Holdfast-Session, user_id, reason and a lifetime of at most 1h");
    }
    const staff = call.session();
    call.checkNotActing();
    fields.checkStart(call, staff, body);
    if (!staff.user_id || staff.user_id === body.user_id) {
      throw invalid("staff with a session of their own can act for another user only");
    }
    if (sessions.live().filter(({ act, user_id }) => act && user_id === body.user_id).length >= mostImpersonations) {
      throw new Refusal(409, "session_limit", "too many sessions already act for this user: end one first");
    }
    const act = { sub: staff.user_id, sid: staff.id, reason };
    const times = { idle_timeout: lifetime, absolute_timeout: lifetime };
    const kept = sessions.create({ ...body, ...times }, call.client, undefined, act);
    kept.ends = Math.min(kept.ends, staff.ends);
    return withSession(sessions.show(kept, undefined), kept.tokens.at(-1)!.text, 201);
  };

  return [
    ["POST", "/api/sessions/step-up", stepUp],
    ["POST", "/api/sessions/impersonate", impersonate],
  ];
}

/** Returns the login that the request proves or states. */
function newLogin(call: Call): Partial<KeptAuth> & { time: string } {
  const { auth } = call.json<{ auth?: LoginDetails }>();
  if (call.login) {
    if (call.login.auth_time === undefined) {
      throw loginInvalid("the login JWT has no claim auth_time");
    }
    return authOf(call.login) as KeptAuth & { time: string };
  }
  if (!auth?.time) {
    throw invalid('the member "auth.time" is missing');
  }
  return { ...auth, time: new Date(auth.time).toISOString() };
}

/** Returns a new login with the old one's issuer, subject, and sid, unless it has its own. */
function renewed(old: KeptAuth, next: Partial<KeptAuth>): Partial<KeptAuth> {
  if (next.issuer && next.issuer !== old.issuer && (!old.issuer || next.subject || next.sid)) {
    return next;
  }
  if (next.subject && old.subject && next.subject !== old.subject) {
    throw loginInvalid("the login has another subject than the session");
  }
  return { ...next, issuer: old.issuer, subject: next.subject || old.subject, sid: next.sid || old.sid };
}

const loginInvalid = (detail: string): Refusal => new Refusal(401, "login_invalid", detail);
