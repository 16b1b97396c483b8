/**
 * Writes `rules-e1a2723.json`: entries of 0.12 whose outcomes depend on its options, one for each outcome rule.
 *
 *     npx tsx test/compatibility/golden/generators/nodes/rules-e1a2723.ts FOLDER BUILT_CHECKOUT_OF_e1a2723
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { z } from 'zod';

import * as commands from '../../../../../src/entries/commands.js';
import type * as Fsm from '../../../../../src/entries/fsm.js';
import * as index from '../../../../../src/entries/index.js';
import type * as Testing from '../../../../../src/entries/testing.js';

const Job = z.object({ id: z.string(), note: z.string().optional(), tags: z.array(z.string()), runs: z.int() });
const Meeting = z.object({ id: z.string(), at: z.date(), moves: z.int() });
const List = z.object({ id: z.string(), items: z.array(z.object({ name: z.string() })) });
const Shout = z.object({ id: z.string(), text: z.string().overwrite((text) => `${text}!`) });
const Total = z.object({ id: z.string(), count: z.int() });

/** Each command but `fill` is named after the rule on which its outcome depends. */
export function program({ commandOn, projection, table } = { ...commands, ...index }) {
  const key = { primaryKey: 'id' } as const;
  const tables = {
    jobs: table(Job, key),
    meetings: table(Meeting, key),
    lists: table(List, key),
    shouts: table(Shout, key),
  };
  const events = { Counted: z.object({}) };
  const totals = projection({
    name: 'totals',
    version: 1,
    events,
    tables: { totals: table(Total, key) },
    on: { Counted: (tx) => void tx.totals.put({ id: 'all', count: (tx.totals.get('all')?.count ?? 0) + 1 }) },
  });
  const command = commandOn({ ...tables, ...totals.tables }, events);
  const all = {
    fill: command(z.null(), (tx) => {
      tx.jobs.put({ id: 'a', note: 'urgent', tags: ['web', 'backup'], runs: 0 });
      tx.meetings.put({ id: 'a', at: new Date(0), moves: 0 });
      tx.lists.put({ id: 'a', items: [{ name: 'milk' }, { name: 'tea' }] });
    }),
    undefinedInPatch: command(z.null(), (tx) => void tx.jobs.update('a', { note: undefined })),
    freezeRows: command(z.null(), (tx) => {
      const job = tx.jobs.getOrThrow('a');
      tx.jobs.put({ ...job, tags: job.tags.sort(), runs: job.runs + 1 });
    }),
    readOnlyDates: command(z.null(), (tx) => {
      const meeting = tx.meetings.getOrThrow('a');
      meeting.at.setUTCDate(2);
      tx.meetings.put({ ...meeting, moves: meeting.moves + 1 });
    }),
    updateCopy: command(z.null(), (tx) => {
      const [first] = tx.lists.getOrThrow('a').items;
      tx.lists.update('a', (list) => ({ ...list, items: list.items.filter((item) => item !== first) }));
    }),
    requireStableRows: command(z.null(), (tx) => void tx.shouts.put({ id: 'a', text: 'hey' })),
    requireFreshProjections: command(z.null(), (tx) => {
      tx.emit('Counted', {});
      return tx.totals.size;
    }),
  };
  return { tables, events, commands: all, projections: [totals], mode: 'production' } as const;
}

const OF_MACHINES = [{}, { updateCopy: 'shallow' }, { freezeRows: true }];
const OF_NODES = [
  ...OF_MACHINES,
  { undefinedInPatch: 'refuse' },
  { readOnlyDates: true },
  { requireStableRows: true },
  { requireFreshProjections: true },
  { projectionPast: 'recomputed' },
  { edition: 2027 },
  { edition: 2027.1 },
  { edition: 2027.1, freezeRows: false },
];

type Old = typeof index & typeof commands & typeof Fsm & typeof Testing;
type Name = keyof ReturnType<typeof program>['commands'];

const toText = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

/** What a test compares: the outcome and the sequences of each batch, and the state. */
export async function summaryOf({ store, stateHash }: { store: index.ReadableStore<never>; stateHash: string }) {
  const batches = await Array.fromAsync({ length: store.head }, (_, i) => store.batch(i + 1));
  return {
    rejected: batches.filter(({ meta }) => meta['outcome'] === 'rejected').map(({ meta }) => meta['command']),
    sequences: batches.flatMap(({ sequences = {} }) =>
      Object.keys(sequences).filter((name) => name.includes('totals')),
    ),
    stateHash,
  };
}

async function ofMachine(old: Old, options: object) {
  const definitions = program(old);
  using fsm = old.createFsm({ ...definitions, ...options, lineage: 'golden' });
  const entries = [];
  const filled: Uint8Array[] = [];
  for (const [i, name] of Object.keys(definitions.commands).entries()) {
    const entry = { index: i + 1, term: 1, data: fsm.encode(name as Name, null) };
    fsm.apply(entry);
    entries.push({ ...entry, data: toText(entry.data) });
    if (i === 0) for await (const chunk of fsm.snapshot().persist()) filled.push(chunk);
  }
  const { rejected, stateHash } = await summaryOf({ store: fsm.store as never, stateHash: fsm.stateHash() });
  return { options, rejected, stateHash, entries, firstSnapshot: toText(Buffer.concat(filled)) };
}

async function ofNode(old: Old, options: object) {
  const definitions = program(old);
  const cluster = old.localCluster();
  const entries: object[] = [];
  const start: Fsm.ConsensusPlan['start'] = (listener) =>
    cluster.member('a').start({
      ...listener,
      apply(given) {
        entries.push(...given.map((entry) => ({ ...entry, data: toText(entry.data) })));
        return listener.apply(given);
      },
    });
  await using node = await old.openNode({ ...definitions, ...options, consensus: { start } });
  for (const name of Object.keys(definitions.commands)) await node.run(name as Name, null).catch(() => undefined);
  return { options, ...(await summaryOf({ store: node.store as never, stateHash: node.stateHash() })), entries };
}

async function write(dir: string, checkout: string): Promise<void> {
  const load = (name: string): Promise<unknown> => import(join(checkout, 'dist', `${name}.js`));
  const old = Object.assign({}, ...(await Promise.all(['index', 'commands', 'fsm', 'testing'].map(load)))) as Old;
  const machines = await Promise.all(OF_MACHINES.map((options) => ofMachine(old, options)));
  const nodes = await Promise.all(OF_NODES.map((options) => ofNode(old, options)));
  writeFileSync(join(dir, 'rules-e1a2723.json'), `${JSON.stringify({ machines, nodes }, undefined, 2)}\n`);
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!, process.argv[3]!);
