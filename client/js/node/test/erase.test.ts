import { Holdfast } from "@holdfast/node";
import { expect, test } from "vitest";

const eraseWith = (responses: Response[]): Promise<void> =>
  new Holdfast({ key: "hfk_x", fetch: async () => responses.shift()! }).user("ada").erase();

test("erase repeats the request until it's done", async () => {
  const headers = { "Holdfast-Index": "aaaaaaaaaaaaaaaa.7" };
  const responses = [false, false, true].map((done) => Response.json({ done }, { headers }));
  await eraseWith(responses);
  expect(responses).toEqual([]);
});

test("erase says to upgrade nodes that lack the route", async () => {
  const headers = { "Content-Type": "application/problem+json" };
  const missing = Response.json({ code: "not_found" }, { status: 404, headers });
  await expect(eraseWith([missing])).rejects.toThrow("upgrade them");
});

test("erase gives up if it never finishes", async () => {
  const headers = { "Holdfast-Index": "aaaaaaaaaaaaaaaa.7" };
  const responses = Array.from({ length: 10 }, () => Response.json({ done: false }, { headers }));
  await expect(eraseWith(responses)).rejects.toThrow("unfinished");
});
