import { sessions } from "../../../session";

export const { GET, PATCH, DELETE } = sessions.handlers;
