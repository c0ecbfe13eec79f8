"use client";

import { SignedIn, SignedOut, useAuth, useSession, useSubscription } from "@holdfast/react";
import Link from "next/link";
import { plans, type Plan } from "@/lib/plans";
import { LogOut } from "./log-out";

export function Header() {
  const { user } = useAuth();
  const { plan } = useSubscription<Plan>();
  const { isStale } = useSession();
  return (
    <header>
      <Link className="brand" href="/">
        Harbour Coffee
      </Link>
      <SignedIn>
        <nav>
          <Link href="/account">Account</Link>
          <Link href="/devices">Devices</Link>
          <Link href="/dockside">Dockside</Link>
        </nav>
        <span className="who" title={isStale ? "This could not be confirmed just now" : undefined}>
          {user?.name ?? user?.email} <b data-plan={plan}>{plan && plans[plan].name}</b>
        </span>
        <LogOut />
      </SignedIn>
      <SignedOut>
        <a className="button" href="/login?return_to=/account">
          Log in
        </a>
      </SignedOut>
    </header>
  );
}
