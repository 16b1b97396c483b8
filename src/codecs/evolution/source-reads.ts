// Which fields a step or an upgrade may read, as far as its source text tells. Only the forms that are listed here rule
// out a read. Code that does anything else with a row, such as passing it to a function, may read all of it.

const NAME = String.raw`[\w$]+`;
/** Matches a variable name, or a destructuring pattern without nesting. */
const BINDING = String.raw`${NAME}|\{[^{}()[\]]*\}`;
const START = String.raw`^(?:function\s*)?[\w$]*\s*`;
const PARAMETERS = new RegExp(String.raw`${START}\(\s*(${BINDING})((?:\s*,\s*${NAME})*)[\s,]*\)|^(${NAME})\s*=>`);
const LOOP = new RegExp(
  String.raw`for\s*\(\s*(?:const|let|var)\s*(${BINDING})\s*of\s+(${NAME})(?:\.(${NAME})\.scan\(\))?\s*\)`,
  'g',
);
/** Matches a returned spread, as in `(row) => ({ ...row })`, which passes fields on without reading them. */
const RETURNED_SPREAD = new RegExp(String.raw`((?:=>\s*\(|return\s*\(?)\s*\{[^{}()]*?)\.\.\.${NAME}(?=\s*[,}])`, 'g');

type Code = (...args: never[]) => unknown;

/** True if source text has this name as a word. */
export function mentions(text: string, name: string): boolean {
  return wordOf(name).test(text);
}

/** @param names all names that the field and its enclosing fields have had */
export function stepMayRead(step: Code, names: readonly string[]): boolean {
  const { parameters, body } = partsOf(step);
  const [row] = parameters;
  if (row === undefined || names.some((name) => mentions(String(step), name))) return true;
  return !isOnlyPicked(row, body.replaceAll(RETURNED_SPREAD, '$1'));
}

/**
 * @param names the names of the field and its enclosing fields; none for the table itself
 * @param portioned the table whose rows are the third argument
 */
export function upgradeMayRead(run: Code, table: string, names: readonly string[], portioned?: string): boolean {
  const { parameters, body } = partsOf(run);
  const [old, , rows] = parameters;
  if (old === undefined || old.startsWith('{')) return true;
  const bindings: string[] = [];
  const rest = body.replaceAll(LOOP, (loop, binding: string, source: string, scanned: string | undefined) => {
    if (source !== (scanned === undefined ? rows : old)) return loop;
    if ((scanned ?? portioned) === table) bindings.push(binding);
    return '';
  });
  if (mentions(rest, old) || (rows !== undefined && mentions(rest, rows))) return true;
  if (bindings.length === 0) return false;
  if (names.length === 0 || names.some((name) => mentions(String(run), name))) return true;
  return !bindings.every((binding) => isOnlyPicked(binding, rest));
}

/** Splits a function's source. Returns no parameters if it cannot be analysed, as with `arguments` or escapes. */
function partsOf(code: Code): { readonly parameters: readonly string[]; readonly body: string } {
  const text = String(code);
  const match = PARAMETERS.exec(text);
  if (match === null || mentions(text, 'arguments') || text.includes('\\u')) return { parameters: [], body: text };
  const [head, first, others = '', only] = match;
  return {
    parameters: [first ?? only!, ...(others.match(/[\w$]+/g) ?? [])],
    body: text.slice(head.replace(/=>$/, '').length),
  };
}

/** True if code uses the row in a binding only by the names of its fields: `{ id }`, `row.id` or `row['id']`. */
function isOnlyPicked(binding: string, body: string): boolean {
  const variable = binding.startsWith('{') ? /\.\.\.\s*([^\s,}]+)/.exec(binding)?.[1] : binding;
  return variable === undefined || !wordOf(variable, String.raw`(?!\??\.[\w$]|\[["']\w+["']\])`).test(body);
}

function wordOf(name: string, then = ''): RegExp {
  return new RegExp(String.raw`(?<![\w$])${name.replaceAll(/\W/g, '\\$&')}(?![\w$])${then}`);
}
