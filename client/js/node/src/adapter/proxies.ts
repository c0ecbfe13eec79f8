/** The connection on which a request arrived, as far as the server knows it. */
export interface Connection {
  /** The address of the peer. Undefined for a Unix socket, and if the framework doesn't tell. */
  address?: string | undefined;
  /** The header X-Forwarded-For, as it was received. */
  forwardedFor?: string | null | undefined;
}

/** The proxies whose entries in X-Forwarded-For are trusted. */
export class Proxies {
  /** The leading bits of each network. */
  readonly #networks: string[];

  constructor(networks: readonly string[]) {
    const fault = (): never => {
      throw new TypeError(`trustedProxies ${JSON.stringify(networks)}: must be a list such as ["192.0.2.0/24"]`);
    };
    this.#networks = (Array.isArray(networks) ? networks : fault()).map((network: string) => {
      const [, text = "", length] = /^\s*([^/]+?)(?:\/(\d+))?\s*$/.exec(network) ?? [];
      const { bits } = parse(text) ?? fault();
      const prefix = length === undefined ? 128 : Number(length) + (text.includes(":") ? 0 : 96);
      return prefix <= 128 ? bits.slice(0, prefix) : fault();
    });
  }

  /**
   * Returns the last address of a request that isn't one of the proxies. A connection without an address counts as one
   * from a proxy, unless there are none.
   */
  client({ address, forwardedFor }: Connection): string | undefined {
    let last = address ? parse(address) : undefined;
    const hops = forwardedFor?.split(",") ?? [];
    while (last ? this.#networks.some((network) => last!.bits.startsWith(network)) : this.#networks.length > 0) {
      const before = parse(hops.pop() ?? "");
      if (!before) {
        break;
      }
      last = before;
    }
    return last?.text;
  }
}

/** Parses an IP address, which may have a port. `bits` has its 128 binary digits; IPv4 is mapped to IPv6. */
function parse(hop: string): { text: string; bits: string } | undefined {
  const [, bracketed, v4, bare] = /^(?:\[(.+)\](?::\d+)?|([\d.]+)(?::\d+)?|(.+))$/.exec(hop.trim()) ?? [];
  const url = `http://[${v4 ? `::ffff:${v4}` : (bracketed ?? bare)?.replace(/%.*/, "")}]`;
  if (!/^http:\/\/\[[\da-f:.]+\]$/i.test(url) || !URL.canParse(url)) {
    return undefined;
  }
  const v6 = new URL(url).hostname.slice(1, -1);
  const [head = [], tail = []] = v6.split("::").map((part) => part.split(":").filter(Boolean));
  const zeros = Array<string>(8 - head.length - tail.length).fill("0");
  const groups = [...head, ...zeros, ...tail].map((group) => parseInt(group, 16));
  const isV4 = groups.slice(0, 6).join() === "0,0,0,0,0,65535";
  return {
    text: isV4 ? groups.slice(6).flatMap((group) => [group >> 8, group & 255]).join(".") : v6,
    bits: groups.map((group) => group.toString(2).padStart(16, "0")).join(""),
  };
}
