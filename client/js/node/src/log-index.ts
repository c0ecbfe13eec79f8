const form = /^([0-9a-f]{16})\.([0-9]{1,20})$/;

/**
 * Returns the later of two positions in the log. A position consists of the cluster's id and an index, for example
 * "0123456789abcdef.42". If the positions are from different clusters, they cannot be compared, and the result is `b`.
 * Malformed positions are ignored, because they may come from a cookie.
 */
export function later(a: string | undefined, b: string | undefined): string | undefined {
  const [first, second] = [form.exec(a ?? ""), form.exec(b ?? "")];
  if (!first || !second) {
    return second?.[0] ?? first?.[0];
  }
  return first[1] === second[1] && first[2]!.padStart(20, "0") > second[2]!.padStart(20, "0") ? first[0] : second[0];
}
