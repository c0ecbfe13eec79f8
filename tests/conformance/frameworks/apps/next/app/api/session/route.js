import { sessions } from "../../sessions.js";

export const { GET, PATCH, DELETE } = sessions.handlers;
