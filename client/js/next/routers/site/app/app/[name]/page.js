import { redirect } from "next/navigation";
import { Rendered } from "../../../parts";
import { describe, isClosed } from "../../../rules";
import { sessions } from "../../../session";

export default async function Page({ params }) {
  const [{ name }, session] = [await params, await sessions.auth()];
  if (isClosed(name, session)) redirect("/app/login");
  return <Rendered name={name} text={describe(session)} />;
}
