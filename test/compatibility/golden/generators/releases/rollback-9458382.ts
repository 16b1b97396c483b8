/**
 * Writes the folder `rollback-9458382`: a recomputed past, a rollback to 0.9, and two rebuilds there.
 *
 *     npx tsx test/compatibility/golden/generators/releases/rollback-9458382.ts FOLDER BUILT_CHECKOUT_OF_9458382
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';

import { z } from 'zod';

import * as present from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';

const events = { Paid: z.object({ cents: z.int() }) };
const Total = z.object({ id: z.int(), cents: z.int() });

/** The projection `totals` multiplies each payment by its version. */
export function program(version: number, { projection, table } = present) {
  const totals = projection({
    name: 'totals',
    version,
    events,
    tables: { totals: table(Total, { primaryKey: 'id' }) },
    on: {
      Paid: (tx, { data }) =>
        void tx.totals.put({ id: 1, cents: (tx.totals.get(1)?.cents ?? 0) + version * data.cents }),
    },
  });
  return { events, projections: [totals], retain: 'all' } as const;
}

async function write(dir: string, checkout: string): Promise<void> {
  const released = (await import(join(checkout, 'dist/index.js'))) as typeof present;
  const logs = (await import(join(checkout, 'dist/log-file.js'))) as { fileLog: typeof fileLog };
  const openReleased = (version: number) =>
    released.openStore({ ...program(version, released), log: logs.fileLog({ dir }) });
  async function pay(opening: ReturnType<typeof openReleased>, cents: number): Promise<number> {
    await using store = await opening;
    const { offset } = await store.transact((tx) => tx.emit('Paid', { cents }));
    await store.saveSnapshot();
    return offset;
  }

  await pay(present.openStore({ ...program(1), projectionPast: 'recomputed', log: fileLog({ dir }) }), 1);
  assert.equal(await pay(openReleased(1), 10), 2, 'the rollback rebuilds nothing');
  await pay(present.openStore({ ...program(1), projectionPast: 'recomputed', log: fileLog({ dir }) }), 100);
  assert.equal(await pay(openReleased(2), 1000), 5, 'only the new version is rebuilt');
  // The definition is again the one that has stored the boundary, which is now too early.
  await (await openReleased(1)).close();
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!, process.argv[3]!);
