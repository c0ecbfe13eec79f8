// Calls one entry point by itself, for ../entries_test.go. No other call may follow, because its safeguards would hide a gap.

/** The arguments of each session function. */
const calls = {
  auth: () => [],
  signIn: () => [{ user_id: crypto.randomUUID() }],
  signOut: () => [],
  signOutOthers: () => [],
  updateSession: () => [{ theme: "dark" }],
  devices: () => [],
  signOutDevice: () => [crypto.randomUUID()],
  stepUp: () => [{ time: new Date().toISOString(), acr: "aal2" }],
  impersonate: () => [{ user_id: crypto.randomUUID(), reason: "test" }],
  endImpersonation: () => [],
  shortToken: () => [{ audience: "api" }],
  setProviderTokens: () => [{ access_token: "secret" }],
  accessToken: () => [],
  protect: () => [],
};

/** Calls a session function, and returns the page. `first` are the arguments that precede the function's own. */
export async function callAlone(functions, name, ...first) {
  const result = await functions[name](...first, ...calls[name]()).catch((error) => {
    if (error.code !== "no_provider_tokens") throw error; // the session was accepted
  });
  return { user: result?.user_id };
}

/** Like `callAlone`, for the functions that take the request, and perhaps the response. */
export function callWithRequest(sessions, name, request, response) {
  const setsNoCookie = ["auth", "devices", "shortToken", "setProviderTokens", "accessToken"].includes(name);
  return callAlone(sessions, name, request, ...(setsNoCookie ? [] : [response]));
}

export const guardsOf = ({ requireFresh, requireLevel, refuseImpersonation }) => ({
  requireFresh: requireFresh("15m"),
  requireLevel: requireLevel("aal2"),
  refuseImpersonation,
});
