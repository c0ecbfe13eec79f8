import { Rendered } from "../../parts";
import { describe, isClosed } from "../../rules";
import { sessions } from "../../session";

export const getServerSideProps = ({ req, res, params: { name } }) =>
  sessions.withRequest(req, res, async () => {
    const session = await sessions.auth();
    return isClosed(name, session) ? { redirect: { destination: "/pages/login", permanent: false } } : { props: { name, session } };
  });

export default function Page({ name, session }) {
  globalThis.cached ??= describe(session); // like a cache in a module, such as SWR's
  return <Rendered name={name} text={describe(session)} />;
}
