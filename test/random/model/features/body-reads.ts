// A body reads through the store, directly after another write. It sees the state before its own batch,
// which it must ask for with `readStale` once it has written the table. On a log, its reads of the past answer later.
import { readStale } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf, type Draft } from '../harness/model.js';
import { attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Db, Store, Tx } from '../harness/store-types.js';
import type { World } from '../harness/world.js';
import { drawScript, drawTable } from './rows.js';

const scan = (db: unknown, table: string) => structuredClone([...(db as Db)[table]!.scan()]);

function readThrough(store: Store, table: string) {
  return { head: store.head, read: store.read((db) => scan(db, table)), now: scan(store.now(), table) };
}

/** Starts reads of the state at the head, whose batch may be pending. */
function readPastThrough(world: World, table: string) {
  const { writer } = world;
  const { head } = writer;
  const rowsIn = (view: Disposable) => {
    using own = view;
    return scan(own, table);
  };
  return Promise.all([
    attemptAsync(() => {
      const view: Disposable | Promise<Disposable> = world.readPast(() => writer.asOf(head));
      return view instanceof Promise ? view.then(rowsIn) : rowsIn(view);
    }),
    attemptAsync(async () => (await world.readPast(() => writer.firstWhere(() => true, { from: head })))?.offset),
  ]);
}

function isRefused(read: () => unknown): boolean {
  try {
    read();
    return false;
  } catch (error) {
    if ((error as { readonly reason?: unknown }).reason !== 'ReadAfterWrite') throw error;
    return true;
  }
}

export const bodyReads = feature({
  name: 'reads through the store',
  kinds: WRITABLE,
  start: (world, tookEffect) => ({
    steps: {
      'read through the store in a body': step({
        weight: 3,
        overlaps: true,
        draw: (random) => ({
          earlier: drawScript(random, world),
          calls: world.transactions.drawCalls(random),
          table: drawTable(random),
        }),
        run({ earlier, calls, table }) {
          const { model, transactions, writer, time: now } = world;
          let seen: unknown;
          let reading: ReturnType<typeof readPastThrough> | undefined;
          let past: unknown;
          const body = (tx: Tx): unknown => {
            const results = transactions.runCalls(tx, { calls });
            seen = readStale(tx, () => readThrough(writer, table));
            readStale(tx, () => void (reading = readPastThrough(world, table)));
            const { read } = seen as ReturnType<typeof readThrough>;
            const own = readStale(tx, () => scan(tx, table));
            // The store still shows rows that this batch expires, which is no write of the body.
            const isDue = (name: string) => scan(writer.now(), name).some(({ until }) => Number(until) <= tx.at);
            if (readStale(tx, () => [...model.expiring].some(isDue))) return results;
            if (!isRefused(() => writer.now()[table]!.size)) expectMatch('an allowed read of a body', read, own);
            return results;
          };
          const inModel = (draft: Draft): unknown => transactions.runCalls(draft.tx, { calls });
          transactions.send(earlier);
          transactions.track(
            async () => {
              const committed = await writer.transact(body, { evenEmpty: true });
              past = await reading;
              return committed;
            },
            (outcome) => {
              transactions.expectCommit(outcome, { now, body: inModel });
              if (outcome.value === undefined) return;
              const head = outcome.value.offset - 1;
              const rows = rowsOf(model.stateAt(head), table);
              expectMatch('the reads of a body', seen, { head, read: rows, now: rows });
              expectMatch('the reads of the past of a body', past, [{ value: rows }, { value: head }]);
              tookEffect();
            },
          );
        },
      }),
    },
  }),
});
