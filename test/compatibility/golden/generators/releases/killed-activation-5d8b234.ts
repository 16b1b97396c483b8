/**
 * Writes the folder `killed-activation-5d8b234`: a member of 0.10 that has ended in an activation, after its old store
 * had saved a snapshot. `cluster.json` has the cluster's entries, and the state hash of the other member after them.
 *
 *     npx tsx test/compatibility/golden/generators/releases/killed-activation-5d8b234.ts FOLDER BUILT_5d8b234
 */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { z } from 'zod';

import * as commands from '../../../../../src/entries/commands.js';
import type * as Fsm from '../../../../../src/entries/fsm.js';
import * as index from '../../../../../src/entries/index.js';
import type * as File from '../../../../../src/entries/log-file.js';
import type * as Testing from '../../../../../src/entries/testing.js';
import { NODE } from '../../../../../src/fsm/node/node-internals.js';
import { nodeHost } from '../../../../../src/storage/file/host/node-host.js';

/** What a node of 0.10 had beyond today's. */
interface OldNode {
  activate(): Promise<void>;
  readonly [NODE]: { readonly machines: { readonly current: { readonly folder: { saveSnapshot(): Promise<void> } } } };
}

const Amount = z.object({ id: z.string(), cents: z.int() });
const events = { Paid: Amount };

/** Release 2 multiplies the stored payments by 100, and doubles the projection `totals`. */
export function program({ commandOn, projection, table } = { ...commands, ...index }) {
  const releaseOf = (release: number) => {
    const tables = { payments: table(Amount, { primaryKey: 'id' }) };
    const pay = commandOn(tables, events)(Amount, (tx, row) => void tx.emit('Paid', tx.payments.put(row)));
    const totals = projection({
      name: 'totals',
      version: release,
      events,
      tables: { totals: table(Amount, { primaryKey: 'id' }) },
      on: {
        Paid: (tx, { data }) =>
          void tx.totals.put({ id: 'all', cents: (tx.totals.get('all')?.cents ?? 0) + release * data.cents }),
      },
    });
    return { release, tables, events, commands: { pay }, projections: [totals], rebuild: 'online' } as const;
  };
  const migrate = { payments: { 2: (row: z.infer<typeof Amount>) => ({ ...row, cents: 100 * row.cents }) } };
  return { ...releaseOf(2), migrate, previous: releaseOf(1) };
}

async function write(target: string, checkout: string): Promise<void> {
  const load = (name: string): Promise<unknown> => import(join(checkout, 'dist', `${name}.js`));
  const modules = await Promise.all(['index', 'commands', 'fsm', 'log-file', 'testing'].map(load));
  const old = Object.assign({}, ...modules) as typeof index &
    typeof commands &
    typeof Fsm &
    typeof File &
    typeof Testing;
  const root = mkdtempSync(join(tmpdir(), 'memoir-golden-'));
  const cluster = old.localCluster();
  const entries = new Map<number, object>();
  const recording: Fsm.ConsensusPlan = {
    start: (listener) =>
      cluster.member('a').start({
        ...listener,
        apply(given) {
          for (const one of given) entries.set(one.index, { ...one, data: Buffer.from(one.data).toString('base64') });
          return listener.apply(given);
        },
      }),
  };
  // The converted snapshot replaces that of the old store. The copy is what a kill just before that leaves.
  const rename = async (from: string, to: string): Promise<void> => {
    if (to.includes('snapshot-') && existsSync(to))
      cpSync(join(root, 'b'), join(target, 'folder'), { recursive: true, filter: (path) => !/lock-|tmp$/.test(path) });
    await nodeHost().disk.rename(from, to);
  };
  const disk = Object.assign(Object.create(nodeHost().disk), { rename }) as File.Disk;
  const second = program(old);
  const open = (id: string, options: object, consensus: Fsm.ConsensusPlan, host = {}) => {
    const log = old.fileLog({ dir: join(root, id), snapshotEvery: { batches: 1 }, host });
    return old.openNode({ ...({ ...options, activation: 'manual' } as object as typeof second), consensus, log });
  };
  const first = [await open('a', second.previous, recording), await open('b', second.previous, cluster.member('b'))];
  await first[0]!.run('pay', { id: 'a', cents: 3 });
  for (const node of first) await node.read(() => undefined);
  for (const node of first) await node.close();
  const a = await open('a', second, recording);
  const b = await open('b', second, cluster.member('b'), { disk });
  // Closing the old store saves a snapshot only after 256 KiB. This call saves the same one in a small folder.
  const { folder } = (b as unknown as OldNode)[NODE].machines.current;
  b.store.changes().subscribe(({ meta }) => meta['command'] === 'memoir.activate' && void folder.saveSnapshot());
  await (a as unknown as OldNode).activate();
  while (a.status().rebuilds !== undefined) await new Promise((resolve) => setTimeout(resolve, 10));
  await a.run('pay', { id: 'b', cents: 4 });
  const hash = await b.read(() => b.stateHash());
  await Promise.all([b.close(), a.close()]);
  writeFileSync(join(target, 'cluster.json'), `${JSON.stringify({ hash, entries: [...entries.values()] })}\n`);
  cpSync(join(target, 'folder'), join(root, 'c'), { recursive: true });
  const log = old.fileLog({ dir: join(root, 'c'), isCopy: false });
  const opening = old.openNode({ ...second, log, consensus: old.localCluster().member('b') });
  await assert.rejects(opening, { code: 'ProjectionStale' });
  rmSync(root, { recursive: true });
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!, process.argv[3]!);
