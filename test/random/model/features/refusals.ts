// Mistakes that a store refuses.
import { readStale } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG, WRITABLE } from '../harness/kinds.js';
import { expectMatch } from '../harness/match.js';
import { attempt } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Tx } from '../harness/store-types.js';
import type { World } from '../harness/world.js';
import { drawKey } from './rows.js';

/** Moves a person to a new city, and then reads the projection of cities, if the store has it. */
function readAfterWrite(world: World, key: string): void {
  let hasMoved = false;
  const body = (tx: Tx): void => {
    hasMoved = false;
    const { cities, people } = tx;
    if (cities === undefined) return;
    people!.update(key, { city: 'Ur' });
    hasMoved = true;
    expectMatch(
      'the stale row of a new city',
      readStale(tx, () => cities.get('Ur')),
      undefined,
    );
    cities.get('Ur');
  };
  world.transactions.track(
    () => world.deployment.transact(body, {}),
    (outcome) => {
      if (hasMoved) expectMatch('the refusal of a read', outcome.reason, 'ReadAfterWrite');
    },
  );
}

function subscribeWithoutEnvironment(world: World): void {
  for (const store of world.stores) {
    const { code } = attempt(() => store.changes({ after: null, from: 'now' }));
    expectMatch('the refusal of a subscription', code, world.is(ON_A_LOG) ? 'DefinitionInvalid' : undefined);
    const withoutStart = attempt(() => store.changes({ after: null } as never));
    expectMatch('the refusal of a subscription without a start', withoutStart.code, 'OptionInvalid');
  }
}

export const refusals = feature({
  name: 'refusals',
  kinds: WRITABLE,
  start: (world, tookEffect) => ({
    steps: {
      'make mistakes': step({
        overlaps: true,
        draw: (random) => drawKey(random, world, 'people'),
        run(key) {
          readAfterWrite(world, key);
          if (!world.needsEnvironment) subscribeWithoutEnvironment(world);
          let hasMail = false;
          const patch = (tx: Tx): void => {
            hasMail = tx['people']!.get(key)?.['mail'] !== undefined;
            tx['people']!.update(key, { mail: undefined });
            // The model knows nothing of this transaction, so an accepted patch must not commit.
            tx['people']!.update('nobody', {});
          };
          world.transactions.track(
            () => world.deployment.transact(patch, {}),
            (outcome) => {
              const refusal = outcome.reason ?? outcome.code;
              expectMatch('the refusal of a patch', refusal, hasMail ? 'UndefinedInPatch' : 'RowNotFound');
              if (hasMail) tookEffect();
            },
          );
        },
      }),
    },
  }),
});
