import { Holdfast } from "@holdfast/node";
import { createHoldfast } from "@holdfast/node/routes";
import { createTwin, type Twin } from "@holdfast/node/testing";
import { beforeEach, expect, test } from "vitest";

const visit = (cookie = ""): Request => new Request("https://shop.example/login", { headers: { cookie } });
const cookies = (answer: Headers): string =>
  answer
    .getSetCookie()
    .map((each) => each.split(";")[0])
    .join("; ");

let twin: Twin;
let guest: string;
/** Sends a login with this cookie to a new process of the application, and returns the new cookies. */
async function logIn(cookie: string, create: object, client: Holdfast = twin): Promise<string> {
  const answer = new Headers();
  await createHoldfast({ client }).signIn(visit(cookie), answer, create);
  return cookies(answer);
}
const read = (cookie: string) => createHoldfast({ client: twin }).auth(visit(cookie));
const login = { user_id: "ada", carry: ["cart"] };

beforeEach(async () => {
  twin = createTwin();
  guest = await logIn("", { data: { cart: ["book"] } });
});

test("the old token does not open the stored token without the service key", async () => {
  const tokenIn = (cookie: string) => cookie.split(";")[0];
  const first = tokenIn(await logIn(guest, login));
  const fetch: typeof globalThis.fetch = (input, init) => {
    const request = new Request(input, init);
    request.headers.set("Authorization", `Bearer ${twin.key}`); // the in-memory cluster would reject hfk_other
    return twin.fetch(request);
  };
  const other = new Holdfast({ addresses: "http://twin.holdfast.invalid", key: "hfk_other", fetch });
  const again = await logIn(guest, login, other);
  expect(await read(again)).toMatchObject({ user_id: "ada" });
  expect(tokenIn(again)).not.toBe(first);
  expect(tokenIn(await logIn(guest, login)), "with the same service key").toBe(first);
});
