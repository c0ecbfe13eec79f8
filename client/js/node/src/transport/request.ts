/** One request. It may be sent several times, to different nodes. */
export interface Request {
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  path: string;
  headers: Record<string, string>;
  body?: string | Uint8Array | undefined;
  signal?: AbortSignal | undefined;
  /** Marks a put that logs a user out, as Passport's does. It looks like any other save, but must not wait behind them. */
  isLogout?: boolean | undefined;
}
