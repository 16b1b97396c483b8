import { feature } from '../harness/feature.js';
import { step } from '../harness/part.js';
import { MINUTE } from '../harness/world.js';

export const clock = feature({
  name: 'clock steps',
  start: (world, tookEffect) => ({
    steps: {
      'set the clock back': step({
        weight: 0.5,
        run() {
          world.time -= 2 * MINUTE;
          tookEffect();
        },
      }),
      'let an hour pass': step({
        weight: 0.5,
        run() {
          world.time += 60 * MINUTE;
          tookEffect();
        },
      }),
    },
  }),
});
