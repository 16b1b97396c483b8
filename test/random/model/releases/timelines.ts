// A live timeline in each process, while other releases write and erase.
import { timeline } from '../../../../src/entries/index.js';
import { expectMatch } from '../harness/match.js';
import { attemptAsync, until, type Outcome } from '../harness/outcome.js';
import type { Dice } from './dice.js';
import { drawQuery, pointsOf, type PastQuery } from './past-queries.js';
import type { Process, World } from './world.js';

interface Running {
  readonly query: PastQuery;
  readonly from: number;
  readonly points: unknown[];
  outcome?: Outcome;
}

export class Timelines {
  readonly #running = new WeakMap<Process, Running>();

  constructor(readonly world: World) {}

  async check(dice: Dice): Promise<void> {
    for (const process of this.world.running) {
      const running = this.#running.get(process);
      if (running === undefined) this.#begin(process, dice);
      else if (!this.world.mayStop(process)) await this.#judge(process, running);
    }
  }

  #begin(process: Process, dice: Dice): void {
    const query = drawQuery(this.world, process, dice);
    const running: Running = { query, from: this.world.model.head, points: [] };
    const points = timeline(process.store as never, query.run, { from: running.from });
    const follow = () => points.forEach(({ offset, value }) => running.points.push({ offset, value }));
    void attemptAsync(follow).then((outcome) => (running.outcome = outcome));
    this.#running.set(process, running);
  }

  async #judge(process: Process, running: Running): Promise<void> {
    const { model, effects } = this.world;
    const { query, from, points } = running;
    if (model.batches.slice(from).some(({ meta }) => meta['erases'] !== undefined)) {
      await until('an erasure ends a timeline', () => running.outcome !== undefined);
      expectMatch('the end of a timeline', running.outcome!.reason ?? running.outcome, 'HistoryErased');
      this.#running.delete(process);
      return void effects.push('an erasure ends a timeline');
    }
    const expected = pointsOf(query, from, model.head);
    await until('a timeline has its points', () => running.outcome !== undefined || points.length >= expected.length);
    expectMatch('a live timeline', running.outcome ?? points, expected);
    if (points.length > 1) effects.push('a timeline goes on live');
  }
}
