import { createCipheriv, createDecipheriv, createHash, createHmac, createSecretKey, type KeyObject } from "node:crypto";
import { Recent } from "../recent.js";

const tagBytes = 16;

/** The nonce can be constant, because each key encrypts only one id. */
const nonce = Buffer.alloc(12);

/**
 * Encrypts the ids of sessions (AES-256-GCM) so that sessions can be listed with their ids. The cluster identifies
 * sessions by the hash of the id. The encryption is deterministic, so that the encrypted id does not change when a
 * session is saved again.
 */
export class SealedIds {
  /** The secrets after the first step of HKDF, which is the same for all ids. */
  readonly #secrets: readonly KeyObject[];
  /** The results of `close`. Each page compares one with the stored id, to notice a new secret. */
  readonly #closed = new Recent<string>(50_000);

  /** The first secret encrypts new ids, and the others can still decrypt old ones. */
  constructor(secrets: readonly string[]) {
    this.#secrets = secrets.map((secret) => createSecretKey(createHmac("sha256", Buffer.alloc(32)).update(secret).digest()));
  }

  /** Returns the encrypted id, or undefined if there is no secret. */
  close(id: string): string | undefined {
    const [secret] = this.#secrets;
    if (secret && !this.#closed.has(id)) {
      const cipher = createCipheriv("aes-256-gcm", keyOf(secret, createHash("sha256").update(id).digest("hex")), nonce);
      const sealed = Buffer.concat([cipher.update(id, "utf8"), cipher.final(), cipher.getAuthTag()]).toString("base64url");
      this.#closed.set(structuredClone(id), sealed); // the id itself may be a slice that keeps a whole Cookie header in memory
    }
    return this.#closed.get(id);
  }

  /** Returns the id whose hash is `name`, or undefined if no secret decrypts it. */
  open(name: string, sealed: unknown): string | undefined {
    const bytes = Buffer.from(typeof sealed === "string" ? sealed : "", "base64url");
    for (const secret of bytes.length > tagBytes ? this.#secrets : []) {
      try {
        const cipher = createDecipheriv("aes-256-gcm", keyOf(secret, name), nonce);
        cipher.setAuthTag(bytes.subarray(-tagBytes));
        const id = cipher.update(bytes.subarray(0, -tagBytes));
        cipher.final(); // checks the tag
        return id.toString();
      } catch {
        // Try the next secret.
      }
    }
    return undefined;
  }
}

/** The second step of HKDF-SHA256 (RFC 5869), for a key of one block. `hkdfSync` takes several times as long. */
const keyOf = (secret: KeyObject, name: string): Uint8Array => createHmac("sha256", secret).update(`holdfast session id ${name}\x01`).digest();
