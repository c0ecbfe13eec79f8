import { expect, test } from "vitest";
import { SealedIds } from "../../src/express-session/sealed-ids.js";

test("an id is encrypted as in 0.6.0", () => {
  expect(new SealedIds(["a sécret"]).close("an-id")).toBe("1I978ujfLnUzGkKf7ZHtvDGRVPG6");
});
