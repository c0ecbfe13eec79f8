// Imports the modules of the packages that the other programs in this folder do not use. This also checks that the
// packages contain their types: in strict TypeScript, an import without types is an error.
import { createHoldfast as createNext, type SignedIn } from "@holdfast/next";
import { SessionProvider } from "@holdfast/next/client";
import { Application } from "@holdfast/node/internal";
import { HoldfastStore as Auth0Store } from "@holdfast/node/auth0";
import { holdfastStorage } from "@holdfast/node/better-auth";
import { HoldfastStore as ExpressStore } from "@holdfast/node/express-session";
import { httpTransport } from "@holdfast/node/http";
import { createHoldfast, toNodeHandler } from "@holdfast/node/routes";
import { createTwin } from "@holdfast/node/testing";
import { SessionProvider as ReactProvider } from "@holdfast/react";
import session from "express-session";

interface Shop {
  plan: string;
}

const client = createTwin();
const secret = "0123456789-abcdefghijklmnopqrstuvwxyz";
const next = createNext<Shop>({ client });
const plan = (signedIn: SignedIn<Shop>): string => signedIn.data.plan;
// @ts-expect-error: the packages have types, so this member is unknown
void next.unknown;

const made = [
  plan,
  httpTransport(),
  SessionProvider,
  ReactProvider,
  new Application({ client }),
  new Auth0Store({ holdfast: client, secret }),
  holdfastStorage({ holdfast: client, secret }),
  session({ store: new ExpressStore({ holdfast: client }), secret, resave: false, saveUninitialized: false }),
  toNodeHandler(createHoldfast({ client }).handler),
];
if (made.includes(undefined!)) throw new Error("an export is missing");
