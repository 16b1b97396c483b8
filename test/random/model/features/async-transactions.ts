// A body waits between its statements while other steps run. Its outcome is that of the whole body at its commit.
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { expectTrue } from '../harness/match.js';
import { attemptAsync, inTime, signal, until, type Outcome } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Committed } from '../harness/store-types.js';
import type { Script } from '../harness/transactions.js';

interface Open {
  readonly script: Script;
  readonly outcome: Promise<Outcome<Committed>>;
  /** How often its body has begun. */
  readonly runs: () => number;
  resume(): void;
}

export const asyncTransactions = feature({
  name: 'async transactions',
  kinds: WRITABLE,
  start(world, tookEffect) {
    const { transactions } = world;
    const open: Open[] = [];
    let runsAtCheck: readonly number[] = [];

    async function begin({ before, after }: Record<'before' | 'after', Script['calls']>): Promise<void> {
      const [waiting, resumed] = [signal(), signal()];
      let runs = 0;
      const outcome = attemptAsync(() =>
        world.writer.transactAsync(
          async (tx) => {
            runs++;
            const results = transactions.runCalls(tx, { calls: before });
            waiting.resolve();
            await resumed.promise;
            return [...results, ...transactions.runCalls(tx, { calls: after })];
          },
          { evenEmpty: true, retry: { firstMs: 1 } },
        ),
      );
      open.push({ script: { calls: [...before, ...after] }, outcome, runs: () => runs, resume: resumed.resolve });
      await Promise.race([waiting.promise, outcome]);
    }

    async function end(which: number): Promise<void> {
      const [one] = open.splice(which % open.length, 1);
      if (one === undefined) return;
      // If another process was first, it and the pending transactions run again, in no promised order.
      if (world.kind === 'many writers') await transactions.ended();
      const now = world.time;
      one.resume();
      const outcome = world.share(await one.outcome);
      transactions.track(
        () => undefined,
        () => transactions.expectCommit(outcome, { now, body: (draft) => transactions.runCalls(draft.tx, one.script) }),
      );
      tookEffect();
    }

    return {
      steps: {
        'begin async': step({
          weight: 3,
          overlaps: true,
          draw: (random) => ({
            before: transactions.drawCalls(random, true),
            after: transactions.drawCalls(random, true),
          }),
          run: begin,
        }),
        'end async': step({ weight: 3, overlaps: true, draw: (random) => random.below(2), run: end }),
      },
      async settle() {
        // A body begins without waiting for the batch that deletes expired rows before it.
        const isAppended = (): boolean => open.length === 0 || world.writer.stats().writes.pendingBytes === 0;
        await until('the batches before an async body are appended', isAppended);
      },
      check: () => void (runsAtCheck = open.map(({ runs }) => runs())),
      // Each begins again after a short wait, and deletes expired rows then.
      onRestored: () => until('an async body runs again', () => open.every(({ runs }, i) => runs() > runsAtCheck[i]!)),
      async onClosed() {
        for (const { outcome, resume } of open.splice(0)) {
          resume();
          const ended = await inTime('an async transaction of a closed store', outcome);
          expectTrue('an async transaction outlives its store', ended.code === 'StoreClosed', ended);
        }
      },
      async finish() {
        while (open.length > 0) {
          await end(0);
          await world.check();
        }
      },
    };
  },
});
