// A route handler without a wrapper.
import { callAlone } from "../../../../alone.js";
import { sessions } from "../../sessions.js";

export async function GET(_, { params }) {
  try {
    return Response.json(await callAlone(sessions, (await params).name));
  } catch (error) {
    if (error.code !== "session_invalid") throw error;
    return Response.json({}, { status: 401 });
  }
}
export const POST = GET;
