import { freezePlain } from './plain-data.js';
import { lockDates } from './read-only-dates.js';

/** The settings that keep a program from modifying stored rows. */
export interface RowGuards {
  readonly freezeRows: boolean;
  readonly readOnlyDates: boolean;
}

/** Must be called on each row that enters a store, whether written, decoded or converted, before a program sees it. */
export function guardRow(row: unknown, { freezeRows, readOnlyDates }: RowGuards): void {
  if (freezeRows) freezePlain(row, readOnlyDates);
  else if (readOnlyDates) lockDates(row);
}
