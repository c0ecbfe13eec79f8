
// The test puts the recipe before this line.
app.get("/relay", async (c) => {
  await c.var.visit.signIn({ user_id: "ada" });
  return fetch(c.req.query("from")!);
});
