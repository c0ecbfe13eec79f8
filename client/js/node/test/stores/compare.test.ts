import type { SessionData } from "express-session";
import { expect, test } from "vitest";
import { compare, copying, type Merged } from "../../src/express-session/compare.js";

type Fields = { maxAge?: number | null } & Record<string, unknown>;

const sessionOf = (fields: Fields | null): SessionData | null => {
  const { maxAge = null, ...data } = fields ?? {};
  return fields && ({ ...data, cookie: { originalMaxAge: maxAge } } as SessionData);
};

const markOf = (agreed: Fields): Merged["hashes"] =>
  (compare("id", { ours: sessionOf(agreed), theirs: null, mark: null }) as Merged).hashes;

const [ada, bob] = [{ user: "ada" }, { user: "bob" }];

// The result is an action, or the merged session and the places that get it.
test.each<[string, mark: Fields | typeof copying | null, ours: Fields | null, theirs: Fields | null, string | [Fields, string]]>([
  ["no session", ada, null, null, "nothing"],
  ["no change", ada, ada, ada, [ada, ""]],
  ["unseen", null, null, ada, [ada, "ours mark"]],
  ["new", null, ada, null, [ada, "theirs mark"]],
  ["an empty session", null, {}, null, [{}, "theirs mark"]],
  ["unmarked, in both", null, ada, bob, [ada, "theirs mark"]],
  ["a logout on the old code", ada, ada, null, "end ours"],
  ["a logout in Holdfast", ada, null, ada, "end theirs"],
  ["a copy that never began", copying, null, ada, [ada, "ours mark"]],
  ["half a copy", copying, ada, ada, [ada, "ours mark"]],
  ["half a copy, and a change", copying, ada, bob, [bob, "ours mark"]],
  ["half a copy, and a logout", copying, ada, null, "end ours"],
  ["our change", ada, bob, ada, [bob, "theirs mark"]],
  ["their change", ada, ada, bob, [bob, "ours mark"]],
  ["the same change", ada, bob, bob, [bob, "mark"]],
  ["two fields", {}, ada, { plan: "pro" }, [{ ...ada, plan: "pro" }, "ours theirs mark"]],
  ["a conflict", {}, ada, bob, [ada, "theirs mark"]],
  ["their removal", ada, bob, {}, [{}, "ours mark"]],
  ["our removal", ada, {}, bob, [{}, "theirs mark"]],
  ["our new maxAge", { maxAge: 9000 }, { maxAge: 5000 }, { maxAge: 9000 }, [{ maxAge: 5000 }, "theirs mark"]],
  ["their new maxAge", { maxAge: 9000 }, { maxAge: 9000 }, { maxAge: null }, [{ maxAge: null }, "ours mark"]],
  ["two new maxAges", {}, { maxAge: 5000 }, { maxAge: 9000 }, [{ maxAge: 9000 }, "ours mark"]],
  ["a lost millisecond", { maxAge: 9000 }, { maxAge: 9000 }, { maxAge: 8999 }, [{ maxAge: 9000 }, ""]],
  ["another order", { a: { b: 1, c: 2 } }, { a: { b: 1, c: 2 } }, { a: { c: 2, b: 1 } }, [{ a: { b: 1, c: 2 } }, ""]],
])("%s", (_, agreed, ours, theirs, wanted) => {
  const mark = agreed && agreed !== copying ? markOf(agreed) : agreed;
  const verdict = compare("id", { ours: sessionOf(ours), theirs: sessionOf(theirs), mark });
  const places = ({ writes }: Merged): string => Object.entries(writes).flatMap(([place, is]) => (is ? place : [])).join(" ");
  expect(verdict.action === "merge" ? [verdict.session, places(verdict)] : verdict.action).toEqual(
    typeof wanted === "string" ? wanted : [sessionOf(wanted[0]), wanted[1]],
  );
});
