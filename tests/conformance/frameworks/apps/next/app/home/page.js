// A page of the App Router, which can't set cookies.
import { sessions } from "../sessions.js";

export default async function Home() {
  return <p>Hello, {(await sessions.auth())?.user_id}</p>;
}
