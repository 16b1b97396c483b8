/**
 * Writes `followers-e1a2723`: a folder and a shared log with positions that the named `follow` of 0.12 has stored.
 *
 *     npx tsx test/compatibility/golden/generators/releases/make-followers.ts FOLDER BUILT_CHECKOUT_OF_e1a2723
 */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { z } from 'zod';

import type * as Index from '../../../../../src/entries/index.js';
import type * as File from '../../../../../src/entries/log-file.js';
import type * as Shared from '../../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';

export const definitions = ({ table }: Pick<typeof Index, 'table'>) => ({
  tables: { orders: table(z.object({ id: z.string() }), { primaryKey: 'id' }) },
  events: { Paid: z.object({ id: z.string() }) },
  keep: { batches: 1 },
  retain: { batches: 1 },
});

/** The contents of a `BlockMedium`, with the bytes in base64. */
export interface SavedMedium {
  readonly blocks: readonly (readonly [index: number, bytes: string])[];
  readonly values: readonly (readonly [name: string, bytes: string])[];
}

/** Writes five batches. `billing` finishes two of them, `search` three, and `idle` none. */
async function write(memoir: typeof Index, log: Index.LogPlan): Promise<void> {
  const store = await memoir.openStore({ ...definitions(memoir), log });
  const follow = (options: object) => store.follow({ ...options, hold: true });
  const billing = follow({ name: 'billing', events: ['Paid'] });
  const search = follow({ name: 'search', tables: ['orders'] });
  follow({ name: 'idle' });
  for (const id of 'abcde') {
    await store.transact((tx) => void [tx.orders.insert({ id }), tx.emit('Paid', { id })]);
    await store.saveSnapshot();
  }
  for await (const { offset } of billing) if (offset === 3) break;
  for await (const { offset } of search) if (offset === 4) break;
  await store.close();
}

const inBase64 = <K>(map: ReadonlyMap<K, Uint8Array>) =>
  Array.from(map, ([key, bytes]) => [key, Buffer.from(bytes).toString('base64')] as const);

export const savedMedium = ({ blocks, values }: BlockMedium): SavedMedium => ({
  blocks: inBase64(blocks),
  values: inBase64(values),
});

export function restoredMedium({ blocks, values }: SavedMedium): BlockMedium {
  const bytesOf = (text: string) => Uint8Array.from(Buffer.from(text, 'base64'));
  const medium = new BlockMedium();
  for (const [index, text] of blocks) medium.append(index, bytesOf(text));
  for (const [name, text] of values) medium.values.set(name, bytesOf(text));
  return medium;
}

if (process.argv[1] === import.meta.filename) {
  const [folder, checkout] = process.argv.slice(2) as [string, string];
  const memoir = (await import(join(checkout, 'dist/index.js'))) as typeof Index;
  const { fileLog } = (await import(join(checkout, 'dist/log-file.js'))) as typeof File;
  const { sharedLog } = (await import(join(checkout, 'dist/log-shared.js'))) as typeof Shared;
  await write(memoir, fileLog({ dir: join(folder, 'folder') }));
  // A lock names the machine and the process.
  rmSync(join(folder, 'folder/lock-1'));
  const medium = new BlockMedium();
  await write(
    memoir,
    sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', writers: 'many' }),
  );
  writeFileSync(join(folder, 'shared-log.json'), `${JSON.stringify(savedMedium(medium), undefined, 2)}\n`);
}
