import { feature } from '../harness/feature.js';
import { ON_A_LOG } from '../harness/kinds.js';
import { step } from '../harness/part.js';

export const reopening = feature({
  name: 'reopening',
  start: (world, tookEffect) => ({
    steps: {
      reopen: step({
        weight: 2,
        overlaps: true,
        async run() {
          await world.reopen();
          tookEffect();
        },
      }),
      'save a snapshot': step({
        kinds: ON_A_LOG,
        overlaps: true,
        run: async () => void (await world.writer.saveSnapshot()),
      }),
      'write in the other process': step({
        weight: 3,
        kinds: ['many writers'],
        run: () => void world.deployment.stores.reverse(),
      }),
    },
  }),
});
