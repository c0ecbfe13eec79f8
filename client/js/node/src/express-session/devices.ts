import type { SessionData } from "express-session";
import { type Name, nameOf } from "../stores/texts.js";
import type { Session } from "../types.js";
import type { Core } from "./core.js";
import { type FastifySession, fieldsToKeep, isFastify, storeIdOf } from "./fastify.js";
import type { Request } from "./pages.js";

/** A session as returned by `devices`. Only a linked login has `device` and the times, as far as they're known. */
export interface Device extends Partial<Pick<Session, "device" | "created_at" | "last_active_at" | "expires_at">> {
  /** Identifies the session for `signOutDevice`. It isn't the id in the cookie, and grants no access. */
  id: string;
  /** Whether this is the session of the request. */
  is_current: boolean;
  session: SessionData;
}

/** Lists and ends a user's sessions. HoldfastStore documents the public calls. */
export class Devices {
  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  async list(request: Request): Promise<Device[]> {
    const current = await currentName(request);
    const devices: Device[] = [];
    const owner = this.#ownerOfDevices(request);
    let logins: Map<string, Session> | undefined;
    for await (const page of this.#core.sessions.all(owner)) {
      for (const { name, found } of page) {
        if (found) {
          const loginId = this.#core.sessions.sessionIdOf(found.session);
          if (loginId) {
            logins ??= await this.#core.texts.sessionsOf(owner);
          }
          const details = detailsOf(loginId ? logins?.get(loginId) : undefined);
          devices.push({ id: name, is_current: name === current, ...details, session: await this.#core.restore(found) });
        }
      }
    }
    return devices;
  }

  async signOut(request: Request, id: string): Promise<boolean> {
    const owner = this.#ownerOfDevices(request);
    for await (const names of this.#core.texts.names(owner)) {
      if (names.includes(id as Name)) {
        await this.#core.end(id as Name);
        this.#core.renewals.spare(owner, request);
        return true;
      }
    }
    return false;
  }

  async revokeAll(user: string | number, request?: Request): Promise<number> {
    const owner = this.#core.settings.ownerToRevoke(user);
    const caller = typeof request === "object" ? request : this.#core.pages.caller; // `ids.map(revokeAll)` passes an index
    this.#core.renewals.spare(owner, caller);
    const count = await this.endAll(owner);
    if (caller?.session && this.#core.settings.owner(caller.session) === owner) {
      await this.restart(caller);
    }
    return count;
  }

  async erase(user: string | number): Promise<void> {
    const owner = this.#core.settings.ownerToRevoke(user, "erase");
    await this.endAll(owner); // the nodes can't reach the store in `from`
    await this.#core.texts.erase(owner);
  }

  async revokeOthers(request: Request): Promise<void> {
    const owner = this.#ownerOfDevices(request, "revokeOthers needs");
    if (request.res?.headersSent) {
      throw new Error("revokeOthers must set a new cookie: call it before you send the response");
    }
    if (!(await this.#renew(request, owner))) {
      this.#core.responses.dropped.add(request.session); // after a double click, its cookie would overwrite the new one
      throw unauthorized("this login has ended");
    }
    await this.revokeAll(owner, request);
    if (!isFastify(request.session)) {
      await save(request.session);
    }
  }

  /** Gives a login a new id, and keeps its data. Returns false if the login has ended. */
  async #renew(request: Request, owner: string): Promise<boolean> {
    const { session } = request;
    try {
      await save(session); // the user may have logged in during this request
      const stored = await this.#core.read(await currentName(request));
      if (!stored || this.#core.settings.owner(stored) !== owner) {
        return false;
      }
      if (isFastify(session)) {
        await (session as FastifySession).regenerate(fieldsToKeep(session));
        return true;
      }
    } catch (error) {
      if (Object(error).code === "ENOENT") {
        return false; // this is how Fastify reports an ended session
      }
      throw error;
    }
    await new Promise<void>((resolve, reject) => session.regenerate((error) => (error ? reject(error) : resolve())));
    if (this.#core.renewals.hasEnded(request, owner)) {
      return false;
    }
    Object.assign(request.session, session);
    return true;
  }

  /** Ends all sessions of a user, and returns their number. Every such revocation must go through here. */
  endAll(owner: string): Promise<number> {
    return this.#core.move?.endAll(owner) ?? this.#core.texts.deleteOwned(owner);
  }

  async endEach(pages: AsyncIterable<Name[]>): Promise<void> {
    for await (const names of pages) {
      await Promise.all(names.map((name) => this.#core.end(name)));
    }
  }

  /** Keeps the session of a request that has regenerated it, and has then ended it along with the user's other sessions. */
  async restart(request: Request): Promise<void> {
    const { session } = request;
    if (session && this.#core.renewals.restart(request) && isFastify(session)) {
      await this.#core.save("save", storeIdOf(session), session); // Fastify itself never creates a session twice
    }
  }

  #ownerOfDevices({ session }: Request, subject: string = "devices need"): string {
    this.#core.settings.requireUser(subject);
    const owner = session && this.#core.settings.owner(session);
    if (owner === undefined) {
      throw unauthorized("nobody is logged in");
    }
    return owner;
  }
}

const unauthorized = (message: string): Error => Object.assign(new Error(message), { status: 401, statusCode: 401, expose: true });

const save = (session: Request["session"]): Promise<void> =>
  new Promise((resolve, reject) => session.save((error) => (error ? reject(error) : resolve())));

function detailsOf(login: Session | undefined): Partial<Device> {
  if (!login) {
    return {};
  }
  const { id, device, created_at, last_active_at, expires_at } = login;
  // Without a device, a time only says when the login was imported or adopted.
  const wasSeen = device.ip || device.user_agent;
  // A save that links an older item brings a device too. The id, a UUID of version 7, begins with the time of the link.
  const hasBegunHere = device.first_ip && parseInt(id.replace("-", "").slice(0, 12), 16) - Date.parse(created_at) < 10_000;
  return { device, ...(hasBegunHere && { created_at }), ...(wasSeen && { last_active_at }), expires_at };
}

/** Returns the name under which a request's session is stored. */
function currentName({ session, sessionID }: Request): Promise<Name> {
  return nameOf(session && isFastify(session) ? storeIdOf(session) : sessionID);
}
