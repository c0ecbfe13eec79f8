import { createHoldfast } from "@holdfast/next";

export const sessions = createHoldfast({
  browserWritable: ["plan"],
  insecureCookies: true,
  signInPath: "/app/login",
  maxStreams: process.env.ONE_STREAM ? 1 : undefined,
});
