import { UnavailableError } from "@holdfast/next";
import { headers } from "next/headers";
import { notFound, unstable_rethrow } from "next/navigation";
import { markOutage } from "./outage";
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
  const response = await fetchDjango(path, { method, headers: await sessionHeaders() }).catch((cause) => {
    unstable_rethrow(cause);
    return markOutage(new UnavailableError({ code: "unavailable", detail: "Django didn't respond", cause }));
  });
  if ([502, 503, 504].includes(response.status)) {
    markOutage(new UnavailableError({ code: "unavailable", detail: `Django responded with ${response.status}` }));
  }
  if (response.status === 404) notFound();
  if (!response.ok) throw new Error(`Django responded to ${method} ${path} with ${response.status}`);
  return response.json();
}
