// Drives Chromium, Firefox, and WebKitGTK over W3C WebDriver. `scripts/ci-packages browsers` installs them.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { homedir, tmpdir } from "node:os";
import { setTimeout as pause } from "node:timers/promises";

export const engines = ["chromium", "firefox", "webkit"] as const;
export type Engine = (typeof engines)[number];

const drivers: Record<Engine, [string, ...string[]]> = {
  chromium: ["chromedriver"],
  firefox: [`${homedir()}/.cache/holdfast/geckodriver/bin/geckodriver`, "--websocket-port=0"],
  webkit: ["xvfb-run", "-a", "WebKitWebDriver"],
};
const options: Record<Engine, object> = {
  chromium: {
    "goog:chromeOptions": {
      binary: process.env["CHROMIUM"] ?? "/usr/bin/chromium-headless-shell",
      args: ["--headless", "--no-sandbox", "--disable-gpu", "--disable-component-update", "--window-size=400,300"],
    },
  },
  firefox: { "moz:firefoxOptions": { args: ["-headless", "-width=400", "-height=300"] } },
  webkit: {},
};

/** Waits for a truthy result. An error counts as "not yet", because a page may be loading. */
export async function until(probe: () => unknown, what: string, ms = 60_000): Promise<void> {
  let cause: unknown;
  for (const end = Date.now() + ms; Date.now() < end; await pause(150)) {
    if (await Promise.resolve().then(probe).catch((error) => void (cause = error))) return;
  }
  throw new Error(`timed out: ${what}`, { cause });
}

async function freePort(): Promise<number> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

/** A browser with its own profile. Its functions act on the current tab. */
export interface Browser {
  /** Evaluates an expression in the page, and awaits its result. */
  run<Result>(expression: string): Promise<Result>;
  waitFor(expression: string, ms?: number): Promise<void>;
  goto(url: string): Promise<void>;
  /** Opens a tab, and returns the handles of the former tab and the new one. */
  newTab(): Promise<[string, string]>;
  switchTo(tab: string): Promise<void>;
  /** Makes the page believe that its tab is hidden, or visible. A headless browser never hides a tab. */
  hide(isHidden: boolean): Promise<void>;
  closeTab(): Promise<void>;
  close(): Promise<void>;
}

export async function launch(engine: Engine): Promise<Browser> {
  const [[program, ...args], port, home] = [drivers[engine], await freePort(), mkdtempSync(`${tmpdir()}/browser-`)];
  // WebKit reports the locale "C" as the user's language, which Intl rejects.
  const env = { ...process.env, HOME: home, TMPDIR: home, LANG: "en_US.UTF-8", WEBKIT_DISABLE_COMPOSITING_MODE: "1" };
  const child = spawn(program, [...args, `--port=${port}`], { detached: true, cwd: home, env });
  await once(child, "spawn");
  // A browser can outlive its driver, and still write to its profile. Its processes inherit these pipes, so "close"
  // waits for the last of them.
  for (const pipe of [child.stdout, child.stderr]) pipe.resume();
  const closed = once(child, "close");
  const kill = (): void => {
    try {
      process.kill(-child.pid!, engine === "webkit" ? "SIGTERM" : "SIGKILL"); // Xvfb must remove its lock file
    } catch {
      // The whole group has already exited.
    }
  };
  const removeHome = (): void => rmSync(home, { recursive: true, force: true });
  process.setMaxListeners(0).prependListener("exit", kill).on("exit", removeHome);

  let base = `http://127.0.0.1:${port}`;
  async function send<Result>(method: string, path: string, body?: object, ms = 90_000): Promise<Result> {
    const headers = { "Content-Type": "application/json" };
    const signal = AbortSignal.timeout(ms);
    const response = await fetch(base + path, { method, headers, body: JSON.stringify(body), signal });
    const { value } = await response.json();
    if (!response.ok) throw new Error(`${engine}: ${path}: ${value.error}: ${value.message}`);
    return value;
  }
  await until(() => send("GET", "/status"), program);
  // chromedriver sometimes misses the end of a page load, so `goto` waits by itself.
  const capabilities = { alwaysMatch: { pageLoadStrategy: "none", timeouts: { script: 15_000 }, ...options[engine] } };
  base += `/session/${(await send<{ sessionId: string }>("POST", "/session", { capabilities })).sessionId}`;

  // Firefox runs a script in a sandbox, whose objects and promises the page can't use. The page's eval leaves it.
  const run = <Result>(expression: string, ms?: number): Promise<Result> =>
    send("POST", "/execute/sync", { script: "return window.eval(arguments[0])", args: [expression] }, ms);
  const browser: Browser = {
    run,
    // WebKit may never respond to a script that arrives during a navigation, so leave time to ask again.
    waitFor: (expression, ms) => until(() => run(`Boolean(${expression})`, 20_000), expression, ms),
    async goto(url) {
      await browser.waitFor("window.isFormer = true");
      await send("POST", "/url", { url });
      // Firefox may briefly show a new about:blank between the two pages. Don't mistake it for the target.
      await browser.waitFor(`!window.isFormer && document.URL !== "about:blank" && document.readyState === "complete"`);
    },
    async newTab() {
      const former = await send<string>("GET", "/window");
      const { handle } = await send<{ handle: string }>("POST", "/window/new", { type: "tab" });
      await browser.switchTo(handle);
      return [former, handle];
    },
    switchTo: (handle) => send("POST", "/window", { handle }),
    hide: (isHidden) => browser.run(`
      Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true });
      document.dispatchEvent(new Event("visibilitychange", { bubbles: true }))`),
    closeTab: () => send("DELETE", "/window"),
    async close() {
      await send("DELETE", "").then(kill, kill);
      await closed;
      process.off("exit", kill).off("exit", removeHome);
      removeHome();
    },
  };
  return browser;
}
