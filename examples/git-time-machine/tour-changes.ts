import type { Batch } from 'memoir';
import { lastValueFrom, take, toArray } from 'rxjs';

import { showPath } from './quoted-path.ts';
import type { History, tables } from './tables.ts';
import { clipped, count } from './terminal.ts';

const TRANSACTIONS_MAX = 3;

/** Reads the newest transactions from a change stream. */
export async function showChanges(store: History): Promise<readonly string[]> {
  const shown = Math.min(TRANSACTIONS_MAX, store.head);
  const from = store.head - shown + 1;
  const batches = await lastValueFrom(store.changes({ from }).pipe(take(shown), toArray()));
  return [
    'A stream starts at any transaction, and continues with new ones (try --watch).',
    `> store.changes({ from: ${from} })`,
    ...batches.flatMap(describe),
  ];
}

function describe({ offset, changes }: Batch<typeof tables>): string[] {
  const commit = changes.find((change) => change.table === 'commits')?.after;
  const [first, ...others] = changes.filter((change) => change.table === 'files');
  const file = first === undefined ? 'no file changed' : `${first.kind} ${showPath(first.key, true)}`;
  const more = others.length === 0 ? '' : `, and ${count(others.length, 'more change')}`;
  const label = `  #${offset} `;
  return [label + clipped(commit?.subject ?? ''), `${' '.repeat(label.length)}  ${file}${more}`];
}
