import type { LogPlan } from 'memoir';
import { avro } from 'memoir/avro';
import { currentIn, readStatus, type ListedRelease, type StoreStatus } from 'memoir/internal';

import { failureOf } from '../error-report.js';
import type { SetReader } from './store-set.js';

/** A line of `memoir stores --json`. */
export type StoreSummary = { readonly name: string } & (
  | { readonly state: 'empty' }
  | { readonly state: 'unreadable'; readonly error: string }
  | ({ readonly state: 'current' | 'behind' | 'unlisted' } & StoreStatus)
);

export async function* summariesOf(reader: SetReader): AsyncGenerator<StoreSummary> {
  const listed = await reader.releases();
  for await (const { name, log } of reader.stores()) yield await summaryOf(name, log, listed);
}

export async function summaryOf(name: string, log: LogPlan, listed: readonly ListedRelease[]): Promise<StoreSummary> {
  try {
    // A store with the codec `avro` reads JSON, too.
    const status = await readStatus({ ...log, codec: avro }, listed);
    if (status === undefined) return { name, state: 'empty' };
    if (status.release === undefined) return { name, state: 'unlisted', ...status };
    return { name, state: status.release >= currentIn(listed)!.number ? 'current' : 'behind', ...status };
  } catch (error) {
    return { name, state: 'unreadable', error: failureOf(error).message };
  }
}
