import { gate } from "../settings.js";
import { sessions } from "./app/sessions.js";

/** The handler inside a guard. It calls the cluster only if the test sends a gate, at which it begins an outage. */
export async function afterGate(url) {
  if (!url) return {};
  await gate({ gate: url });
  return sessions.holdfast.create({});
}
