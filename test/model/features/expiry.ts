import { platform } from '../../../src/platform/platform.js';
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf, type State } from '../harness/model.js';
import { nextTurn, until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import { MINUTE } from '../harness/world.js';

const { after } = platform;

export const dueSessions = (state: State, at: number): string[] =>
  rowsOf(state, 'sessions')
    .filter((row) => row['until'] !== null && Number(row['until']) <= at)
    .map((row) => row['id'] as string);

export const expiry = feature({
  name: 'expiry',
  settings: (random) => ({ expiry: random.pick(['transactions', 'timer']) }),
  start(world, tookEffect, settings) {
    /** Timers fire only in a step of their own, so that a program does the same each time. */
    const timers = new Set<() => void>();
    const manual: typeof after = (_, target, act) => {
      const fire = (): void => act(target);
      timers.add(fire);
      return () => timers.delete(fire);
    };
    Object.assign(platform, { after: manual });
    const pass = (minutes: number): void => void (world.time += minutes * MINUTE);
    const dueInStore = (): string[] =>
      world.writer.read((db) => dueSessions({ sessions: { ...[...db['sessions']!.scan()] } as never }, world.time));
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
            for (const fire of [...timers]) if (timers.delete(fire)) fire();
            await nextTurn();
            if (settings.expiry !== 'timer' || world.kind === 'state machine') return;
            await until('the timer deletes expired rows', () => dueInStore().length === 0);
            await world.settle();
            expectMatch('expired rows', dueSessions(world.model.last.state, world.time), []);
          },
        }),
      },
      dispose: () => void Object.assign(platform, { after }),
    };
  },
});
