export { loginHandler as GET } from "@/lib/login";
