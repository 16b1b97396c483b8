import * as t from 'io-ts';

import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { getTimer, listTimers, MemoirError, retryTimer, schedule, unschedule } from '../../../../src/entries/index.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { feature } from '../harness/feature.js';
import { sortBy, type Draft, type ModelTimer, type ModelTimers } from '../harness/model.js';
import { statement, step } from '../harness/part.js';
import type { Tx } from '../harness/store-types.js';
import { MINUTE } from '../harness/world.js';
import { eventTypes, STREAMS } from './events.js';
import { KEYS, TEXTS } from './rows.js';

const NEW_RELEASES = ['migrations', 'added tables', 'online rebuilds', 'standard schemas'];
const TIMER_KEYS = ['t1', 't2', 't3'];

const noted = (no: number) => ({ no, person: KEYS.people[0]!, text: '', amount: 1 });

const note = commandOn({}, eventTypes)(
  t.strict({ no: t.number, isRejected: t.boolean }),
  (tx, { no, isRejected }) => {
    tx.emit('Noted', noted(no));
    if (isRejected) throw new Rejection('Unwanted', 'as asked');
  },
  { personal: [], allow: true },
);

const inOrder = (all: ModelTimers) => sortBy(Object.values(all), 'at', 'order') as ModelTimer[];

/** Undefined for the `tx` of a store. */
const draftOf = (tx: Tx) => tx['draft'] as Draft | undefined;

function nextTime({ at, repeat }: ModelTimer, now: number): number | undefined {
  if (typeof repeat !== 'number') return repeat === undefined ? undefined : now + MINUTE;
  let next = at;
  while (next <= now) next += repeat;
  return next;
}

