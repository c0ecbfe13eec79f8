// The settings of the developer's shell must reach neither the tests nor the processes that they start.
for (const name of Object.keys(process.env)) {
  if (/^HOLDFAST_(?!(BIN|TOOLS|REDIS_CASES|TEST_.*)$)/.test(name) || /^((http|all)_proxy$|LC_)/i.test(name)) {
    delete process.env[name];
  }
}
// Vitest keeps an inherited NODE_ENV, and React's production build has no act().
Object.assign(process.env, { NODE_ENV: "test" });
export {};
