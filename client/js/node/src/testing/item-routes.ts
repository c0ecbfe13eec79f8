import { mostBytes } from "../stores/texts.js";
import type { Call } from "./call.js";
import { etag, type KeptItems } from "./items.js";
import type { KeptItem } from "./kept-item.js";
import { invalid, notFound, Refusal } from "./refusal.js";
import { page, type Reply, type Route } from "./route.js";

/** The routes under /api/items, as in docs/openapi.yaml. */
export function itemRoutes(items: KeptItems): Route[] {
  const headers = (item: KeptItem): Record<string, string> => ({
    ETag: etag(item),
    "Holdfast-TTL": String(items.ttl(item)),
    ...(item.session && { "Holdfast-Session-Id": item.session.id }),
  });
  const condition = (call: Call): { match: string | null; noneMatch: string | null } => ({
    match: call.header("if-match"),
    noneMatch: call.header("if-none-match"),
  });
  /** A route for services. `answer` receives the name of a namespace, or of an item: "namespace/key". */
  const route = (method: string, path: string, answer: (call: Call, name: string) => Reply): Route => [
    method,
    `/api/items/${path}`,
    (call, ...parts) => {
      call.alone();
      return answer(call, parts.join("/"));
    },
  ];

  return [
    route("GET", "*/*", (call, name) => {
      const item = found(items.get(name));
      if (call.header("holdfast-touch") === "yes") {
        items.links?.follow(call, item);
      }
      return { headers: { ...headers(item), "Content-Type": item.type }, body: item.value };
    }),
    route("PUT", "*/*", (call, name) => {
      const [seconds, before] = [ttl(call), items.check(name, condition(call))];
      const type = call.header("content-type") ?? "application/octet-stream";
      if (call.body.length > mostBytes) {
        throw new Refusal(413, "payload_too_large", `an item holds at most ${mostBytes} bytes`);
      }
      const [item, moved] = items.links!.put(call, items, name, { value: call.body, type, owner: owner(call) }, seconds);
      return { status: before ? 200 : 201, headers: { ...headers(item), ...(moved && { "Holdfast-Moved": "true" }) } };
    }),
    route("DELETE", "*/*", (call, name) => {
      items.check(name, condition(call));
      items.delete(name);
      return { status: 204 };
    }),
    route("POST", "*/*/touch", (call, name) => {
      const [seconds, item] = [ttl(call), found(items.check(name, condition(call)))];
      items.touch(item, seconds);
      items.links?.follow(call, item);
      return { status: 204, headers: headers(item) };
    }),
    route("POST", "*/*/take", (call, name) => {
      const item = found(items.check(name, condition(call)));
      items.delete(name);
      return { headers: { "Content-Type": item.type }, body: item.value };
    }),
    route("POST", "*/*/increment", (call, name) => {
      const seconds = ttl(call);
      items.check(name, condition(call));
      const item = items.increment(name, call.json<{ by?: number }>().by ?? 1, seconds, owner(call));
      return { headers: headers(item), body: { value: Number(new TextDecoder().decode(item.value)) } };
    }),
    route("GET", "*", (call, namespace) => {
      const keys = items.keys(namespace, call.query("owner") ?? null);
      const valueOf = (key: string): object => {
        const item = found(items.get(`${namespace}/${key}`));
        const value = btoa(Array.from(item.value, (byte) => String.fromCharCode(byte)).join(""));
        return { value, content_type: item.type, etag: etag(item), ttl: items.ttl(item), session_id: item.session?.id };
      };
      return page(call, keys, (key) => key, (keys) => ({ keys, ...(call.query("values") === "true" && { values: keys.map(valueOf) }) }));
    }),
    route("POST", "*", (call, namespace) => {
      const { items: puts = [] } = call.json<{ items?: { key: string; value: string; ttl: number; owner?: string; content_type?: string }[] }>();
      if (puts.length === 0 || new Set(puts.map(({ key }) => key)).size < puts.length || puts.some(({ key, ttl }) => !key || !(ttl >= 1))) {
        throw invalid("the call needs items, each with a key of its own and a ttl of at least one second");
      }
      const results = puts.map(({ key, value, ttl, owner = null, content_type: type = "application/octet-stream" }) => {
        const name = `${namespace}/${key}`;
        if (!items.allows(name, condition(call))) {
          return { status: 412 };
        }
        const status = items.get(name) ? 200 : 201;
        const bytes = Uint8Array.from(atob(value), (character) => character.charCodeAt(0));
        return { status, etag: etag(items.links!.put(call, items, name, { value: bytes, type, owner }, ttl)[0]) };
      });
      return { body: { results } };
    }),
    route("DELETE", "*", (call, namespace) => {
      const [owner, all] = [call.query("owner"), call.query("all") === "true"];
      if (all ? owner !== undefined : !owner) {
        throw invalid("nothing was deleted: send either the parameter owner or all=true");
      }
      const keys = items.keys(namespace, owner ?? null);
      const names = keys.map((key) => `${namespace}/${key}`);
      names.forEach((name) => items.links?.end(items.get(name), all ? "revoke_all" : "everywhere"));
      items.delete(...names);
      return { body: { ...(!all && { deleted: keys.length }), index: 0 } };
    }),
  ];
}

/** Returns the owner that a request gives to an item. */
const owner = (call: Call): string | null => call.query("owner") ?? call.header("holdfast-owner");

function found(item: KeptItem | undefined): KeptItem {
  if (!item) {
    throw notFound();
  }
  return item;
}

function ttl(call: Call): number {
  const seconds = Number(call.header("holdfast-ttl"));
  if (!Number.isInteger(seconds) || seconds < 1) {
    throw invalid("the header Holdfast-TTL must give the item's time to live in seconds");
  }
  return seconds;
}
