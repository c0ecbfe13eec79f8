import { sessions } from "../../../session";

export const POST = async (request) => Response.json(await sessions.signIn(await request.json()));
