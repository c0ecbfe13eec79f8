import { createHoldfast } from "@holdfast/next";
import type { Plan } from "./plans";

/** The data that the shop stores in a session. The customer's browser can read all of it. */
export interface ShopData {
  email: string;
  needs_onboarding: boolean;
  name?: string;
  subscription_plan: Plan;
  grind?: string;
  newsletter?: boolean;
}

export const sessions = createHoldfast<ShopData>({
  signInPath: "/sign-in",
  stepUpPath: "/login", // the sign-in page sends signed-in customers to their account
  browserWritable: ["grind", "newsletter"],
  rotate: true,
});
export const { auth, protect, updateSession, updateUser, signIn, signOut, handlers, refreshHandlers, holdfast } = sessions;
export const { requireFresh, stepUp, impersonate, userProxy, withSession } = sessions;
