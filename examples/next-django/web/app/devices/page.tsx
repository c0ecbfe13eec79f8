import { revalidatePath } from "next/cache";
import { redirect } from "next/navigation";
import type { ReactNode } from "react";
import { devices, protect, signOut, signOutDevice } from "@/lib/session";
import { ActionButton } from "../action-button";
import { DeviceList } from "./list";

async function logOutDevice(id: string): Promise<void> {
  "use server";
  await protect({ returnTo: "/devices" });
  await signOutDevice(id);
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
    <section className="card">
      <h1>Your devices</h1>
      <DeviceList devices={await devices()} remove={logOutDevice} />
      <ActionButton
        action={logOutEverywhere}
        pending="Logging out…"
        failure="The logout didn't finish, so your devices may still be logged in. Please try again."
      >
        Log out everywhere
      </ActionButton>
    </section>
  );
}
