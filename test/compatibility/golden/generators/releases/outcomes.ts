/**
 * The program of `outcomes-…`. Each command has an outcome that depends on a detail of how memoir reads, writes
 * or folds. Stored entries and batches must keep these outcomes when such a detail changes.
 */
import { inspect } from 'node:util';

import { either as E, option as O } from 'fp-ts';
import * as t from 'io-ts';
import { optionFromNullable } from 'io-ts-types';
import { openStore, projection, readStale, schedule, table, type ByteCodec } from 'memoir';
import { commandOn, sessionTables } from 'memoir/commands';
import { pipeline, put, scanBy } from 'memoir/folds';
import { eitherHandler } from 'memoir/fp';
import { createFsm } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { filter, map, merge } from 'rxjs';

const Shipment = t.strict({ carrier: t.string, note: t.union([t.string, t.undefined]) });
const Order = t.strict({ id: t.string, shipment: t.union([Shipment, t.null]), coupon: optionFromNullable(t.string) });
const Bin = t.intersection([t.strict({ id: t.string, min: t.number }), t.partial({ note: t.string })]);
const Move = t.strict({ sku: t.string, qty: t.number });
const events = { Moved: Move };
const tables = {
  ...sessionTables(),
  orders: table(Order, { primaryKey: 'id' }),
  bins: table(Bin, { primaryKey: 'id' }),
  documents: table(t.strict({ id: t.string, views: t.number, text: t.string }), { primaryKey: 'id' }),
};

const folded = projection({
  name: 'folded',
  events,
  tables: { folded: table(Move, { primaryKey: 'sku' }) },
  on: { Moved: (tx, { data }) => void tx.folded.put({ ...data, qty: (tx.folded.get(data.sku)?.qty ?? 0) + data.qty }) },
});

const piped = pipeline({
  name: 'piped',
  events,
  tables: { piped: table(Move, { primaryKey: 'sku' }) },
  pipe: ({ events: all, saved }) =>
    all.pipe(
      scanBy(
        saved.piped,
        ({ data }) => data.sku,
        (row, { data }) => ({ ...data, qty: (row?.qty ?? 0) + data.qty }),
      ),
    ),
});

const NO_MOVE = { sku: '', qty: 3 };
const larger = (best: typeof NO_MOVE, move: typeof NO_MOVE) => (move.qty > best.qty ? move : best);

/** The reducer can return its state unchanged, and the operators after it compare states by identity. */
const records = pipeline({
  name: 'records',
  events,
  tables: { records: table(t.strict({ no: t.number, by: t.string, sku: t.string }), { primaryKey: 'no' }) },
  durable: true,
  pipe({ events: all, saved, durable }) {
    const moves = all.pipe(map(({ data }) => data));
    const save = (by: string, sku: string) => put(saved.records, { no: saved.records.size, by, sku });
    return merge(
      moves.pipe(
        durable.scan('seeded', larger, NO_MOVE),
        filter((best) => best !== NO_MOVE),
        map(({ sku }) => save('seed', sku)),
      ),
      moves.pipe(
        durable.scan('paired', larger, NO_MOVE),
        durable.pairwise('pair'),
        filter(([last, next]) => last !== next),
        map(([, { sku }]) => save('pair', sku)),
      ),
    );
  },
});

class NotReserved extends Error {
  readonly _tag = 'NotReserved';
  readonly order = 'o1';
}

const command = commandOn({ ...tables, ...folded.tables, ...piped.tables }, events);
const expire = command(
  t.null,
  eitherHandler(() => E.left(new NotReserved('already picked'))),
);

const commands = {
  ship: command(t.string, (tx, id) => {
    tx.orders.insert({ id, shipment: { carrier: 'DHL', note: undefined }, coupon: O.none });
  }),
  /** Stores what a handler sees of a field whose value is undefined. */
  inspect: command(t.string, (tx, id) => {
    const { shipment } = tx.orders.get(id)!;
    return tx.bins.put({ id, min: Object.keys(shipment!).length, note: `is: ${Shipment.is(shipment)}` });
  }),
  patchAbsentField: command(t.string, (tx, id) => {
    tx.bins.insert({ id, min: 1 });
    return tx.bins.update(id, { min: 2, note: undefined });
  }),
  expire,
  expireLater: command(t.null, (tx) => void schedule(tx, expire, null, { at: tx.at, key: 'expire' })),
  move: command(Move, (tx, move) => void tx.emit('Moved', move)),
  moveAndRead: command(t.keyof({ folded: null, piped: null }), (tx, name) => {
    tx.emit('Moved', { sku: 'b', qty: -1 });
    return tx[name].get('b');
  }),
  moveAndReadStale: command(t.keyof({ folded: null, piped: null }), (tx, name) => {
    tx.emit('Moved', { sku: 'b', qty: -1 });
    return readStale(tx, () => tx[name].get('b'));
  }),
  /** Changes one number in a row with a long text. */
  view: command(t.string, (tx, id) => {
    const { views, text } = tx.documents.get(id) ?? { views: 0, text: 'A long text. '.repeat(100) };
    return tx.documents.put({ id, views: views + 1, text }).views;
  }),
};

