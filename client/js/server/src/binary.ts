import { chmodSync, statSync } from "node:fs";

const platforms = ["linux-x64", "linux-arm64", "darwin-x64", "darwin-arm64"];

/** Returns the path of the `holdfast` program: `HOLDFAST_BIN`, or the one that npm has installed for this machine. */
export function binaryPath(): string {
  const own = process.env["HOLDFAST_BIN"];
  if (own) {
    return own;
  }
  if (process.platform === "win32") {
    throw new Error("Holdfast doesn't run on Windows itself. Run this command in WSL: https://learn.microsoft.com/windows/wsl/install");
  }
  const platform = `${process.platform}-${process.arch}`;
  if (!platforms.includes(platform)) {
    throw new Error(`@holdfast/server has no binary for ${platform}. Build Holdfast with Go, and set HOLDFAST_BIN to its path.`);
  }
  const path = installed(platform);
  if ((statSync(path).mode & 0o111) === 0) {
    chmodSync(path, 0o755); // a ZIP file of node_modules, such as a CI artifact, loses the mode
  }
  return path;
}

function installed(platform: string): string {
  try {
    return require.resolve(`@holdfast/server-${platform}/holdfast`);
  } catch (cause) {
    throw new Error(
      `The optional dependency @holdfast/server-${platform} isn't installed. Uninstall @holdfast/server, and install it again on this ` +
        "machine, without --omit=optional. Don't copy node_modules between platforms, such as into a container or WSL.",
      { cause },
    );
  }
}
