export const describe = (session) => (session ? `${session.user_id}:${session.data.plan}` : "guest");
/** The page "account" needs a user, and "paid" also needs a plan. */
export const isClosed = (name, session) => (name === "account" && !session) || (name === "paid" && session?.data.plan !== "pro");
