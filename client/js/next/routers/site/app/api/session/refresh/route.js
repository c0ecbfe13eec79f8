import { sessions } from "../../../../session";

export const { POST } = sessions.refreshHandlers;
