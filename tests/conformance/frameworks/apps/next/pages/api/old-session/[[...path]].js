import { sessions } from "../../../app/sessions.js";

export default sessions.apiHandler;
