// Prerendered pages, which Next.js lets CDNs share. ../../../proxy.js puts a proxy before each.
export const generateStaticParams = () => ["proxy", "strictProxy", "userProxy", "emptyGuard"].map((name) => ({ name }));

export default function Members() {
  return <p>For members</p>;
}
