import type { DiffOptions, ReadOptions } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { difference, rowsOf } from '../harness/model.js';
import { attemptAsync, until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Db, Store } from '../harness/store-types.js';
import type { World } from '../harness/world.js';
import { KEYS } from './rows.js';

/** The methods that read the past. They reach back to `oldest`, whatever is in memory. */
function pastOf(world: World, store: Store, hasSignal: boolean) {
  const oldest = world.oldestRetained(store);
  const given: ReadOptions = hasSignal ? { signal: new AbortController().signal } : {};
  const range = { from: oldest, ...given };
  const read = <A>(call: () => A): A => world.readPast(call, hasSignal);
  return {
    store,
    oldest,
    isFirst: oldest === store.retainedFrom,
    whole: (table: string, key: string) => read(() => store.history(table, key, given)),
    asOf: (offset: number) => read(() => store.asOf(offset, given)),
    batch: (offset: number) => world.readPast(() => store.batch(offset)),
    batchOf: (id: string) => world.readPast(() => store.batchOf(id)),
    steps: () => read(() => store.steps(range)),
    diff: (from: number, to: number, options: DiffOptions) =>
      read(() => store.diff(from, to, { ...options, ...given })),
    history: (table: string, key: string) => read(() => store.history(table, key, range)),
    firstWhere: (condition: (db: Db) => boolean) =>
      read(() => store.firstWhere(condition as never, { from: oldest - 1, ...given })),
  };
}

type Past = ReturnType<typeof pastOf>;

/** A diff of all tables. If it begins or ends before a projection was redefined, or erased from, one without those. */
export async function readDiff<A>(world: World, diff: (options: DiffOptions) => A): Promise<Awaited<A>> {
  const outcome = await attemptAsync(() => diff({}));
  if (outcome.code === undefined) return outcome.value;
  const mayBeStale = world.redefinitions > 0 || world.model.entries.some(({ erased }) => erased !== undefined);
  expectTrue('a diff fails', mayBeStale && outcome.code === 'ProjectionStale', outcome);
  return await diff({ tables: Object.keys(world.tables) });
}

