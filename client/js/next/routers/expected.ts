// Which cells may fail, and which CI runs.

interface Limit {
  cells: RegExp;
  faults: string[];
  reason: string;
}

/** Each of these is a limit in docs/trouble.md. */
export const limits: Limit[] = [
  {
    cells: / app: (login|update|webhook), (502|new build)$/,
    faults: ["typed text lost", "stale"],
    reason: "If a refresh fails or meets another build, Next.js loads the document, which may be the error page.",
  },
  {
    cells: /renders write\+visible tab$| 16-cache app: update, renders write\+hidden tab$/,
    faults: ["too many renders"],
    reason: "Each render changes the session, which causes the next render.",
  },
  {
    cells: /job, idles out$/,
    faults: ["never idles out"],
    reason: "A visible tab renders each change, and a render counts as activity.",
  },
  {
    cells: / pages: (login|update|webhook), (502|new build\+nothing typed)$/,
    faults: ["stale"],
    reason: "The Pages Router keeps the old props if it can't get new ones for the same URL.",
  },
  {
    cells: / pages: (login|update|webhook), fragment$/,
    faults: ["typed text lost"],
    reason: "With a fragment, the Pages Router only scrolls, so the provider reloads.",
  },
  {
    cells: / 15 app: (login|switch|update|webhook), push to prefetched$/,
    faults: ["wrong page"],
    reason: "Next.js 15 uses a prefetched redirect until the refresh has finished.",
  },
  {
    cells: /^(firefox .. pages: (logout|revocation)|chromium .. pages: revocation), redirect\+back$/,
    faults: ["former user's draft"],
    reason: "The browser itself fills in the form fields of a page in its history.",
  },
  {
    cells: /^(firefox|webkit) .. pages: guarded logout, late redirect$/,
    faults: ["wrong page"],
    reason: "The reload after `signOut` ends a handler that awaits anything else before it navigates.",
  },
  {
    cells: /^firefox .* fragment\+login elsewhere$/,
    faults: ["wrong page"],
    reason: "After a failed refresh, Next.js only scrolls to the fragment, and Firefox doesn't report that.",
  },
];

/** Add a cell only after it has passed with `--rounds=10` on a busy machine. */
export const inCI: RegExp[] = [
  / 1[56] app: update, redirect$/,
  / 16 app: guarded logout, redirect$/,
  /^webkit 16 app: revocation, download$/,
  /^chromium 15 app: logout, push\+refresh$/,
  /^chromium 1[56] app: expiry, action$/,
  /^chromium 15 pages: logout, push$/,
  /^chromium 16 pages: logout by form, redirect$/,
  /^chromium 16-cache app: logout, back$/,
];
