// What the shops in JavaScript share. ../doc.go describes their routes and settings.
const { cookie, timeout, browser_writable, trusted_origins, trusted_proxies } = JSON.parse(process.env.SHOP ?? "{}");

export const options = {
  timeout: timeout && timeout * 1000,
  rotate: true,
  browserWritable: browser_writable,
  trustedOrigins: trusted_origins,
  trustedProxies: trusted_proxies,
  cookie: cookie && { ...cookie, sameSite: cookie.samesite.toLowerCase(), maxAge: cookie.max_age, formerName: cookie.former_name },
};

export const loginOf = ({ user, ...more }) => ({ user_id: user, ...more });
export const pageOf = (session) => ({ user: session?.user_id, data: session?.data, filler: "x".repeat(2000) });
export const ownHeaders = (control = "max-age=0") => ({ Vary: "Accept-Language", "Cache-Control": control });
export const deviceOf = ({ id, is_current, device }) => ({ id, is_current, ...device });
export const gate = async ({ gate: url }) => url && (await fetch(url)).text();
