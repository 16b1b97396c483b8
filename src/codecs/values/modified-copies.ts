import type { Warn } from '../../platform/warnings.js';
import { equalPlain } from './equality.js';

/** The callback that warns of a modified copy, and the table or projection to name in the warning. */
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
        `the bytes in ${path} of ${whole} were modified in place, which in production changes the stored value ` +
        'without a transaction: modify a copy, such as `value.slice()`',
    );
  }
}
