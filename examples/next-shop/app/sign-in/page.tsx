import { problems } from "@holdfast/next/oidc";
import Link from "next/link";
import { redirect } from "next/navigation";
import { auth } from "@/lib/session";

/** The page for signed-out visitors, to which proxy.ts and the protected pages redirect, and for logins that failed. */
export default async function SignIn({ searchParams }: PageProps<"/sign-in">) {
  const { return_to: returnTo, problem } = await searchParams;
  const text = problems.get(String(problem));
  if (!text && (await auth())) redirect("/account");
  return (
    <section className="narrow">
      <h1>{text ? "Please log in again" : "You are logged out"}</h1>
      <p>{text ?? "Log in to see your account."}</p>
      <form action="/login">
        <input type="hidden" name="return_to" value={returnTo ?? "/account"} />
        <button>Log in</button>
      </form>
      <p>
        <Link href="/">Back to the shop</Link>
      </p>
    </section>
  );
}
