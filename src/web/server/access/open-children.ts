import type { AnyServeOptions } from '../options.js';
import type { ReadParts } from '../reads/read-parts.js';

/** Warns about each table with `read: true` that refers to a table with a restrictive access rule. */
export function warnOfOpenChildren({ definitions, warn }: ReadParts, { access = {} }: AnyServeOptions): void {
  const isGuarded = (table: string | undefined): boolean => table !== undefined && !isOpen(access[table]!.read);
  for (const { name: table, references } of definitions.values()) {
    const parent = access[table]!.read === true ? references.find(({ target }) => isGuarded(target)) : undefined;
    if (parent === undefined) continue;
    warn(
      'ChildTableOpen',
      { table, path: `access.${table}` },
      () =>
        `every user can read all rows of ${table}, also those of hidden rows of ${parent.target}: repeat the ` +
        `condition of ${parent.target} under \`$has: { ${parent.name}: … }\`, ` +
        'or write `read: () => true` if that is meant',
    );
  }
}

/** True for the rules `true` and `() => true`. The latter silences the warning, and is not restrictive either. */
function isOpen(read: unknown): boolean {
  try {
    return (typeof read === 'function' && read.length === 0 ? (read as () => unknown)() : read) === true;
  } catch {
    // The rule needs a request, such as one in an `AsyncLocalStorage`.
    return false;
  }
}
