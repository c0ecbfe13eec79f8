// Prints what the JavaScript packages offer to a server, for ../entries_test.go.
import { createHoldfast as forNext } from "@holdfast/next";
import { createTokens } from "@holdfast/next/edge";
import { createLogin } from "@holdfast/next/oidc";
import { createHoldfast } from "@holdfast/node/routes";
import { readFileSync } from "node:fs";

const options = { addresses: ["http://unused.invalid"], key: "hfk_unused", browserWritable: [], audience: "shop" };
const print = (library, ...objects) => objects.flatMap(Object.keys).forEach((name) => console.log(library, name));
const modulesOf = (name) => JSON.parse(readFileSync(`../node_modules/@holdfast/${name}/package.json`)).exports;

const sessions = createHoldfast(options);
print("node", modulesOf("node"), await import("@holdfast/node/routes"), sessions);
print("visit", sessions.visit(new Request("https://shop.example")));
const modules = await Promise.all(["", "/edge", "/oidc"].map((path) => import(`@holdfast/next${path}`)));
print("next", modulesOf("next"), ...modules, forNext(options), createTokens(options), createLogin(forNext(options), {}));
