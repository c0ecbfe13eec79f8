import { sessions } from "../../../sessions.js";

export const { POST } = sessions.refreshHandlers;