export const timers = feature({
  name: 'timers',
  start(world, tookEffect) {
    const { model, transactions } = world;
    let drawn = 0;
    let order = 0;
    /** A closed store does not wake up for manual timers. */
    const isAutomatic = world.kind === 'one of many';

    const dueAt = (now: number) => inOrder(model.last.timers).filter(({ at, isParked }) => at <= now && !isParked);

    function setTimer(draft: Draft, timer: ModelTimer): void {
      const old = draft.timers[timer.key];
      const isSameJob = old?.repeat !== undefined && old.repeat === timer.repeat;
      draft.setTimer(timer.key, isSameJob ? { ...timer, at: old.at } : timer);
    }

    function expectFired(timer: ModelTimer, offset: number, now: number): void {
      const { key, at, stream, input } = timer;
      const data = input === undefined ? timer.data : noted(input.no);
      const body = (draft: Draft): void => {
        const position = stream === undefined ? undefined : draft.tx.stream(stream).head + 1;
        if (input?.isRejected !== true) draft.events.push({ type: 'Noted', data, stream, position });
        const next = nextTime(timer, now);
        draft.setTimer(key, next === undefined ? undefined : { ...timer, at: next, order: ++order });
      };
      const outcome = input?.isRejected === true && { outcome: 'rejected', code: 'Unwanted' };
      const firing = { timer: { key, at, ...(input && { command: 'note' }) }, ...outcome };
      const meta = world.kind === 'state machine' ? undefined : { ...timer.meta, ...firing };
      transactions.expectCommit({ value: { offset, result: undefined } }, { now: world.time, meta, body });
    }

    function expectParked(timer: ModelTimer, offset: number): void {
      transactions.adoptUpTo(offset - 1);
      const draft = model.begin(world.time);
      draft.setTimer(timer.key, { ...timer, isParked: true });
      model.append(draft.toEntry({ found: model.last.state, state: model.last.state }));
    }

    /** A new release would be refused while a timer waits whose function it lacks. */
    const unknownRepeat = () => (NEW_RELEASES.some((name) => world.features.has(name)) ? 'soon' : 'unknown');

    function expectDone(timer: ModelTimer, offset: number, now: number): void {
      (timer.repeat === 'unknown' ? expectParked : expectFired)(timer, offset, now);
      tookEffect();
    }

    async function fire(minutes: number): Promise<void> {
      world.time += minutes * MINUTE;
      const now = world.kind === 'state machine' ? Math.max(world.time, model.last.at) : world.time;
      const due = dueAt(now);
      await world.deployment.fireTimers();
      await world.catchUp();
      const batches = [...transactions.appended.values()].filter(
        ({ offset, meta }) => offset > model.head && ('timer' in meta || 'parkedTimer' in meta),
      );
      expectMatch('the number of timers that were due', batches.length, due.length);
      for (const [i, timer] of due.entries()) expectDone(timer, batches[i]!.offset, now);
    }

    return {
      options: () => ({
        events: eventTypes,
        repeats: { soon: (after: Date) => after.getTime() + MINUTE },
        ...(world.kind !== 'state machine' && (isAutomatic ? { clockJumpMax: Infinity } : { timers: 'manual' })),
      }),
      commands: { note },
      timerCommands: { note },
      adopt({ offset, meta }) {
        if (!isAutomatic || !('timer' in meta || 'parkedTimer' in meta)) return false;
        const [timer] = dueAt(world.time);
        expectTrue('a timer fires that is not due', timer !== undefined, meta);
        expectDone(timer, offset, world.time);
        return true;
      },
      statements: {
        schedule: statement({
          weight: 3,
          draw: (random) => ({
            data: { no: --drawn, person: random.pick(KEYS.people), text: random.pick(TEXTS), amount: 1 },
            key: random.pick(TIMER_KEYS),
            at: world.time + random.between(-1, 3) * MINUTE,
            meta: { note: random.pick(TEXTS) },
            ...(random.bool(0.6) && { stream: random.pick(STREAMS) }),
            ...(random.bool(0.4) && { repeat: random.pick([2 * MINUTE, 'soon', unknownRepeat()]) }),
          }),
          run(tx, timer) {
            const draft = draftOf(tx);
            if (draft !== undefined) return setTimer(draft, { ...timer, isParked: false, order: ++order });
            const { data, ...options } = structuredClone(timer);
            schedule(tx as never, 'Noted', data as never, options);
            world.share([data, options], 'argument');
          },
        }),
        'schedule a command': statement({
          weight: 2,
          draw: (random) => ({
            input: { no: --drawn, isRejected: random.bool(0.3) },
            key: random.pick(TIMER_KEYS),
            at: world.time + random.between(-1, 3) * MINUTE,
            meta: { note: random.pick(TEXTS) },
            ...(random.bool(0.3) && { repeat: 3 * MINUTE }),
          }),
          run(tx, timer) {
            const draft = draftOf(tx);
            if (draft !== undefined) return setTimer(draft, { ...timer, data: {}, isParked: false, order: ++order });
            const { input, ...options } = structuredClone(timer);
            schedule(tx as never, note, input, options);
            world.share([input, options], 'argument');
          },
        }),
        unschedule: statement({
          weight: 0.5,
          draw: (random) => random.pick(TIMER_KEYS),
          run: (tx, key) => (draftOf(tx) ? draftOf(tx)!.setTimer(key, undefined) : unschedule(tx as never, key)),
        }),
        'retry a timer': statement({
          weight: 0.5,
          draw: (random) => random.pick(TIMER_KEYS),
          run(tx, key) {
            const draft = draftOf(tx);
            if (draft === undefined) return retryTimer(tx as never, key);
            const timer = draft.timers[key];
            if (timer?.isParked === true) draft.setTimer(key, { ...timer, isParked: false, order: ++order });
          },
        }),
        'read a timer': statement({
          weight: 0.5,
          draw: (random) => random.pick(TIMER_KEYS),
          run: (tx, key) => (draftOf(tx) ? draftOf(tx)!.timers[key] : getTimer(tx as never, key))?.at,
        }),
      },
      steps: { 'fire timers': step({ weight: 4, draw: (random) => random.below(3), run: fire }) },
      checkView(db, offset) {
        const found = world.share(listTimers(db as never), 'copy');
        expectMatch(
          'the timers',
          found.map(({ parked, type: _type, command: _command, ...timer }) => ({
            ...timer,
            isParked: parked !== undefined,
          })),
          inOrder((model.entries[offset] ?? model.last).timers).map(({ order: _order, ...timer }) => timer),
        );
      },
      expectsError: (error) => error instanceof MemoirError && error.reason === 'TimerParked',
    };
  },
});
