import { SessionProvider } from "@holdfast/next/client";
import { Controls } from "../parts";

export default function App({ Component, pageProps }) {
  return (
    <SessionProvider session={pageProps.session}>
      <Controls />
      <Component {...pageProps} />
    </SessionProvider>
  );
}
