import type { DiffOptions } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { difference } from '../harness/model.js';
import { attempt, attemptAsync, until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Store } from '../harness/store-types.js';
import type { World } from '../harness/world.js';
import { KEYS } from './rows.js';

/** The synchronous methods that read the past, or those that return promises. They reach back to `oldest`. */
function pastOf(store: Store, isAsync: boolean, oldestRetained: number) {
  const oldest = isAsync ? oldestRetained : store.floor;
  const range = { from: oldest };
  return {
    oldest,
    whole: (table: string, key: string) => (isAsync ? store.historyAsync(table, key) : store.history(table, key)),
    isFirst: !isAsync || oldest === store.retainedFrom,
    asOf: (offset: number) => (isAsync ? store.asOfAsync(offset) : store.asOf(offset)),
    steps: () => (isAsync ? store.stepsAsync(range) : store.steps(range)),
    diff: (from: number, to: number, options: DiffOptions) =>
      isAsync ? store.diffAsync(from, to, options) : store.diff(from, to, options),
    history: (table: string, key: string) =>
      isAsync ? store.historyAsync(table, key, range) : store.history(table, key, range),
  };
}

type Past = ReturnType<typeof pastOf>;

/** A diff of all tables. If it begins or ends before a projection was redefined, or erased from, one without those. */
export async function readDiff<A>(world: World, diff: (options: DiffOptions) => A): Promise<Awaited<A>> {
  const outcome = await attemptAsync(() => diff({}));
  if (outcome.code === undefined) return outcome.value;
  const mayBeStale = world.redefinitions > 0 || world.model.entries.some(({ erased }) => erased !== undefined);
  // To fold the earlier rows again, a synchronous diff would need batches that a shared log must load.
  const isRefused = outcome.code === 'ProjectionStale' || outcome.reason === 'AsyncReadNeeded';
  expectTrue('a diff fails', mayBeStale && isRefused, outcome);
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

    async function read({ method, isAsync }: { method: keyof typeof readers; isAsync: boolean }): Promise<void> {
      const findsFloor = (): boolean =>
        attempt(() => world.reader.batch(world.reader.floor)).code !== 'OffsetCompacted';
      if (world.kind === 'read-only') await until('the reader notices that files were deleted', findsFloor);
      for (const store of world.stores) await readers[method](pastOf(store, isAsync, world.oldestRetained(store)));
      if (model.head > 0) tookEffect();
    }

    const methods = Object.keys(readers) as (keyof typeof readers)[];
    return {
      steps: {
        'read the past': step({
          weight: 3,
          draw: (random) => ({ method: random.pick(methods), isAsync: random.bool(0.5) }),
          run: read,
        }),
      },
      async finish() {
        for (const method of ['steps', 'history'] as const) await read({ method, isAsync: false });
      },
    };
  },
});
