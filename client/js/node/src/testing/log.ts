import type { EventType, SessionEvent } from "../types.js";

/** Selects events. Undefined members match all events. */
export type Filter = Partial<Record<"session_id" | "user_id" | "type", string | undefined>>;

type Told = (event: SessionEvent) => void;

/** Reports whether an event belongs to its user's history. Only those events have a device. */
export const isInHistory = ({ user_id, type, reason }: SessionEvent): boolean =>
  !!user_id && type !== "updated" && type !== "refreshed" && (type !== "rotated" || !!reason);

/** The clock, the log index and the events of the in-memory cluster. */
export class Log {
  readonly cluster: string = Array.from(crypto.getRandomValues(new Uint8Array(8)), (byte) =>
    byte.toString(16).padStart(2, "0"),
  ).join("");
  events: SessionEvent[] = [];
  readonly #followers = new Set<Told>();
  #ahead = 0;
  #index = 1;

  /** The time of the cluster in milliseconds since 1970. */
  get now(): number {
    return Date.now() + this.#ahead;
  }

  advance(ms: number): void {
    this.#ahead += ms;
  }

  get index(): string {
    return `${this.cluster}.${this.#index}`;
  }

  /** Begins a write, and returns its log index. */
  write(): number {
    return ++this.#index;
  }

  record(
    type: EventType,
    of: Pick<SessionEvent, "session_id" | "user_id" | "tenant_id" | "version" | "act" | "device">,
    reason: string | null = null,
  ): void {
    const ordinal = this.events.filter(({ id }) => id.startsWith(`${this.#index}-`)).length;
    const event = { id: `${this.#index}-${ordinal}`, type, time: new Date(this.now).toISOString(), ...of, reason };
    if (!isInHistory(event)) {
      delete event.device;
    }
    this.events.push(event);
    this.#followers.forEach((tell) => tell(event));
  }

  /** Deletes a user's events, and removes the user's device from the events of those whom they impersonated. */
  erase(user: string): void {
    this.events = this.events.filter((event) => event.user_id !== user);
    this.events.filter((event) => event.act?.sub === user).forEach((event) => delete event.device);
  }

  /** An id that is higher than those of all events so far. */
  get end(): string {
    return `${this.#index}-4294967295`;
  }

  /** Returns the events after an id. */
  after(id: string, filter: Filter): SessionEvent[] {
    const [index, ordinal] = place(id);
    return this.events.filter((event) => {
      const [i, o] = place(event.id);
      return (i > index || (i === index && o > ordinal)) && matches(event, filter);
    });
  }

  /** Calls `tell` for each event after an id, past and future, until the returned function is called. */
  follow(id: string, filter: Filter, tell: Told): () => void {
    const filtered: Told = (event) => matches(event, filter) && tell(event);
    this.#followers.add(filtered);
    this.after(id, filter).forEach(tell);
    return () => void this.#followers.delete(filtered);
  }
}

const place = (id: string): [number, number] => id.split("-").map(Number) as [number, number];

const matches = (event: SessionEvent, filter: Filter): boolean =>
  Object.entries(filter).every(([name, value]) => value === undefined || event[name as keyof Filter] === value);
