// `timeline`: at changes and at intervals, up to an offset and live, while later steps run.
import { timeline, type TimelinePoint } from '../../../../src/entries/index.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import { feature } from '../harness/feature.js';
import { Hold } from '../harness/held-read.js';
import { expectMatch, expectTrue, matches } from '../harness/match.js';
import type { Model } from '../harness/model.js';
import { attemptAsync, until, type Outcome } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import { MINUTE, type World } from '../harness/world.js';
import { ask, drawQuestion, type Asked } from './past-queries.js';

type Point = TimelinePoint<unknown>;

interface Running extends Asked {
  /** Undefined if it goes on live. */
  readonly to: number | undefined;
  readonly every: number | undefined;
  readonly hold: Hold;
  readonly points: Point[];
  /** It is held until this many steps have run. */
  stepsLeft: number;
  /** The clock was set back, so later batches can be dated before its points. */
  hasLateBatches: boolean;
  outcome?: Outcome;
}

const drawTimeline = (random: TestRandom, world: World) => ({
  ...drawQuestion(random, world),
  isLive: random.bool(0.7),
  minutes: random.pick([0, 0, 2, 15]),
  pauses: random.below(20),
  steps: random.below(3),
});

function atChanges(model: Model, { offset: from, to = model.head, expected, points }: Running): Point[] {
  const all = model.entries.map(({ at, state }, offset) => ({ offset, at, value: expected(state) }));
  const changes = all.slice(from + 1, to + 1).filter(({ offset, value }) => !matches(value, all[offset - 1]!.value));
  // The batch of the first state may be gone, and its time with it.
  return [{ ...all[from]!, ...(points[0] && { at: points[0].at }) }, ...changes];
}

/** A live timeline must have a point once there is a later batch. Until then, it may wait for the clock. */
function atIntervals(model: Model, { time, to, every, expected, points, hasLateBatches }: Running, now: number) {
  const found: Point[] = [];
  const isDue = (at: number): boolean =>
    to === undefined ? at < model.last.at || (found.length < points.length && at < now) : at <= model.entries[to]!.at;
  for (let at = time!.getTime(); isDue(at); at += every!) {
    const shown = hasLateBatches ? points[found.length]?.offset : undefined;
    const offset = Math.min(model.offsetAt(at), to ?? Infinity, shown ?? Infinity);
    found.push({ offset, at, value: expected(model.stateAt(offset)) });
  }
  return found;
}

export const timelines = feature({
  name: 'timelines',
  start(world, tookEffect) {
    const { model } = world;
    const running = new Set<Running>();
    let latest = world.time;
    let isErased = false;

    function begin({ isLive, minutes, pauses, steps, ...question }: ReturnType<typeof drawTimeline>): void {
      const asked = ask(world, question);
      const to = isLive ? undefined : model.head;
      const every = minutes > 0 && asked.time !== undefined ? minutes * MINUTE : undefined;
      const hold = new Hold(pauses);
      const one: Running = { ...asked, to, every, hold, points: [], stepsLeft: steps, hasLateBatches: false };
      const options = { from: every ? asked.time! : asked.offset, ...(!isLive && { to }), ...(every && { every }) };
      const points = timeline(asked.store as never, asked.query, options as never);
      const follow = () => points.forEach((point) => one.points.push(world.share(point)));
      void attemptAsync(() => hold.on(follow)).then((outcome) => (one.outcome = outcome));
      running.add(one);
    }

    async function judge(one: Running): Promise<void> {
      const expected = () => (one.every === undefined ? atChanges(model, one) : atIntervals(model, one, latest));
      const count = one.to === undefined ? expected().length : Infinity;
      one.hold.release();
      await until('a timeline has its points', () => one.outcome !== undefined || one.points.length >= count);
      const { outcome, points } = one;
      if (outcome !== undefined) running.delete(one);
      if (outcome?.code !== undefined) expectTrue('a timeline fails', one.mayFailWith(outcome.code), outcome);
      else expectTrue('a live timeline ends', outcome === undefined || one.to !== undefined, outcome);
      expectMatch('the points of a timeline', points, outcome?.code ? expected().slice(0, points.length) : expected());
      tookEffect();
    }

    /** Ends all. Their new points are not compared, since the model no longer has the states that they are of. */
    async function interrupt(isExpected: (outcome: Outcome) => boolean): Promise<void> {
      const held = [...running].filter(({ hold }) => hold.isHolding).map((one) => [one, one.points.length] as const);
      for (const { hold } of running) hold.release();
      for (const one of running) {
        await until('a timeline ends', () => one.outcome !== undefined);
        const { code } = one.outcome!;
        const isOwnEnd = code === undefined ? one.to !== undefined : one.mayFailWith(code);
        expectTrue('the end of a timeline', isOwnEnd || isExpected(one.outcome!), one.outcome);
        tookEffect();
      }
      running.clear();
      for (const [{ points, outcome }, count] of held)
        if (outcome!.code === 'LineageChanged')
          expectMatch('the points after an interruption', points.slice(count), []);
    }

    return {
      steps: { 'begin a timeline': step({ weight: 2, draw: (random) => drawTimeline(random, world), run: begin }) },
      async check() {
        if (isErased) await interrupt(({ code, reason }) => code === 'LineageChanged' && reason === 'HistoryErased');
        isErased = false;
        latest = Math.max(latest, world.time);
        for (const one of running) one.hasLateBatches ||= world.time < latest;
        const due = [...running].filter((one) => one.stepsLeft-- <= 0);
        for (const { hold } of due) hold.release();
        for (const one of due) await judge(one);
      },
      onErased: () => void (isErased = true),
      onRestored: () => interrupt(({ code }) => code === 'LineageChanged'),
      onClosed: () => interrupt(({ code }) => code === undefined || code === 'StoreClosed'),
    };
  },
});
