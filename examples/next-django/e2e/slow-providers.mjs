// Preloaded into the stand-ins. For a browser with the cookie "slow", the first page of a payment or a logout takes five seconds.
import { Server } from "node:http";

const { emit } = Server.prototype;
/** @param {string} type @param {...any} args */
Server.prototype.emit = function (type, ...args) {
  const { method, url, headers } = type === "request" ? args[0] : {};
  const isSlow = method === "GET" && /^\/(pay\/|session\/end\?)/.test(url) && headers.cookie?.includes("slow=true");
  return isSlow ? Boolean(setTimeout(() => emit.call(this, type, ...args), 5000)) : emit.call(this, type, ...args);
};
