import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { difference, rowsOf, type State } from '../harness/model.js';
import { nextTurn, until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import { MINUTE } from '../harness/world.js';

export const dueSessions = (state: State, at: number): string[] =>
  rowsOf(state, 'sessions')
    .filter((row) => row['until'] !== null && Number(row['until']) <= at)
    .map((row) => row['id'] as string);

export const expiry = feature({
  name: 'expiry',
  settings: (random) => ({ expiry: random.pick(['transactions', 'timer']) }),
  start(world, tookEffect, settings) {
    world.model.expiring.add('sessions');
    world.model.expiresByTimer = settings.expiry === 'timer';
    const pass = (minutes: number): void => void (world.time += minutes * MINUTE);
    const hasDueRows = (): boolean =>
      difference(world.model.last.state, world.model.begin(world.time).state).some(
        ({ table, key, after }) => after === undefined && world.writer.now()[table]!.has(key),
      );
    return {
      tables: (plans) => void (plans['sessions']!.options['expires'] = 'until'),
      options: () => ({ ...settings, clockJumpMax: Infinity }),
      atBegin(draft) {
        for (const key of dueSessions(draft.state, draft.at)) {
          draft.remove('sessions', key);
          tookEffect();
        }
      },
      steps: {
        wait: step({ weight: 3, draw: (random) => random.between(1, 4), run: pass }),
        'wait for the timer': step({
          draw: (random) => random.between(0, 4),
          async run(minutes) {
            pass(minutes);
            world.timers.fire();
            await nextTurn();
            // Here, the alarm of timers has gone off, too. This waits for their batches.
            if (world.kind === 'one of many' && world.features.has('timers')) await world.writer.fireTimers();
            if (settings.expiry !== 'timer' || world.kind === 'state machine') return;
            await until('the timer deletes expired rows', () => !hasDueRows());
            await world.settle();
            expectMatch('expired rows', dueSessions(world.model.last.state, world.time), []);
          },
        }),
      },
    };
  },
});
