import { feature } from '../harness/feature.js';
import { expectTrue } from '../harness/match.js';
import type { Entry } from '../harness/model.js';
import { attemptAsync, until } from '../harness/outcome.js';
import { step } from '../harness/part.js';

interface Taken {
  readonly bytes: Uint8Array;
  readonly entries: readonly Entry[];
  readonly redefinitions: number;
  readonly migrations: number;
}

export const restore = feature({
  name: 'restore',
  start(world, tookEffect) {
    const { model } = world;
    let taken: Taken | undefined;

    async function take(): Promise<void> {
      const { entries } = model;
      const bytes = await world.deployment.snapshot();
      taken = { bytes, entries, redefinitions: world.redefinitions, migrations: world.migrations.length };
    }

    async function load({ bytes, entries, redefinitions, migrations }: Taken): Promise<void> {
      const passed = bytes.slice();
      // After a restore to the same state, only this marker tells that another process has noticed it.
      const unaware = new Set(world.stores);
      const subscriptions = world.stores.map((store) =>
        store.changes({ markers: true }).subscribe((item) => {
          if ('marker' in item && item.marker === 'reset') unaware.delete(store);
        }),
      );
      const outcome = await attemptAsync(() => world.deployment.restore(passed));
      if (outcome.code === undefined) await until('all stores notice a restore', () => unaware.size === 0);
      for (const subscription of subscriptions) subscription.unsubscribe();
      world.share(passed, 'argument');
      await world.transactions.verify();
      if (outcome.code !== undefined) {
        const mayNotFit = redefinitions < world.redefinitions && /ProjectionStale|UniqueViolation/.test(outcome.code);
        return expectTrue('a restore fails', mayNotFit, outcome);
      }
      model.entries = entries;
      for (const migration of world.migrations.slice(migrations)) model.rewriteRows(migration);
      model.keptFrom = model.head + 1;
      await world.catchUp();
      world.redefinedAt = world.constrainedAt = model.head;
      world.derivedFrom = world.writer.head;
      for (const part of world.parts) await part.onRestored?.();
      tookEffect();
    }

    return {
      steps: {
        'take a snapshot': step({ run: take }),
        restore: step({ weight: 1.5, run: () => (taken === undefined ? take() : load(taken)) }),
      },
    };
  },
});
