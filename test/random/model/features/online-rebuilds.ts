// Every release builds its projections after it has opened. One step also writes, and reopens, during such a build.
import { count, groupBy } from '../../../../src/entries/folds.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG } from '../harness/kinds.js';
import { expectMatch } from '../harness/match.js';
import { rowsOf } from '../harness/model.js';
import { step } from '../harness/part.js';
import { drawScript } from './rows.js';

export const onlineRebuilds = feature({
  name: 'online rebuilds',
  kinds: ON_A_LOG,
  start(world, tookEffect) {
    let release = 0;
    let waitsAtOpening = true;
    const measure = (): string => (release % 2 === 0 ? 'even' : 'odd');

    const countIn = (db: object): number => {
      const { census } = db as { census: { scan(): Iterable<Record<string, unknown>> } };
      return [...census.scan()].reduce((sum, row) => sum + Number(row[measure()]), 0);
    };

    async function waitForBuilds(): Promise<void> {
      const isBuilding = world.writer.stats().rebuilds !== undefined;
      await world.writer.waitForRebuilds();
      await world.catchUp();
      if (isBuilding) world.derivedFrom = world.writer.head;
    }

    return {
      options: ({ people }) => ({
        rebuild: 'online',
        projections: [
          groupBy({ name: 'census', of: { people }, by: 'city', measures: { [measure()]: count() } } as never),
        ],
      }),
      steps: {
        'write during a rebuild': step({
          draw: (random) => ({ script: drawScript(random, world), reopens: random.bool(0.3) }),
          async run({ script, reopens }) {
            waitsAtOpening = false;
            await world.reopen(() => release++);
            waitsAtOpening = true;
            if (world.writer.stats().rebuilds !== undefined) tookEffect();
            const counts: unknown[] = [];
            const next = (value: unknown): void => void counts.push(value);
            const live = world.writer.live(countIn).subscribe({ next, error: next });
            world.transactions.send(script);
            await (reopens ? world.reopen() : waitForBuilds());
            if (!reopens) expectMatch('the live census', counts.at(-1), world.writer.read(countIn));
            live.unsubscribe();
            world.derivedFrom = world.writer.head;
          },
        }),
      },
      onOpened: () => (waitsAtOpening ? waitForBuilds() : undefined),
      checkView(db, offset) {
        world.unlessStale(offset, () => {
          expectMatch('the census', countIn(db), rowsOf(world.model.stateAt(offset), 'people').length);
        });
      },
    };
  },
});
