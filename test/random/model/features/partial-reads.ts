// `readAt`, between two steps and across later ones.
import { readAt } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { Hold } from '../harness/held-read.js';
import { anyOf, expectMatch, expectTrue } from '../harness/match.js';
import type { State } from '../harness/model.js';
import { attemptAsync, type Outcome } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import { ask, drawQuestion, type Asked, type Question } from './past-queries.js';

interface Running extends Asked {
  readonly hold: Hold;
  readonly outcome: Promise<Outcome>;
  /** The state that it reads, after each step so far. An erasure changes it. */
  readonly states: State[];
  stepsLeft: number;
}

export const partialReads = feature({
  name: 'partial reads',
  start(world, tookEffect) {
    const { model } = world;
    const running = new Set<Running>();

    /** @param states those that the answer may be of */
    function judge(asked: Asked, { code, value }: Outcome, states: readonly State[]): void {
      if (code !== undefined) return expectTrue('readAt fails', asked.mayFailWith(code), code);
      expectMatch('the result of readAt', value, anyOf(...states.map(asked.expected)));
      tookEffect();
    }

    async function read(question: Question & { readonly isByTime: boolean }): Promise<void> {
      const asked = ask(world, question);
      const time = question.isByTime ? asked.time : undefined;
      const offset = time === undefined ? asked.offset : model.offsetAt(time.getTime());
      judge(asked, await attemptAsync(() => readAt(asked.store as never, time ?? offset, asked.query)), [
        model.stateAt(offset),
      ]);
    }

    /** Has all tables and indexes, also those of projections and timers. */
    async function readAll(question: Question): Promise<void> {
      const { store, offset } = ask(world, question);
      await readAt(store as never, offset, (db) => world.checkView(db, offset));
    }

    function begin(question: Question & { readonly pauses: number; readonly steps: number }): void {
      const asked = ask(world, question);
      const hold = new Hold(question.pauses);
      const outcome = attemptAsync(() => hold.on(() => readAt(asked.store as never, asked.offset, asked.query)));
      running.add({ ...asked, hold, outcome, states: [model.stateAt(asked.offset)], stepsLeft: question.steps });
    }

    /** @param interruption the error with which the last step may have ended them */
    async function end(reads: readonly Running[], interruption?: string): Promise<void> {
      // A read that is still held must not show erased values. One that has gone on may have ended before the erasure.
      for (const { hold, states } of reads) if (hold.isHolding) states.splice(0, states.length - 1);
      for (const { hold } of reads) hold.release();
      for (const one of reads) {
        running.delete(one);
        const outcome = await one.outcome;
        if (interruption === undefined || outcome.code !== interruption) judge(one, outcome, one.states);
      }
    }

    return {
      steps: {
        'read parts of the past': step({
          weight: 2,
          // Later reads find the tables that earlier ones have cached.
          draw: (random) => [1, 2, 3, 4].map(() => ({ ...drawQuestion(random, world), isByTime: random.bool(0.3) })),
          async run(questions) {
            await Promise.all(questions.slice(0, 2).map(read));
            await readAll(questions[2]!);
            await read(questions[3]!);
          },
        }),
        'begin to read a part of the past': step({
          weight: 2,
          draw: (random) => ({ ...drawQuestion(random, world), pauses: random.below(6), steps: random.between(1, 3) }),
          run: begin,
        }),
      },
      async check() {
        for (const { states, offset } of running) states.push(model.stateAt(offset));
        await end([...running].filter((one) => one.stepsLeft-- === 0));
      },
      onRestored: () => end([...running], 'LineageChanged'),
      onClosed: () => end([...running], 'StoreClosed'),
      finish: () => end([...running]),
    };
  },
});
