// Whatever else an ordinary batch holds, a reader of its events must not pay for its rows.
import { expect, it, vi } from 'vitest';
import * as z from 'zod';

import { commandOn, sessionTables } from '../../../../src/entries/commands.js';
import { effects, event, forgetStream, schedule } from '../../../../src/entries/index.js';
import type { AnyBatch } from '../../../../src/log/batch.js';
import { RunCursor } from '../../../../src/store/archive/run-cursor.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';
import { openRelease, releaseFolder, rowsWith, text, type Release } from '../../../support/stores/releases.js';
import { readStream } from '../../../support/stores/selective-reads.js';

openAsRollbacks();

type Tx = Parameters<Parameters<Store['transact']>[0]>[0];

const ROUNDS = 6;
const LONG = 'long '.repeat(100);
const Numbered = z.object({ n: z.number() });
const events = { Paid: event(Numbered, { personal: [] }), Other: event(Numbered, { personal: [] }) };
const tables = { a: rowsWith({ text }), leases: rowsWith({ until: z.number() }, { expires: 'until' }) };
const base = { tables, events, environment: 'test', keep: { batches: 1 } };
const emails = effects({ name: 'emails', events, on: { Paid: () => {} } });

/** A small change of a long row, which a folder stores as a packed update. */
function pay(tx: Tx, n: number): void {
  tx['a']!.put({ id: 'row', text: `${LONG}${n}` });
  tx.emit('Paid', { n }, {});
}

const paying =
  (more?: (tx: Tx, n: number) => unknown, optionsOf?: (n: number) => object) => (store: Store, n: number) =>
    store.transact((tx) => {
      pay(tx, n);
      more?.(tx, n);
    }, optionsOf?.(n));

interface Case {
  readonly write: (store: Store, n: number) => unknown;
  /** Text that the stored batches have only if the case has worked. */
  readonly stored: string;
  readonly writer?: Release;
  /** Default: the options of the writer. */
  readonly reader?: Release;
  /** The releases that write to the folder before the writer. */
  readonly earlier?: readonly Release[];
}

let now = 0;

const CASES: Readonly<Record<string, Case>> = {
  'an id': { write: paying(undefined, (n) => ({ id: `payment ${n}` })), stored: 'payment 1' },
  metadata: { write: paying(undefined, (n) => ({ meta: { actor: 'ann', on: [new Date(n)] } })), stored: '"ann"' },
  'a sequence': { write: paying((tx) => tx.nextId('invoices')), stored: 'invoices' },
  'a timer': {
    writer: { timers: 'manual' },
    write: paying((tx, n) => schedule(tx as never, 'Other' as never, { n } as never, { at: tx.at + n, key: 'due' })),
    stored: 'memoir.timers',
  },
  'a delivery': {
    writer: { effects: [emails] },
    async write(store, n) {
      await paying()(store, n);
      await store.effects.idle();
    },
    stored: 'memoir.deliveries',
  },
  'an event that an effect has missed': {
    earlier: [{}, { effects: [emails] }],
    write: paying(),
    stored: 'memoir.missed.',
  },
  'an expired row': {
    writer: { clock: () => (now += 1000) },
    write: paying((tx) => tx['leases']!.insert({ id: 'lease 1', until: tx.at + 1 })),
    stored: 'lease 1',
  },
  'a recorded command': {
    writer: {
      tables: { ...tables, ...sessionTables() },
      record: true,
      commands: { pay: commandOn(tables, events)(Numbered, (tx, { n }) => pay(tx as never, n)) },
    },
    write: (store, n) => (store as unknown as { run(name: string, input: object): unknown }).run('pay', { n }),
    stored: '"input"',
  },
  'a forgotten stream': {
    writer: { streamsAsState: ['job-'] },
    write: paying((tx, n) => {
      tx.emit('Other', { n }, { stream: `job-${n}` });
      forgetStream(tx as never, `job-${n}`);
    }),
    stored: 'memoir.forgotten-streams',
  },
  'an event of a dropped type': {
    write: paying((tx, n) => tx.emit('Other', { n }, { stream: 'old stream' })),
    reader: { events: { Paid: events.Paid }, drop: ['Other'] },
    stored: 'old stream',
  },
};

it.each(Object.entries(CASES))('a packed batch with %s is decoded selectively', async (_, one) => {
  const { write, stored, writer, reader = writer, earlier = [] } = one;
  const folder = releaseFolder(true);
  for (const release of earlier) await folder.run({ ...base, ...release }, (store) => paying()(store, 0));
  const from = await folder.run<number>({ ...base, ...writer }, async (store) => {
    // The first batch of a release can record its settings, and so be decoded whole.
    await write(store, 0);
    const next = store.head + 1;
    for (let n = 1; n <= ROUNDS; n++) await write(store, n);
    return next;
  });
  expect(folder.bytes().includes(stored), stored).toBe(true);
  expect(folder.bytes().includes(`${LONG}${ROUNDS / 2}`), 'an update is stored whole').toBe(false);

  await using store = await openRelease({ ...base, ...reader }, folder.log);
  const filter = { from, events: ['Paid'] };
  // A stream for a replica decodes whole batches, and then applies the same filter.
  const whole = await readStream(store, { ...filter, erasures: 'replicate' });
  expect(whole.batches).toHaveLength(ROUNDS);
  using find = vi.spyOn(RunCursor.prototype, 'find');
  expect(await readStream(store, filter)).toStrictEqual(whole);
  const decoded = find.mock.results.flatMap(({ value }) => (value as AnyBatch | undefined) ?? []);
  // The newest batch may come from memory.
  expect(decoded.flatMap((batch) => batch.events).length).toBeGreaterThanOrEqual(ROUNDS - 1);
  expect(decoded.flatMap((batch) => batch.changes)).toEqual([]);
});
