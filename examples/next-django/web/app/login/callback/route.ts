export { callbackHandler as GET } from "@/lib/login";
