export const POST = async ({ locals }) => Response.json((await locals.visit.updateSession({ cart: ["book"] })).data);
