import type { Warn } from '../../platform/warnings.js';
import { equalPlain } from './equality.js';

/** Who is warned of a modified copy, and what that is a copy of: a row of a table, or an argument of a fold. */
export type Watcher = { readonly warn: Warn } & ({ readonly table: string } | { readonly projection: string });

/** Warns of each field in which a copy differs from the stored object. */
export function warnOfModified({ warn, ...subject }: Watcher, stored: object, copy: object): void {
  const whole = 'table' in subject ? `a row of ${subject.table}` : `an argument of a fold of ${subject.projection}`;
  for (const [path, value] of Object.entries(stored)) {
    if (equalPlain(value, Reflect.get(copy, path))) continue;
    warn(
      'StoredValueModified',
      { ...subject, path },
      () =>
        `a Date or bytes in ${path} of ${whole} were modified in place, which in production changes the stored value ` +
        'without a transaction: modify a copy, such as `new Date(value)` or `value.slice()`',
    );
  }
}
