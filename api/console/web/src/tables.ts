// Tables as files: a workbook for people, and CSV for programs.
import writeWorkbook from 'write-excel-file/universal'

type Cell = string | number | null | undefined

/** Escapes the underscore of a text such as `_x0061_`, which a spreadsheet would read as the character with this code. */
const literal = (text: string) => text.replace(/_(?=x[0-9a-f]{4}_)/gi, '_x005F_')

/** Writes rows as an .xlsx file. Texts stay texts there, so an id of many digits keeps them all. */
export const toWorkbook = (rows: Cell[][]): Promise<Blob> =>
  writeWorkbook(rows.map((row) => row.map((cell) => (typeof cell === 'number' ? { type: Number, value: cell } : cell ? { type: String, value: literal(cell), format: '@' } : null)))).toBlob()

/**
 * Puts an apostrophe wherever a spreadsheet could see the start of a formula. In much of Europe, Excel splits at semicolons.
 * It then doesn't recognize the quotes around a cell, so a line break in a text starts a new cell, too.
 */
const withoutFormulas = (text: string) => text.replace(/^[=+\-@\t\r\n]/, "'$&").replace(/[;\t\r\n](?=[ "]*[=+\-@])/g, "$&'")

/** Writes rows as CSV (RFC 4180), with a byte order mark, which tells Excel that the file is UTF-8. */
export function toCSV(rows: Cell[][]): string {
  const write = (cell: Cell) => {
    const text = typeof cell === 'string' ? withoutFormulas(cell) : String(cell ?? '')
    return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
  }
  return `\ufeff${rows.map((row) => `${row.map(write).join(',')}\r\n`).join('')}`
}

export type Format = 'xlsx' | 'csv'

/** Returns the name of a file, with the date in the reader's time zone. */
export function fileName(name: string, format: Format, at: Date): string {
  const date = [at.getFullYear(), at.getMonth() + 1, at.getDate()].map((part) => String(part).padStart(2, '0')).join('-')
  return `${name.replace(/[^\p{L}\p{N}.@_-]+/gu, '-')}-${date}.${format}`
}

/** Saves rows as a file of the reader. */
export async function saveTable(format: Format, name: string, rows: Cell[][]): Promise<void> {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(format === 'csv' ? new Blob([toCSV(rows)], { type: 'text/csv' }) : await toWorkbook(rows))
  link.download = fileName(name, format, new Date())
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000)
}
