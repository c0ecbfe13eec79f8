import { sessions } from "../../session";

export async function POST() {
  await sessions.signOut();
  return new Response(null, { status: 303, headers: { location: "/elsewhere" } });
}
