/** A map with the entries that were set last. Without a limit, users could fill the memory with new keys. */
export class Recent<Value> {
  readonly #limit: number;
  readonly #values = new Map<string, Value>();

  constructor(limit: number = 10_000) {
    this.#limit = limit;
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  get(key: string): Value | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: Value): void {
    this.#values.delete(key);
    this.#values.set(key, value);
    if (this.#values.size > this.#limit) {
      const oldest = this.#values.keys(); // drop a hundredth at once, because finding the first key of a large Map is slow
      for (let dropped = 0; dropped < this.#limit / 100; dropped++) {
        this.#values.delete(oldest.next().value!);
      }
    }
  }

  clear(): void {
    this.#values.clear();
  }

  delete(key: string): void {
    this.#values.delete(key);
  }
}
