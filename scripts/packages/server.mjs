import assert from "node:assert";
import { Holdfast } from "@holdfast/node";
import { startServer } from "@holdfast/server";

const { addresses, key, stop } = await startServer();
const holdfast = new Holdfast({ addresses, key });
const { token } = await holdfast.create({ user_id: "ada" });
assert.equal((await holdfast.session(token).get()).user_id, "ada");
await stop();
