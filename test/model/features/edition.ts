// The edition. Other features run as they do without it; those that leave out a required option turn off that rule.
import { readStale } from '../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG, WRITABLE } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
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
    const { code } = attempt(() => store.changes({ after: null }));
    expectMatch('the refusal of a subscription', code, world.is(ON_A_LOG) ? 'DefinitionInvalid' : undefined);
  }
}

export const edition = feature({
  name: 'edition',
  kinds: WRITABLE,
  start(world, tookEffect) {
    const { transactions, features } = world;
    const subscribes = features.has('subscriptions') || features.has('named consumers');
    let empties = 0;
    return {
      options: () => ({
        edition: 2027,
        requireStableRows: true,
        requireFreshProjections: true,
        hideErased: true,
        requireRetain: false,
        requireEnvironment: false,
        // The subscribers of a read-only store start while the log is empty, and so has no environment.
        requireSubscriptionEnvironment: !(subscribes && world.kind === 'read-only'),
        ...(subscribes && { environment: 'production' }),
        requirePersonal: features.has('personal fields'),
      }),
      steps: {
        'break the rules': step({
          overlaps: true,
          draw: (random) => drawKey(random, world, 'people'),
          run(key) {
            readAfterWrite(world, key);
            if (!subscribes && !features.has('effects')) subscribeWithoutEnvironment(world);
            transactions.track(
              () => world.deployment.transact((tx) => tx['people']!.update(key, { mail: undefined }), {}),
              (outcome) => {
                if (outcome.code === 'RowNotFound') return;
                expectMatch('the refusal of a patch', outcome.reason, 'UndefinedInPatch');
                tookEffect();
              },
            );
          },
        }),
        'write nothing with an id': step({
          overlaps: true,
          run() {
            const id = `empty${empties++}`;
            transactions.send({ calls: [] }, { id }, (outcome, prediction) => {
              expectTrue('an empty transaction is not recorded', outcome.value?.appended !== false, outcome);
              transactions.expectCommit(outcome, { ...prediction, id });
              tookEffect();
            });
          },
        }),
      },
      checkView(db) {
        // That feature sets `freezeRows` itself.
        if (features.has('a modifying caller')) return;
        const rows = Object.keys(world.tables).flatMap((table) => [...db[table]!.scan()]);
        expectTrue('a row is not frozen', rows.every(Object.isFrozen), rows);
      },
    };
  },
});
