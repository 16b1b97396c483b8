import { freezePlain } from './plain-data.js';
import { lockDates } from './read-only-dates.js';

/** The settings that keep a program from modifying stored rows. */
export interface RowGuards {
  /** The version of the outcome rules. In version 0, programs get the stored bytes themselves. */
  readonly version: number;
  /** Set only for the entries of a machine before version 3. */
  readonly mode?: 'development' | 'production' | undefined;
  readonly freezeRows: boolean;
  readonly readOnlyDates: boolean;
}

/** Must be called on each row that enters a store, whether written, decoded or converted, before a program sees it. */
export function guardRow(row: unknown, { version, freezeRows, readOnlyDates }: RowGuards): void {
  if (freezeRows) freezePlain(row, readOnlyDates, version >= 1);
  else if (readOnlyDates) lockDates(row);
}
