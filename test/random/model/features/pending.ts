import { feature } from '../harness/feature.js';
import { step } from '../harness/part.js';
import { drawScript } from './rows.js';

export const pending = feature({
  name: 'pending writes',
  kinds: ['file', 'read-only', 'shared', 'many writers'],
  start: (world, tookEffect) => ({
    steps: {
      'write without waiting': step({
        weight: 8,
        overlaps: true,
        leavesPending: true,
        draw: (random) => drawScript(random, world),
        run(script) {
          world.transactions.send(script);
          tookEffect();
        },
      }),
    },
  }),
});
