import { feature } from '../harness/feature.js';
import { step } from '../harness/part.js';
import { checkFold, FOLD_NAMES, FOLDS } from './folds.js';

export const projections = feature({
  name: 'projections',
  settings: (random) => ({ names: FOLD_NAMES.filter(() => random.bool(0.7)) }),
  start(world, tookEffect, { names }) {
    let [variant, since] = [0, 0];
    return {
      options: (tables) => ({ projections: names.map((name) => FOLDS[name].define(tables, variant)) }),
      steps: {
        'change the options of folds': step({
          weight: 0.5,
          async run() {
            await world.reopen(() => (variant = 1 - variant));
            since = world.writer.head;
          },
        }),
      },
      onRestored: () => void (since = Math.min(since, world.writer.head)),
      checkView(db, offset) {
        // Older states have what the folds wrote then.
        if (offset < since) return;
        for (const name of names) {
          world.unlessStale(offset, () => checkFold(name, db, world.model.stateAt(offset), variant));
          tookEffect();
        }
      },
    };
  },
});
