// Replays from any retained offset. With unchanged handlers, nothing differs, and the fork reaches the model's state.
// A merge that catches up with the rest of the log then changes nothing.
import * as t from 'io-ts';

import { commandOn } from '../../../../src/entries/commands.js';
import { replay } from '../../../../src/entries/replay.js';
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { expectMatch } from '../harness/match.js';
import type { Outcome } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Committed, Store } from '../harness/store-types.js';
import { STREAMS } from './events.js';
import { forkAt } from './forks.js';

/** A replay needs at least one command. */
const unused = commandOn({})(t.null, () => undefined);

export const replays = feature({
  name: 'replays',
  start(world, tookEffect) {
    const { model, transactions } = world;
    /** The last erasure that could not fold a projection again. A replay of earlier batches gives it other rows. */
    let searchedAt = 0;

    /** Without commands, all batches are merged. */
    async function replayTo(parent: Store, fork: Store, to: number, hasCommands: boolean): Promise<void> {
      const { replicated } = world.deployment;
      const all = Object.assign({}, replicated?.commands, ...world.parts.map((part) => part.commands)) as object;
      const options = { ...replicated, onto: fork, to, commands: { unused, ...(hasCommands && all) } };
      const { differences, rows, verdict, counts } = world.share(await replay(parent, options as never), 'copy');
      expectMatch('the report of a replay', { differences, rows }, { differences: [], rows: [] });
      expectMatch('the overwrites of a replay', counts.overwrites, undefined);
      if (hasCommands) expectMatch('the verdict of a replay', verdict, counts.replayed > 0 ? 'same' : 'untested');
      fork.read((db) => world.checkView(db, to));
      for (const name of STREAMS) {
        const events = model.eventsOf(name, to);
        expectMatch('the head of a stream after a replay', fork.stream(name).head, events.length);
      }
    }

    async function mergeAfter(fork: Store): Promise<void> {
      const { writer, time: now } = world;
      const options = { catchUp: true, events: true, timers: true, ignoreWarnings: ['skipped', 'upgrade'] } as const;
      transactions.track(
        () => writer.merge(fork as never, options),
        (outcome) => {
          const expected = { now, body: () => undefined, id: outcome.value?.id, meta: { merges: fork.lineage } };
          transactions.expectCommit(outcome as Outcome<Committed>, expected);
        },
      );
      await transactions.verify();
    }

    return {
      onErased({ searched }) {
        if (searched.length > 0) searchedAt = world.writer.head;
      },
      onRestored() {
        searchedAt = Math.min(searchedAt, model.head);
      },
      steps: {
        replay: step({
          weight: 2,
          draw: (random) => ({ back: random.between(1, 16), ofReader: random.bool(0.6), later: random.between(0, 6) }),
          async run({ back, ofReader, later }) {
            const parent = ofReader ? world.reader : world.writer;
            const at = Math.max(model.head - back, world.oldestCertain(parent) - 1, world.constrainedAt, searchedAt);
            const fork = await forkAt(world, parent, at);
            if (fork === undefined) return;
            // Up to there, the same handlers found other rows or definitions.
            const changedAt = Math.max(
              world.redefinedAt,
              model.entries.findLastIndex(({ erased }) => erased),
            );
            if (changedAt > at) await replayTo(parent, fork, changedAt, false);
            const merges = !ofReader && WRITABLE.includes(world.kind);
            await replayTo(parent, fork, Math.max(model.head - (merges ? later : 0), changedAt, at), true);
            fork.check({ report: true });
            if (merges) await mergeAfter(fork);
            await fork.close();
            if (at < model.head) tookEffect();
          },
        }),
      },
    };
  },
});
