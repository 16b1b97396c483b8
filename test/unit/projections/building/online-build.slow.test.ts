import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { RetainedLog } from '../../../../src/log/history/retained-log.js';
import { Engine } from '../../../../src/engine/tables/engine.js';
import { createStore, projection, table } from '../../../../src/entries/index.js';
import { MemoryLog } from '../../../../src/log/memory/memory-log.js';
import { projectionOf } from '../../../../src/projections/definition/projection.js';
import { resolveStoreOptions } from '../../../../src/store/full-settings.js';
import { tablesForRebuild, StandaloneProjection } from '../../../../src/projections/building/standalone-projection.js';
import { OnlineBuild, type OnlineBuildOptions } from '../../../../src/projections/building/online-build.js';
import { base, events, paid } from '../../../support/stores/order-projections.js';

const Doubled = t.strict({ id: t.string, cents: t.number });

/** Batches in the log when the build starts. */
const BATCHES_BEFORE = 1000;

/**
 * Builds a projection of a log of payments in simulated time: a fold takes 1 ms, a write 0.2 ms.
 *
 * @param writes number of batches written in a turn of the event loop, given the milliseconds since the last turn
 */
function buildOf(writes: (ms: number) => number): { readonly build: OnlineBuild; readonly log: MemoryLog } {
  const settings = resolveStoreOptions({ tables: base, events });
  const definition = projectionOf('projection', paid());
  const engine = new Engine(tablesForRebuild(definition, new Engine(settings.definitions)));
  const log = new MemoryLog('log');
  const time = { ms: 0, turns: 0 };
  const write = (count: number): void => {
    for (let n = 0; n < count; n++) {
      const event = { type: 'Paid', stream: undefined, position: undefined, data: { customer: 'ada', cents: 1 } };
      const batch = { offset: log.head + 1, at: 0, id: undefined, meta: {}, changes: [], events: [event] };
      log.append([batch], { expect: log.head });
    }
  };
  write(BATCHES_BEFORE);
  let since = 0;
  const options: OnlineBuildOptions = {
    log: new RetainedLog(log),
    views: undefined as never,
    tables: new Map(),
    guard: () => {},
    older: () => undefined,
    bytesSince: () => 0,
    roundBytes: 1,
    sliceMs: 8,
    forbidTransactions(work) {
      time.ms++;
      return work();
    },
    turns: {
      elapsed: () => time.ms,
      pause() {
        if (++time.turns > 50_000) throw new Error('the build does not end');
        const count = writes(time.ms - since);
        write(count);
        time.ms += count / 5;
        since = time.ms;
        return Promise.resolve();
      },
    },
  };
  return { build: new OnlineBuild(new StandaloneProjection({ engine, definition, settings }), options), log };
}

describe('building a projection during writes', () => {
  it.each([
    ['as fast as the folds', 8, (ms: number) => Math.ceil(ms)],
    ['a little slower than the folds', 6, (ms: number) => Math.floor(ms * 0.95)],
    ['1.5 times as fast as the folds', 100, (ms: number) => Math.ceil(ms * 1.5)],
    ['in bursts of two slices', 50, () => 16],
  ])('catches up with batches written %s', async (_, times, writes) => {
    const { build, log } = buildOf(writes);
    await build.begin();
    await build.catchUp();
    build.finish();
    expect(build.head).toBe(log.head);
    expect(log.head).toBeLessThan(times * BATCHES_BEFORE);
  });

  it.each(['rows', 'log'] as const)('from %s finishes while transactions run in every turn', async (from) => {
    const doubled = (version: number) =>
      projection({
        name: 'doubled',
        version,
        from,
        sources: base,
        tables: { doubled: table(Doubled, { primaryKey: 'id' }) },
        on: {
          changes: {
            orders: (tx, { after }) => void tx.doubled.put({ id: after!.id, cents: version * after!.cents }),
          },
        },
      });
    const store = createStore({ tables: base, events, projections: [doubled(1)] });
    let written = 0;
    const write = (count: number): void => {
      for (const end = written + count; written < end; written++)
        store.transact((tx) => void tx.orders.put({ id: `o${written % 1000}`, customer: 'ada', cents: written }));
    };
    write(3000);
    const progress = { isDone: false };
    const rebuilding = store.rebuild(doubled(2)).finally(() => (progress.isDone = true));
    while (!progress.isDone) {
      write(100);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await rebuilding;
    const { orders, doubled: rows } = store.now();
    expect([...rows.scan()]).toEqual([...orders.scan()].map(({ id, cents }) => ({ id, cents: 2 * cents })));
  });
});
