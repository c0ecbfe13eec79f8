// API routes of the Pages Router.
import { callAlone, guardsOf } from "../../../../alone.js";
import { afterGate } from "../../../after-gate.js";
import { sessions } from "../../../app/sessions.js";

const guards = guardsOf(sessions);
const guarded = async (request, response) => response.json(await afterGate(request.headers["x-gate"]));

export default function route(request, response) {
  const { name } = request.query;
  if (name in guards) return guards[name](guarded)(request, response);
  return sessions.withRequest(request, response, async () => response.json(await callAlone(sessions, "auth")));
}
