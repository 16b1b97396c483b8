/**
 * Spreadsheets run text that begins with one of these as a formula, which can send data away or start programs. OWASP's
 * advice is a single quote before it (Application Security Verification Standard 5.0, requirement 1.2.10).
 */
const FORMULA = /^'*[=+\-@\t\r\n\0＝＋－＠]/;
const QUOTES = /^'+$/;

/** The text that stands for null where an empty cell may mean something else, as in PostgreSQL and MySQL. */
export const NULL = '\\N';
const NULLS = /^'*\\N$/;

/**
 * A spreadsheet that splits lines at `;` or at tabs begins a cell within a text, whatever quotes it has. The quote for
 * these places comes with a word joiner, which is invisible: in an export of memoir 0.12, a quote alone is data there.
 */
const INNER_MARK = "'\u2060";
const INNER_FORMULA = /(?<=[;\t\r\n])(?=(?:'\u2060)*["\0]*[=+\-@＝＋－＠])/g;
const MARKED_INNER_FORMULA = new RegExp(INNER_FORMULA.source + INNER_MARK, 'g');

/** Begins a line of an export that would be read as a header, or that begins with this mark itself. */
export const ROW_MARK = INNER_MARK;

/** Marks text that a spreadsheet would run, and text that would be read as something else. `unmark` undoes it. */
export function mark(given: string): string {
  const text = given.replace(INNER_FORMULA, INNER_MARK);
  return FORMULA.test(text) || QUOTES.test(text) || NULLS.test(text) ? `'${text}` : text;
}

export function unmark(marked: string): string {
  const text = marked.includes(INNER_MARK) ? marked.replace(MARKED_INNER_FORMULA, '') : marked;
  if (!text.startsWith("'")) return text;
  const rest = text.slice(1);
  return rest === '' || FORMULA.test(rest) || QUOTES.test(rest) || NULLS.test(rest) ? rest : text;
}
