// Forks at any retained offset. The check after the step finds that their writes have not reached the parent.
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { attempt, attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Store } from '../harness/store-types.js';
import type { World } from '../harness/world.js';
import { STREAMS } from './events.js';

interface OpenFork {
  readonly fork: Store;
  readonly parent: Store;
  /** That of the parent, when it was forked. */
  readonly lastErasure: number;
}

/** Returns undefined if the fork is refused, and may be. */
export async function forkAt(world: World, parent: Store, at: number): Promise<Store | undefined> {
  const { model } = world;
  const outcome = await attemptAsync(() => parent.fork({ at }));
  // Old rows may not fit an index that was added since, and a rebuild may need batches that are gone.
  if (outcome.code === 'UniqueViolation' && at < model.head && world.features.has('indexes')) return undefined;
  const mayBeStale = at < world.derivedFrom || (at < model.head && world.features.has('rebuilds'));
  if (outcome.code === 'ProjectionStale' && mayBeStale && parent.retainedFrom > 1) return undefined;
  expectMatch('the outcome of forking', outcome.code && outcome, undefined);
  return outcome.value as unknown as Store;
}

export const forks = feature({
  name: 'forks',
  start(world, tookEffect) {
    const { model, transactions } = world;
    const open: OpenFork[] = [];

    async function checkOrigin(fork: Store, parent: Store, at: number): Promise<void> {
      for (const offset of new Set([at, world.oldestCertain(parent) - 1])) {
        using view = await fork.asOf(offset);
        world.checkView(view, offset);
      }
      for (const name of STREAMS) {
        const events = model.eventsOf(name, at);
        expectMatch('the head of a stream of a fork', fork.stream(name).head, events.length);
      }
      const { value: hash } = attempt(() => parent.stateHash(at));
      // Ids whose batches are gone are forgotten, and stale projections are rebuilt.
      const isWhole = (at === parent.head || parent.retainedFrom === 1) && fork.head === at;
      if (hash !== undefined && isWhole) expectMatch('the state hash of a fork', fork.stateHash(), hash);
    }

    return {
      steps: {
        fork: step({
          weight: 2,
          draw: (random) => ({ back: random.between(0, 5), calls: transactions.drawCalls(random) }),
          async run({ back, calls }) {
            for (const parent of world.stores) {
              const at = Math.max(model.head - back, world.oldestCertain(parent) - 1);
              const fork = await forkAt(world, parent, at);
              if (fork === undefined) continue;
              await checkOrigin(fork, parent, at);
              attempt(() => fork.transact((tx) => transactions.runCalls(tx, { calls })));
              fork.check({ report: true });
              open.push({ fork, parent, lastErasure: parent.lastErasure });
              tookEffect();
            }
          },
        }),
      },
      check() {
        for (const { fork, parent, lastErasure } of open) {
          if (parent.lastErasure === lastErasure && world.stores.includes(parent)) continue;
          expectMatch('reading an outdated fork', attempt(() => fork.now()['people']!.size).code, 'StoreClosed');
        }
      },
    };
  },
});
