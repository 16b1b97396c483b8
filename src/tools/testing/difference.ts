/** Returns the path of the first difference between two values of plain data; undefined if they are equal. */
export function findDifference(a: unknown, b: unknown, path = ''): string | undefined {
  if (Object.is(a, b)) return undefined;
  const at = path === '' ? 'the whole' : path;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return at;
  if (a instanceof Date || b instanceof Date) return Number(a) === Number(b) && a instanceof Date ? undefined : at;
  if (a instanceof Uint8Array && b instanceof Uint8Array)
    return a.length === b.length && a.every((byte, i) => byte === b[i]) ? undefined : at;
  if (Array.isArray(a) !== Array.isArray(b) || a instanceof Uint8Array !== b instanceof Uint8Array) return at;
  const one = fieldsOf(a);
  const other = fieldsOf(b);
  for (const name of new Set([...one.keys(), ...other.keys()])) {
    const inner = path === '' ? name : `${path}.${name}`;
    if (!one.has(name) || !other.has(name)) return inner;
    const found = findDifference(one.get(name), other.get(name), inner);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The fields of a value. As in a store, an undefined field counts as missing. */
function fieldsOf(value: object): ReadonlyMap<string, unknown> {
  return new Map(Object.entries(value).filter(([, item]) => Array.isArray(value) || item !== undefined));
}
