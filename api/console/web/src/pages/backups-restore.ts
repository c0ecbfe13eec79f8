// The commands that restore an archive.

/** Quotes a text for a shell, if it needs quotes. */
export const quote = (text: string): string => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`)

/** The path of an archive in the directory of its node. */
export const archivePath = (dir: string, name: string): string => (dir ? `${dir.replace(/\/$/, '')}/${name}` : name)

/** `addr` is the address of the node's HTTP interface, if it is known. */
export function restoreCommands(path: string, addr?: string): string {
  return `export ${addr ? `HOLDFAST_ADDR=${quote(addr)} ` : ''}HOLDFAST_KEY=hfo_…\nholdfast snapshot restore ${path.endsWith('.age') ? '--identity KEY_FILE ' : ''}${quote(path)}`
}
