import { nodeCrypto } from "../builtins.js";

const nonceBytes = 12;
const tagBytes = 16;

type Bytes = Uint8Array<ArrayBuffer>;

/**
 * Encrypts values before they leave the process (AES-256-GCM). The key of each value is derived from the secret and the
 * value's name (HKDF). A value that is moved to another name therefore cannot be decrypted.
 */
export class Seal {
  readonly #secrets: readonly string[];

  /** The first secret encrypts new values, and the others can still decrypt old ones. */
  constructor(secrets: readonly string[]) {
    this.#secrets = secrets;
  }

  async close(name: string, text: string): Promise<Uint8Array> {
    const iv = crypto.getRandomValues(new Uint8Array(nonceBytes));
    const sealed = await aes("encrypt", this.#secrets[0]!, name, iv, utf8(text));
    const all = new Uint8Array(nonceBytes + sealed.length);
    all.set(iv);
    all.set(sealed, nonceBytes);
    return all;
  }

  /** Returns the text, or null if no secret decrypts it. */
  async open(name: string, sealed: Bytes): Promise<string | null> {
    for (const secret of this.#secrets) {
      try {
        return new TextDecoder().decode(await aes("decrypt", secret, name, sealed.subarray(0, nonceBytes), sealed.subarray(nonceBytes)));
      } catch {
        // Try the next secret. A value that was modified fails with the same error.
      }
    }
    return null;
  }
}

/** Encrypts or decrypts with the key for a name. WebCrypto is only the fallback, because each of its calls goes through a thread. */
async function aes(action: "encrypt" | "decrypt", secret: string, name: string, iv: Bytes, data: Bytes): Promise<Uint8Array> {
  const info = utf8(`holdfast store ${name}`);
  const salt = new Uint8Array();
  if (!nodeCrypto) {
    const material = await crypto.subtle.importKey("raw", utf8(secret), "HKDF", false, ["deriveKey"]);
    const key = await crypto.subtle.deriveKey({ name: "HKDF", hash: "SHA-256", salt, info }, material, { name: "AES-GCM", length: 256 }, false, [action]);
    return new Uint8Array(await crypto.subtle[action]({ name: "AES-GCM", iv }, key, data));
  }
  const key = new Uint8Array(nodeCrypto.hkdfSync("sha256", secret, salt, info, 32));
  if (action === "encrypt") {
    const cipher = nodeCrypto.createCipheriv("aes-256-gcm", key, iv);
    return Buffer.concat([cipher.update(data), cipher.final(), cipher.getAuthTag()]);
  }
  const cipher = nodeCrypto.createDecipheriv("aes-256-gcm", key, iv, { authTagLength: tagBytes });
  cipher.setAuthTag(data.subarray(-tagBytes));
  return Buffer.concat([cipher.update(data.subarray(0, -tagBytes)), cipher.final()]);
}

export const utf8 = (text: string): Bytes => new TextEncoder().encode(text);
