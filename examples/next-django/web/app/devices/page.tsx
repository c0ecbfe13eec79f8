import { revalidatePath } from "next/cache";
import { redirect } from "next/navigation";
import type { ReactNode } from "react";
import { devices, protect, signOut, signOutDevice } from "@/lib/session";
import { SingleClickForm } from "./form";

async function logOutDevice(form: FormData): Promise<void> {
  "use server";
  await protect({ returnTo: "/devices" });
  await signOutDevice(String(form.get("device"))); // in Next.js 15.3, a button named "id" loses its value
  revalidatePath("/devices");
}

async function logOutEverywhere(): Promise<never> {
  "use server";
  await protect({ returnTo: "/devices" });
  await signOut({ everywhere: true });
  redirect("/");
}

export default async function Devices(): Promise<ReactNode> {
  await protect({ returnTo: "/devices" });
  return (
    <SingleClickForm className="card" action={logOutDevice}>
      <h1>Your devices</h1>
      <ul>
        {(await devices()).map(({ id, device, is_current }) => (
          <li key={id}>
            <b>{device.name ?? "Unknown device"}</b> {device.ip}
            <button className="quiet" name="device" value={id} disabled={is_current}>
              {is_current ? "This device" : "Remove"}
            </button>
          </li>
        ))}
      </ul>
      <button formAction={logOutEverywhere}>Log out everywhere</button>
    </SingleClickForm>
  );
}
