/** Returns the result of an option's function, and throws if it's a promise. */
export function synchronous<Result>(option: string, result: Result): Result {
  if (typeof (result as PromiseLike<unknown> | null | undefined)?.then === "function") {
    Promise.resolve(result).catch(() => {}); // an unhandled rejection would end the process
    throw new TypeError(`the option \`${option}\` returned a promise: pass a function that isn't async`);
  }
  return result;
}
