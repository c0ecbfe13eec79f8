"use server";

import { redirect } from "next/navigation";
import { setTimeout as callProvider } from "node:timers/promises";
import { sessions } from "./session";

export async function logIn(user_id) {
  await sessions.signIn({ user_id, data: { plan: "pro" } });
}

export async function logOut(url) {
  await sessions.signOut();
  await callProvider(300);
  redirect(url);
}

export async function pay(url) {
  await sessions.updateSession({ plan: "pro" });
  await callProvider(300);
  redirect(url);
}
