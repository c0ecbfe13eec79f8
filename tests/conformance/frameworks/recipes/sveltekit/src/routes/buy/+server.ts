export const POST = ({ fetch }) => fetch("/cart", { method: "POST", headers: { "Content-Type": "application/json" }, body: "{}" });
