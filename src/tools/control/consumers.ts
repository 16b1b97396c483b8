import { MemoirError } from '../../core/facade.js';
import {
  CONSUMER_ADMIN,
  internalsOf,
  type ConsumerChange,
  type ConsumerChangeReport,
  type ConsumerStats,
  type NamedConsumerMethods,
} from '../../store/facade.js';

/**
 * Lists the named consumers. Unlike `store.stats()`, it waits for the newest positions and batches of a shared log.
 *
 * The lag counts all batches after the acknowledged offset, even those that a filter leaves out, but not the rows of a
 * load. The age of a released consumer counts only the batches that remain.
 *
 * @param store a store from `openStore` that can write
 * @returns the position, lag and age of each
 * @throws (rejects) `OptionInvalid`, `StoreClosed`
 *
 * @example
 * ```ts
 * import { mkdtempSync } from 'node:fs';
 * import { tmpdir } from 'node:os';
 * import { join } from 'node:path';
 * import * as t from 'io-ts';
 * import { openStore, table } from 'memoir';
 * import { listConsumers } from 'memoir/control';
 * import { fileLog } from 'memoir/log/file';
 *
 * const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const log = fileLog({ dir: mkdtempSync(join(tmpdir(), 'notes-')) });
 * await using store = await openStore({ tables, log, environment: 'production' });
 * store.changes({ name: 'search', from: 1 }).subscribe().unsubscribe();
 * await store.transact((tx) => tx.notes.insert({ id: 'n1' }));
 * for (const { name, lag } of await listConsumers(store)) console.log(name, lag); // search 1
 * ```
 */
export async function listConsumers(store: NamedConsumerMethods): Promise<readonly ConsumerStats[]> {
  return adminOf(store).list();
}

/**
 * Moves, reloads or removes a named consumer, also while it has a subscriber in any process.
 *
 * A subscriber whose messages wait for their `ack` fails with `LeaseLost`, so that its operators drop them.
 * An idle one continues at the new position, or fails with `OptionInvalid` if its name is removed. Removing a name that
 * another process owns takes its `takeoverMs`.
 *
 * A running subscriber continues at the new position through `retry`, which also recreates a removed name. A seek
 * reloads a subscription with `initial`, so if its target refuses a row, correct the row. A subscriber with `after`
 * cannot be moved.
 *
 * @param store a store from `openStore` that can write
 * @param change what to do; with `dryRun`, nothing is changed
 * @returns what the consumer skips, repeats and reloads, once the change is stored
 * @throws (rejects) `OptionInvalid`, `OffsetCompacted`, `OffsetInFuture`, `StoreClosed`, `LogRefused`
 *
 * @example
 * ```ts
 * import { mkdtempSync } from 'node:fs';
 * import { tmpdir } from 'node:os';
 * import { join } from 'node:path';
 * import * as t from 'io-ts';
 * import { openStore, table } from 'memoir';
 * import { changeConsumer } from 'memoir/control';
 * import { fileLog } from 'memoir/log/file';
 *
 * const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const log = fileLog({ dir: mkdtempSync(join(tmpdir(), 'notes-')) });
 * await using store = await openStore({ tables, log, environment: 'production' });
 * store.changes({ name: 'search', from: 1 }).subscribe().unsubscribe();
 * await store.transact((tx) => tx.notes.insert({ id: 'n1' }));
 * const { skipped } = await changeConsumer(store, { name: 'search', action: 'seek', after: 1 });
 * console.log(skipped); // { from: 1, to: 1 }
 * ```
 */
export async function changeConsumer(
  store: NamedConsumerMethods,
  change: ConsumerChange,
): Promise<ConsumerChangeReport> {
  return adminOf(store).change(change);
}

export function adminOf(store: unknown) {
  const admin = internalsOf(store)[CONSUMER_ADMIN]?.();
  if (admin !== undefined) return admin;
  throw new MemoirError('OptionInvalid', 'managing consumers needs a store that can be written, from openStore');
}
