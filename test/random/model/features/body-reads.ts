// A body reads through the store, directly after another write. It sees the state before its own batch,
// which it must ask for with `readStale` once it has written the table.
import { readStale } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf, type Draft } from '../harness/model.js';
import { step } from '../harness/part.js';
import type { Db, Store, Tx } from '../harness/store-types.js';
import { drawScript, drawTable } from './rows.js';

function readThrough(store: Store, table: string) {
  const scan = (db: unknown) => structuredClone([...(db as Db)[table]!.scan()]);
  using own = store.asOf(store.head);
  const { head } = store;
  const first = store.firstWhere(() => true, { from: head })?.offset;
  return { head, first, read: store.read(scan), now: scan(store.now()), asOf: scan(own) };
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
          const body = (tx: Tx): unknown => {
            const results = transactions.runCalls(tx, { calls });
            seen = readStale(tx, () => readThrough(writer, table));
            const { read } = seen as ReturnType<typeof readThrough>;
            const own = readStale(tx, () => structuredClone([...(tx as unknown as Db)[table]!.scan()]));
            if (!isRefused(() => writer.now()[table]!.size)) expectMatch('an allowed read of a body', read, own);
            return results;
          };
          const inModel = (draft: Draft): unknown => transactions.runCalls(draft.tx, { calls });
          transactions.send(earlier);
          transactions.track(
            () => writer.transact(body, { evenEmpty: true }),
            (outcome) => {
              transactions.expectCommit(outcome, { now, body: inModel });
              if (outcome.value === undefined) return;
              const head = outcome.value.offset - 1;
              const rows = rowsOf(model.stateAt(head), table);
              expectMatch('the reads of a body', seen, { head, first: head, read: rows, now: rows, asOf: rows });
              tookEffect();
            },
          );
        },
      }),
    },
  }),
});
