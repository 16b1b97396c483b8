// Releases of a projection that copies a table, each with another fold or shape, and checks of its recorded past.

import * as t from 'io-ts';
import { expect } from 'vitest';

import {
  MemoirError,
  openStore,
  projection,
  readAt,
  table,
  timeline,
  type StandbyOptions,
} from '../../../src/entries/index.js';
import type { LogPlan } from '../../../src/log/byte-log.js';
import type { TestRandom } from '../random/test-random.js';

const Item = t.strict({ id: t.number, n: t.number });
type Item = t.TypeOf<typeof Item>;
export const items = table(Item, { primaryKey: 'id' });
export const IDS = [0, 1, 2, 3];

/** A projection that copies the items, typed as in the first release. */
function copyWith(version: number, row: t.Mixed, convert: (item: Item) => object | undefined) {
  return projection({
    name: 'copy',
    version,
    from: 'rows',
    sources: { items },
    tables: { copy: table(row as typeof Item, { primaryKey: 'id' }) },
    on: {
      changes: {
        items(tx, { before, after }) {
          const copy = after && convert(after);
          const { id } = after ?? before;
          if (copy !== undefined) tx.copy.put(copy as Item);
          else if (tx.copy.has(id)) tx.copy.delete(id);
        },
      },
    },
  });
}

const Longer = t.strict({ id: t.number, n: t.number, x: t.number });
const Optional = t.exact(t.intersection([Item.type, t.partial({ x: t.number })]));
export const RELEASES = {
  first: [copyWith(1, Item, (item) => item)],
  newFold: [copyWith(2, Item, ({ id, n }) => ({ id, n: -n }))],
  newField: [copyWith(3, Longer, (item) => ({ ...item, x: 1 }))],
  newFieldAndFewerRows: [copyWith(4, Longer, (item) => (item.id % 2 === 0 ? { ...item, x: 1 } : undefined))],
  newType: [copyWith(5, t.strict({ id: t.number, n: t.string }), ({ id, n }) => ({ id, n: String(n) }))],
  removedField: [copyWith(6, t.strict({ id: t.number }), ({ id }) => ({ id }))],
  optionalField: [copyWith(7, Optional, (item) => ({ ...item, x: item.n }))],
  noProjection: [],
  twoNewFields: [
    copyWith(8, t.exact(t.intersection([Longer.type, t.partial({ y: t.number })])), (item) => ({ ...item, x: 1 })),
  ],
};
export type Release = keyof typeof RELEASES;
const FIELDS: Partial<Record<Release, readonly string[]>> = {
  newField: ['id', 'n', 'x'],
  newFieldAndFewerRows: ['id', 'n', 'x'],
  optionalField: ['id', 'n', 'x'],
  removedField: ['id'],
};
export const OTHERS = Object.keys(RELEASES).slice(1, -1) as Release[];

interface Options {
  readonly onError?: (error: unknown) => void;
  readonly readOnly?: true;
  readonly standby?: StandbyOptions;
  readonly projectionPast?: 'recomputed';
  readonly keep?: { readonly batches: number };
}

export function open(log: LogPlan, release: Release, options: Options = {}) {
  const projections = RELEASES[release] as typeof RELEASES.first;
  return openStore({
    tables: { items },
    projections,
    projectionPast: 'recorded',
    log,
    retain: 'all',
    keep: { batches: 2 },
    onError() {},
    ...(options as object),
  });
}
export type Store = Awaited<ReturnType<typeof open>>;
type View = Pick<ReturnType<Store['now']>, 'items' | 'copy'>;

export const REFUSED = 'refused';

export function copyIn(db: View): readonly Item[] | typeof REFUSED {
  try {
    return [...db.copy.scan()];
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'ProjectionStale') return REFUSED;
    throw error;
  }
}

/** What the writer of each offset has read there. */
export type States = { readonly items: readonly Item[]; readonly copy: ReturnType<typeof copyIn> }[];

/** Runs a release, and adds its states. @param snapshots the probability of a snapshot after each batch */
export async function run(store: Store, release: Release, states: States, random: TestRandom, snapshots: number) {
  for (let left = 5; left >= 0; left--) {
    states[store.head] ??= store.read((db) => ({
      items: [...db.items.scan()],
      copy: release === 'noProjection' ? REFUSED : copyIn(db),
    }));
    if (store.head > 0 && random.bool(snapshots)) await store.saveSnapshot();
    const id = random.pick(IDS);
    const isDeleted = store.read((db) => db.items.has(id)) && random.bool(0.6);
    if (left > 0)
      await store.transact((tx) => void (isDeleted ? tx.items.delete(id) : tx.items.put({ id, n: states.length })));
  }
}

/** Recorded rows without the fields that a release lacks. */
function seenBy(release: Release, rows: ReturnType<typeof copyIn>): unknown {
  const isDefined = ([name]: [string, unknown]): boolean => (FIELDS[release] ?? ['id', 'n']).includes(name);
  return rows === REFUSED ? rows : rows.map((row) => Object.fromEntries(Object.entries(row).filter(isDefined)));
}

/** Reads all states in every way, and returns the offsets at which the projection was refused. */
export async function readAll(store: Store, states: States, random: TestRandom, release: Release = 'first') {
  const refused = new Set<number>();
  const check = (how: string, offset: number, copy: ReturnType<typeof copyIn>): void => {
    if (copy === REFUSED) refused.add(offset);
    else expect(copy, `${how} at ${offset} under ${release}`).toEqual(seenBy(release, states[offset]!.copy));
  };
  const checkView = (how: string, offset: number, db: View): void => {
    expect([...db.items.scan()]).toEqual(states[offset]!.items);
    check(how, offset, copyIn(db));
  };
  const byKey = (db: View) => copyIn({ copy: { scan: () => IDS.flatMap((id) => db.copy.get(id) ?? []) } } as never);
  const shuffled = states.map((_, offset) => ({ offset, rank: random.below(100) })).sort((a, b) => a.rank - b.rank);
  for (const { offset } of shuffled) check('get', offset, await readAt(store, offset, byKey));
  for (const { offset } of shuffled) {
    check('scan', offset, await readAt(store, offset, copyIn));
    using view = await store.asOf(offset);
    checkView('asOf', offset, view);
  }
  for (const range of [{ from: 1 }, { from: store.head, to: 1 }])
    for await (const { batch, view } of store.steps(range)) checkView('steps', batch.offset, view);
  for (const query of [copyIn, byKey]) {
    const points = new Map<number, ReturnType<typeof copyIn>>();
    await timeline(store, query, { from: 1, to: store.head }).forEach(({ offset, value }) => points.set(offset, value));
    for (let offset = 1, value = points.get(1)!; offset <= store.head; offset++)
      check('timeline', offset, (value = points.get(offset) ?? value));
  }
  for (const { offset } of shuffled.slice(0, release === 'first' ? 4 : 0)) {
    using forked = await store.fork({ at: offset });
    // A fork rebuilds a projection that is refused.
    if (forked.head > offset) expect(forked.read(copyIn)).toEqual(states[offset]!.items);
    else checkView('fork', offset, forked.now());
    const earlier = random.below(offset + 1);
    check('past of a fork', earlier, await readAt(forked, earlier, copyIn));
  }
  return refused;
}
