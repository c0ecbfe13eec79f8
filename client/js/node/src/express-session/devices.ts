import type { SessionData } from "express-session";
import { type Name, nameOf } from "../stores/texts.js";
import type { Core } from "./core.js";
import { isFastify, storeIdOf } from "./fastify.js";
import type { Request } from "./pages.js";

/** A session as returned by `devices`. */
export interface Device {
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
    for await (const page of this.#core.sessions.all(this.#ownerOfDevices(request))) {
      for (const { name, found } of page) {
        if (found) {
          devices.push({ id: name, is_current: name === current, session: await this.#core.restore(found) });
        }
      }
    }
    return devices;
  }

  async signOut(request: Request, id: string): Promise<boolean> {
    const owner = this.#ownerOfDevices(request);
    for await (const names of this.#core.texts.names(owner)) {
      if (names.includes(id as Name)) {
        await this.#core.sessions.delete(id as Name);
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

  /** Ends all sessions of a user, and returns their number. Every such revocation must go through here. */
  endAll(owner: string): Promise<number> {
    return this.#core.texts.deleteOwned(owner);
  }

  async endEach(pages: AsyncIterable<Name[]>): Promise<void> {
    for await (const names of pages) {
      await Promise.all(names.map((name) => this.#core.sessions.delete(name)));
    }
  }

  /** Keeps the session of a request that has regenerated it, and has then ended it along with the user's other sessions. */
  async restart(request: Request): Promise<void> {
    const { session } = request;
    if (session && this.#core.renewals.restart(request) && isFastify(session)) {
      await this.#core.save("save", storeIdOf(session), session); // Fastify itself never creates a session twice
    }
  }

  #ownerOfDevices({ session }: Request): string {
    this.#core.settings.requireUser("devices need");
    const owner = session && this.#core.settings.owner(session);
    if (owner === undefined) {
      throw Object.assign(new Error("nobody is logged in"), { status: 401, statusCode: 401, expose: true });
    }
    return owner;
  }
}

/** Returns the name under which a request's session is stored. */
function currentName({ session, sessionID }: Request): Promise<Name> {
  return nameOf(session && isFastify(session) ? storeIdOf(session) : sessionID);
}
