import { SessionProvider } from "@holdfast/next/client";
import { Suspense } from "react";
import { logIn, logOut, pay } from "../actions";
import { Controls, Rendered } from "../parts";
import { describe } from "../rules";
import { sessions } from "../session";

const Header = async () => <Rendered name="layout" text={describe(await sessions.auth())} />;

export default async function Layout({ children }) {
  const isStatic = process.env.CACHE_COMPONENTS;
  const content = <><Header />{children}</>;
  return (
    <html>
      <body>
        <SessionProvider session={isStatic ? sessions.auth() : await sessions.auth()}>
          <Controls actions={{ logIn, logOut, pay }} />
          {isStatic ? <Suspense>{content}</Suspense> : content}
        </SessionProvider>
      </body>
    </html>
  );
}