const definitions = { tables, events, projections: [folded, piped, records], commands } as const;

type Call = readonly [name: keyof typeof commands, input: unknown, id?: string];

/** The calls before a snapshot, and those after it. */
export const CALLS: readonly (readonly Call[])[] = [1, 2].map((round) => [
  ['ship', `order ${round}`],
  ['inspect', 'order 1'],
  ['patchAbsentField', `bin ${round}`],
  ['patchAbsentField', 'bin with an id', 'patch'],
  ['expire', null],
  ['expire', null, 'expire'],
  ['expireLater', null],
  ['move', { sku: 'a', qty: 1 }],
  ['move', { sku: 'b', qty: 9 * round }],
  ['move', { sku: 'c', qty: 5 }, 'move'],
  ['moveAndRead', 'folded'],
  ['moveAndRead', 'piped', 'read'],
  ['moveAndReadStale', 'folded'],
  ['moveAndReadStale', 'piped'],
  ['view', 'manual'],
  ['view', 'manual'],
]);

export const NOW = 1_700_000_000_000;

const text = (value: unknown): string =>
  inspect(value, { depth: Infinity, maxArrayLength: Infinity, breakLength: Infinity, sorted: true });

export const createMachine = (codec: ByteCodec) =>
  createFsm({ ...definitions, codec, lineage: 'golden', onError: () => undefined });

/** An entry of a machine, with its answer and the state hash after it. */
export interface RecordedEntry {
  readonly data: string;
  readonly answer: string;
  readonly hash: string;
}

/** Applies the next entry. The answer lacks its message, which is not replicated. */
export function applyNext(machine: ReturnType<typeof createMachine>, data: Uint8Array): RecordedEntry {
  const answer = machine.apply({ index: machine.appliedIndex + 1, term: 1, data });
  return {
    data: Buffer.from(data).toString('base64'),
    answer: text({ ...answer, message: undefined }),
    hash: machine.stateHash(),
  };
}

/** The file `machine.json`. Its snapshot, `machine.avro`, is from after the first `snapshotIndex` entries. */
export interface RecordedMachine {
  readonly snapshotIndex: number;
  readonly entries: readonly RecordedEntry[];
}

export const OldContact = t.intersection([t.strict({ id: t.string, name: t.string }), t.partial({ note: t.string })]);
const Contact = t.intersection([t.strict({ id: t.string, fullName: t.string }), t.partial({ note: t.string })]);

/** A migration step that reads `note`, and leaves it out of its result. */
function forgetNote(row: t.TypeOf<typeof OldContact>) {
  const { id, name, note: _ } = row;
  return { id, fullName: name };
}

export function openFolder(dir: string, codec: ByteCodec, onError: (error: unknown) => void) {
  return openStore({
    ...definitions,
    tables: { ...tables, contacts: table(Contact, { primaryKey: 'id' }) },
    migrate: { contacts: { 2: forgetNote } },
    log: fileLog({ dir, codec }),
    keep: 'all',
    clock: () => NOW,
    timers: 'manual',
    stateHash: true,
    onError,
  });
}

/** The batches of a folder, and its rows after the last one. */
export async function describeFolder(store: Awaited<ReturnType<typeof openFolder>>): Promise<string> {
  const db = store.now();
  const batches = await Array.fromAsync({ length: store.head }, async (_, i) => text(await store.batch(i + 1)));
  const scans = [db.contacts.scan(), db.bins.scan(), db.folded.scan(), db.piped.scan(), db.records.scan()];
  const rows = scans.map((scan) => text([...scan]));
  return `${[store.stateHash(), ...rows, ...batches].join('\n')}\n`;
}
