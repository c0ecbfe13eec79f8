// @vitest-environment happy-dom
import { act, type ReactNode } from "react";
import { createRoot, type Root } from "react-dom/client";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SessionProvider, useImpersonation, useSession, useStepUp } from "../src/index.js";
import { Application } from "./application.js";

let application: Application;
let place: HTMLElement;
let root: Root;

beforeEach(() => {
  Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true });
  application = new Application();
  place = document.body.appendChild(document.createElement("main"));
  root = createRoot(place);
});
afterEach(async () => {
  await act(async () => root.unmount());
  place.remove();
});

const render = (page: ReactNode): Promise<void> => act(async () => root.render(
  <SessionProvider session={application.session} fetch={application.fetch}>{page}</SessionProvider>,
));
const waitFor = (check: () => void): Promise<void> => act(() => vi.waitFor(check));
const click = (): Promise<void> => act(async () => place.querySelector("button")!.click());

test("a component asks for a new login when a response needs one, and then opens the login page", async () => {
  const opened = vi.spyOn(location, "assign").mockImplementation(() => {});
  const problem = { code: "step_up_required", status: 403, max_age: 900, acr_values: "aal2 aal3" };
  const refused = (body: object): Response => Response.json(body, { status: 403 });
  const responses = [Response.json({}), refused({ code: "impersonated" }), refused(problem)];
  const results: boolean[] = [];

  function Pay(): ReactNode {
    const { needed, check, logIn } = useStepUp("/enter");
    return needed
      ? <button onClick={() => logIn("/pay?plan=pro")}>Log in again</button>
      : <button onClick={async () => { results.push(await check(responses.shift()!)); }}>Pay</button>;
  }
  await render(<Pay />);
  for (const _ of [1, 2]) {
    await click();
    expect(place.textContent).toBe("Pay");
  }
  await click();
  await waitFor(() => expect(place.textContent).toBe("Log in again"));
  expect(results).toEqual([false, false, true]);
  await click();
  const query = new URLSearchParams({ return_to: "/pay?plan=pro", max_age: "900", acr_values: "aal2 aal3" });
  expect(opened).toHaveBeenCalledExactlyOnceWith(`/enter?${query}`);
});

test("a handler can open the login page right after it has checked a response", async () => {
  const opened = vi.spyOn(location, "assign").mockImplementation(() => {});
  const response = Response.json({ code: "step_up_required", max_age: 900 }, { status: 403 });

  function Pay(): ReactNode {
    const { check, logIn } = useStepUp();
    return <button onClick={async () => (await check(response)) && logIn("/pay")}>Pay</button>;
  }
  await render(<Pay />);
  await click();
  await waitFor(() => expect(opened).toHaveBeenLastCalledWith("/login?return_to=%2Fpay&max_age=900"));
});

test("a banner shows who acts for whom, and ends it", async () => {
  function Banner(): ReactNode {
    const acting = useImpersonation();
    if (!acting) return "nobody acts";
    const { userId, staffId, reason, expiresIn, stop } = acting;
    return <button onClick={stop}>{staffId} acts for {userId} ({reason}), {expiresIn} s</button>;
  }
  application.login({ act: { sub: "grace", sid: "s1", reason: "ticket 7" }, expires_in: 1200 });
  await render(<Banner />);
  expect(place.textContent).toBe("grace acts for ada (ticket 7), 1200 s");
  await click();
  await waitFor(() => expect(application.count("GET"), "the own session is read").toBeGreaterThan(0));
  expect(place.textContent).toBe("nobody acts");
  expect(application.count("DELETE ?impersonation")).toBe(1);
});

test("a second stop leaves the staff member logged in, and never shows a logout", async () => {
  let stop: (() => Promise<unknown>) | undefined;
  const shown: unknown[] = [];
  function Banner(): ReactNode {
    stop = useImpersonation()?.stop ?? stop;
    shown.push(useSession().session?.user_id);
    return null;
  }
  application.staff = application.login({ id: "own", user_id: "grace" });
  application.login({ act: { sub: "grace", sid: application.staff.id, reason: "ticket 7" } });
  await render(<Banner />);
  await act(async () => expect(await stop!()).toMatchObject({ user_id: "grace" }));
  shown.length = 0;
  const release = application.hold();
  const second = stop!();
  await act(async () => release());
  await act(async () => expect(await second).toMatchObject({ user_id: "grace" }));
  expect(shown).not.toContain(undefined);
});
