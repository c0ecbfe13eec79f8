export { logoutHandler as POST } from "@/lib/login";
