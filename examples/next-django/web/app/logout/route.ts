export { logoutHandler as GET, logoutHandler as POST } from "@/lib/login";
