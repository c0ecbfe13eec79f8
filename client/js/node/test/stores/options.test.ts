import { HoldfastStore as Auth0Store } from "@holdfast/node/auth0";
import { holdfastStorage, withHoldfast } from "@holdfast/node/better-auth";
import { HoldfastStore } from "@holdfast/node/express-session";
import { expect, test } from "vitest";

const ofClient = { addresses: "a.invalid", key: "hfk_key", timeout: 1, attemptTimeout: 1, warn: console.warn };

test.for<[string, (options: object) => unknown]>([
  ["express-session", (options) => new HoldfastStore(options)],
  ["Auth0", (options) => new Auth0Store(options)],
  ["holdfastStorage", (options) => holdfastStorage(options)],
  ["withHoldfast", (options) => withHoldfast({}, options)],
])("a store rejects the client's options, and says where they belong: %s", ([, open]) => {
  for (const [name, value] of Object.entries(ofClient)) {
    expect(() => open({ [name]: value })).toThrow(`{ holdfast: new Holdfast({ ${name} }) }`);
    expect(() => open({ [name]: undefined })).not.toThrow();
  }
});
