import { createHoldfast } from "@holdfast/next";
import { createTokens } from "@holdfast/next/edge";
import { options } from "../../settings.js";

export const sessions = createHoldfast(options);
export const tokens = createTokens({ ...options, audience: "api" });