export const history = feature({
  name: 'history',
  start(world, tookEffect) {
    const { model, transactions } = world;
    const offsetsFrom = (first: number): number[] => [...model.entries.keys()].slice(first);

    /** Each reads all that a store has of the past, by one of its methods. */
    const readers = {
      async asOf({ oldest, isFirst, asOf }: Past): Promise<void> {
        for (const offset of offsetsFrom(oldest - 1).reverse()) {
          using view = await asOf(offset);
          world.checkView(view, offset);
        }
        if (isFirst && oldest > 1)
          expectMatch('a dropped state', (await attemptAsync(() => asOf(oldest - 2))).code, 'OffsetCompacted');
      },
      async batch({ oldest, isFirst, batch, batchOf }: Past): Promise<void> {
        for (const offset of offsetsFrom(oldest)) {
          const { id } = model.entries[offset]!;
          const found = world.share(await batch(offset));
          expectMatch('the offset of a batch', found.offset, offset);
          transactions.expectBatch(found);
          if (id !== undefined) expectMatch('the batch of an id', world.share(await batchOf(id)), found);
        }
        expectMatch('the batch of an unknown id', await batchOf('unknown'), undefined);
        if (isFirst && oldest > 1)
          expectMatch('a dropped batch', (await attemptAsync(() => batch(oldest - 1))).code, 'OffsetCompacted');
      },
      async firstWhere({ oldest, firstWhere }: Past): Promise<void> {
        for (const [table, keys] of Object.entries(KEYS)) {
          const found = await firstWhere((db) => db[table]!.get(keys[0]!) !== undefined);
          const hasRow = (offset: number) => rowsOf(model.stateAt(offset), table).some((row) => row['id'] === keys[0]);
          expectMatch('the first state with a row', found?.offset, offsetsFrom(oldest - 1).find(hasRow));
        }
      },
      async changes({ store, oldest }: Past): Promise<void> {
        const expected = offsetsFrom(oldest);
        const offsets: number[] = [];
        const errors: unknown[] = [];
        const subscription = store
          .changes({ from: oldest, erasures: 'handled' })
          .subscribe({ next: ({ offset }) => offsets.push(offset), error: (error) => errors.push(error) });
        // The store can be ahead of the model, with batches that it has written by itself.
        const all = Array.from({ length: store.head - oldest + 1 }, (_, i) => oldest + i);
        expectMatch('the batches that arrive during subscribe', offsets, world.is(ON_A_LOG) ? [] : all);
        await until('old batches arrive', () => errors.length > 0 || offsets.length >= expected.length);
        subscription.unsubscribe();
        expectMatch('the old batches of changes', [offsets.slice(0, expected.length), errors], [expected, []]);
      },
      async steps({ oldest, steps }: Past): Promise<void> {
        if (oldest > model.head) return;
        const offsets = [];
        for await (const { batch, view } of steps()) {
          const { offset } = batch;
          transactions.adoptUpTo(offset);
          transactions.expectBatch(world.share(batch));
          world.checkView(view, offset);
          offsets.push(offset);
        }
        expectMatch('the offsets of steps', offsets, offsetsFrom(oldest));
      },
      async diff({ oldest, diff }: Past): Promise<void> {
        for (const from of offsetsFrom(oldest - 1)) {
          const changes = await readDiff(world, (options) => diff(from, model.head, options));
          const found = transactions.ofTables(world.share(changes));
          expectMatch('a diff', found, difference(model.stateAt(from), model.last.state));
        }
      },
      async history({ oldest, isFirst, whole, history: historyOf }: Past): Promise<void> {
        const changes = offsetsFrom(oldest).flatMap((offset) =>
          difference(model.stateAt(offset - 1), model.stateAt(offset)).map((change) => ({ ...change, offset })),
        );
        const { code } = await attemptAsync(() => whole('people', 'anna'));
        if (isFirst) expectMatch('a history without `from`', code, oldest > 1 ? 'OffsetCompacted' : undefined);
        for (const [table, keys] of Object.entries(KEYS))
          for (const key of keys) {
            const found = world
              .share(await historyOf(table, key))
              .map(({ offset, before, after }) => ({ table, key, before, after, offset }))
              .filter((change) => transactions.ofTables([change]).length > 0);
            const expected = changes.filter((change) => change.table === table && change.key === key);
            expectMatch('the history of a row', found, expected);
          }
      },
    };

    /** A snapshot in the background may let the log delete batches during an asynchronous read, which then fails. */
    async function readAll(store: Store, method: keyof typeof readers, hasSignal: boolean): Promise<void> {
      const past = pastOf(world, store, hasSignal);
      try {
        await readers[method](past);
      } catch (error) {
        const isOvertaken = world.oldestRetained(store) > past.oldest && store.retainedFrom <= model.keptFrom;
        if (!isOvertaken) throw error;
        await readAll(store, method, hasSignal);
      }
    }

    async function read({ method, hasSignal }: { method: keyof typeof readers; hasSignal: boolean }): Promise<void> {
      const findsFloor = async (): Promise<boolean> =>
        (await attemptAsync(() => world.reader.batch(world.reader.retainedFrom))).code !== 'OffsetCompacted';
      if (world.kind === 'read-only') await until('the reader notices that files were deleted', findsFloor);
      for (const store of world.stores) await readAll(store, method, hasSignal);
      if (model.head > 0) tookEffect();
    }

    const methods = Object.keys(readers) as (keyof typeof readers)[];
    return {
      steps: {
        'read the past': step({
          weight: 3,
          draw: (random) => ({ method: random.pick(methods), hasSignal: random.bool(0.5) }),
          run: read,
        }),
      },
      async finish() {
        for (const method of ['steps', 'history', 'batch', 'changes'] as const)
          await read({ method, hasSignal: false });
      },
    };
  },
});
