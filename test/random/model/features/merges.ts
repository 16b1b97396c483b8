import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { matches } from '../harness/match.js';
import { difference, type Draft, type State } from '../harness/model.js';
import { attempt, Refusal, type Outcome } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Change, Committed, Db, Row, Store } from '../harness/store-types.js';

type Side = 'ours' | 'theirs' | null;

function mergedRow({ before: base, after: theirs }: Change, ours: Row | undefined, side: Side): Row | undefined {
  const decide = <A>(our: A, their: A): A => {
    if (side === null) throw new Refusal('Conflict');
    return side === 'ours' ? our : their;
  };
  if (matches(base, ours) || (ours ?? theirs) === undefined) return theirs;
  if (base === undefined || ours === undefined || theirs === undefined) return decide(ours, theirs);
  const fields = Object.keys({ ...base, ...ours, ...theirs }).map((name) => {
    if (matches(base[name], theirs[name])) return [name, ours[name]] as const;
    return [name, matches(base[name], ours[name]) ? theirs[name] : decide(ours[name], theirs[name])] as const;
  });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

export const merges = feature({
  name: 'merges',
  kinds: WRITABLE,
  start(world, tookEffect) {
    const { model, transactions } = world;

    function stateOf(store: Store): State {
      using view = store.now();
      const rowsIn = (table: string) =>
        [...(view as unknown as Db)[table]!.scan()].map((row) => [row['id'] as string, row] as const);
      return structuredClone(
        Object.fromEntries(Object.keys(world.tables).map((table) => [table, Object.fromEntries(rowsIn(table))])),
      );
    }

    return {
      steps: {
        'merge a fork': step({
          weight: 4,
          draw: (random) => ({
            ours: transactions.drawCalls(random),
            theirs: transactions.drawCalls(random),
            side: random.pick<Side>(['ours', 'theirs', null]),
          }),
          async run({ ours, theirs, side }) {
            const { writer, time: now } = world;
            const opened = await writer.fork();
            const fork = opened as unknown as Store;
            const base = stateOf(fork);
            attempt(() => fork.transact((tx) => transactions.runCalls(tx, { calls: theirs })));
            const changes = difference(base, stateOf(fork));
            const numbers = Object.entries(fork.head > opened.origin.offset ? (fork.lastBatch()?.sequences ?? {}) : {});
            transactions.send({ calls: ours });
            await transactions.verify();

            const body = (draft: Draft): void => {
              for (const change of changes)
                draft.set(change.table, change.key, mergedRow(change, draft.found[change.table]?.[change.key], side));
              draft.expire();
              for (const [name, last] of numbers)
                if (!name.startsWith('memoir.')) draft.sequence = Math.max(draft.sequence, last);
            };
            // The feature `undo` models what becomes of rows that have expired since the base.
            const { found } = model.begin(now);
            const mayHaveExpired = ({ table, key, before }: (typeof changes)[number]): boolean =>
              model.expiring.size > 0 && before !== undefined && found[table]?.[key] === undefined;
            if (!changes.some(mayHaveExpired))
              transactions.track(
                () => writer.merge(opened, { resolve: () => side ?? undefined, events: false, timers: false }),
                (outcome) => {
                  transactions.expectCommit(outcome as Outcome<Committed>, {
                    now,
                    body,
                    id: outcome.value?.id,
                    meta: { merges: fork.lineage },
                  });
                  if (outcome.code === undefined && changes.length > 0) tookEffect();
                },
              );
            await transactions.verify();
            await fork.close();
          },
        }),
      },
    };
  },
});
