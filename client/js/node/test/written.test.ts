import { expect, test } from "vitest";
import { later } from "../src/log-index.js";
import { subjectOf, Written } from "../src/transport/written.js";

const at = (index: number, cluster = "a"): string => `${cluster.repeat(16)}.${index}`;

test("of two places in a log the later one counts, of two clusters the second, and what is none never", () => {
  expect(later(at(10), at(9))).toBe(at(10));
  expect(later(at(9), at(10))).toBe(at(10));
  expect(later(at(10), at(1, "b"))).toBe(at(1, "b"));
  expect(later(at(10), undefined)).toBe(at(10));
  expect(later("rubbish\r\n", at(1))).toBe(at(1));
  expect(later("rubbish", undefined)).toBeUndefined();
});

test("a read asks for what was written about its subject, or about many, and no more", () => {
  const written = new Written();
  written.note("ada", at(5));
  written.note("bob", at(6));
  expect([written.about("ada"), written.about("bob"), written.about("eve"), written.about(undefined)]).toEqual([
    at(5),
    at(6),
    undefined,
    at(6),
  ]);
  written.note(undefined, at(7));
  expect([written.about("ada"), written.about("eve")]).toEqual([at(7), at(7)]);
});

test("a late response to an earlier write doesn't hide a later write", () => {
  const written = new Written();
  written.note("ada", at(6));
  written.note("ada", at(5));
  expect(written.about("ada")).toBe(at(6));
});

test("what is forgotten still counts", () => {
  const written = new Written();
  for (let i = 1; i <= 5000; i++) {
    written.note(`user ${i}`, at(i));
  }
  expect(written.about("user 4500")).toBe(at(4500));
  expect(written.about("user 1")).toBe(at(4000));
});

test("requests are about one session, one item, or more", () => {
  const token = "hfs_01a2833e-4099-7d3e-b89c-be3be19ab70d.secret";
  const id = "01a2833e-4099-7d3e-b89c-be3be19ab70d";
  expect(subjectOf("/api/sessions/current/", token)).toBe(id);
  expect(subjectOf("/api/sessions/refresh/", token)).toBe(id);
  expect(subjectOf(`/api/sessions/by-id/${id}/`, undefined)).toBe(id);
  expect(subjectOf("/api/items/carts/a%2Fb/take/", undefined)).toBe("items/carts/a%2Fb");
  expect(subjectOf("/api/items/carts/?owner=a/b/", undefined)).toBeUndefined();
  expect(subjectOf("/api/sessions/?user_id=ada", token)).toBeUndefined();
  expect(subjectOf("/api/sessions/invalidate-all/", token)).toBeUndefined();
});
