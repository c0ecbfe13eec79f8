import { headers } from "next/headers";
import { notFound } from "next/navigation";
import { sessionHeaders } from "./session";

/** Sends a request to Django. X-Forwarded-Proto keeps SECURE_SSL_REDIRECT from redirecting an internal http:// call. */
export async function fetchDjango(path: `/${string}`, init: RequestInit): Promise<Response> {
  const sent = new Headers(init.headers);
  sent.set("X-Forwarded-Proto", (await headers()).get("X-Forwarded-Proto") ?? "http");
  sent.set("X-Forwarded-Host", new URL(process.env.SHOP_URL!).host); // for Django's links
  const signal = init.signal ?? AbortSignal.timeout(30_000); // or a stuck Django would fill this process's memory
  return fetch(process.env.DJANGO_URL + path, { ...init, signal, headers: sent, cache: "no-store", redirect: "manual" });
}

/** Calls Django's API from the server, as the current user. */
export async function django<Result>(method: "GET" | "POST", path: `/${string}`): Promise<Result> {
  const response = await fetchDjango(path, { method, headers: await sessionHeaders() });
  if (response.status === 404) notFound();
  if (!response.ok) throw new Error(`Django responded to ${method} ${path} with ${response.status}`);
  return response.json();
}
