import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { createStore, MemoirError, readSnapshot, type VerifiedSnapshot } from '../../../../../src/entries/index.js';
import { events, mailsTo, settle, tables } from '../../../../support/effects/mail-effects.js';
import { runs } from '../../../../support/setup/runs.js';

/** Further attempts after the first. */
const RETRIES = 1;

/** A delivery in the naive model: a list of them in the order of their events. */
interface Expected {
  readonly id: string;
  readonly stream: string | undefined;
  attempts: number;
  isParked: boolean;
}

type Step =
  | { readonly type: 'emit'; readonly stream: string | undefined }
  | { readonly type: 'succeed' | 'fail' | 'retry' | 'skip'; readonly which: number }
  | { readonly type: 'reopen' };

/** A store whose handlers end when the test says so. */
class Subject {
  readonly running = new Map<string, { readonly succeed: () => void; readonly fail: () => void }>();
  store = this.#create();

  #create(options: { readonly snapshot?: VerifiedSnapshot; readonly lineage?: string } = {}) {
    const mails = mailsTo(
      (id) =>
        new Promise<void>((resolve, reject) => {
          expect(this.running.has(id)).toBe(false);
          const end = (act: () => void) => () => {
            this.running.delete(id);
            act();
          };
          this.running.set(id, { succeed: end(resolve), fail: end(() => reject(new Error('no'))) });
        }),
      { retry: { times: RETRIES, firstMs: 0 }, concurrency: 1000 },
    );
    const onError = (error: unknown) => {
      if (!(error instanceof MemoirError) || error.reason !== 'EffectFailed') throw error;
    };
    return createStore({ tables, events, effects: [mails], onError, ...options });
  }

  async reopen() {
    const { store } = this;
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    store.close();
    this.running.clear();
    this.store = this.#create({ snapshot, lineage: store.lineage });
  }
}

/** The deliveries that can run: the first of each stream, unless it is parked, and all without a stream. */
const runnable = (all: readonly Expected[]) =>
  all.filter(
    ({ stream, isParked }, i) =>
      !isParked && (stream === undefined || !all.slice(0, i).some((other) => other.stream === stream)),
  );

async function take(step: Step, subject: Subject, all: Expected[], nextId: () => string) {
  const { effects } = subject.store;
  if (step.type === 'emit') {
    const { stream } = step;
    const id = nextId();
    subject.store.transact((tx) => tx.emit('Opened', { id }, stream === undefined ? {} : { stream }));
    all.push({ id, stream, attempts: 0, isParked: false });
  } else if (step.type === 'reopen') {
    await subject.reopen();
    for (const delivery of all) if (!delivery.isParked) delivery.attempts = 0;
  } else if (step.type === 'succeed' || step.type === 'fail') {
    const candidates = runnable(all);
    const delivery = candidates[step.which % candidates.length];
    if (delivery === undefined) return;
    subject.running.get(delivery.id)![step.type]();
    if (step.type === 'succeed') all.splice(all.indexOf(delivery), 1);
    else delivery.isParked = ++delivery.attempts > RETRIES;
  } else {
    const candidates = all.filter(({ isParked }) => isParked);
    const delivery = candidates[step.which % candidates.length];
    if (delivery === undefined) return;
    const { key } = effects.parked().find(({ event }) => event.data['id'] === delivery.id)!;
    await effects[step.type](key);
    if (step.type === 'skip') all.splice(all.indexOf(delivery), 1);
    else Object.assign(delivery, { attempts: 0, isParked: false });
  }
}

const which = fc.nat(20);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ type: fc.constant('emit'), stream: fc.constantFrom('a', 'b', undefined) }) },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('succeed'), which }) },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('fail'), which }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constantFrom('retry', 'skip'), which }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('reopen') }) },
);

describe('an effect', () => {
  it('runs what a naive model says, whatever fails, and after each restart', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 25 }), async (steps) => {
        const subject = new Subject();
        const all: Expected[] = [];
        let last = 0;
        for (const one of steps) {
          await take(one, subject, all, () => `t${++last}`);
          // The second one begins after the timer of a retry.
          await settle();
          await settle();
          const { effects } = subject.store;
          const idsOf = (deliveries: ReturnType<typeof effects.due>) => deliveries.map(({ event }) => event.data['id']);
          expect([...subject.running.keys()].toSorted()).toEqual(
            runnable(all)
              .map(({ id }) => id)
              .toSorted(),
          );
          expect(idsOf(effects.parked())).toEqual(all.filter(({ isParked }) => isParked).map(({ id }) => id));
          expect(idsOf(effects.due())).toEqual(all.filter(({ isParked }) => !isParked).map(({ id }) => id));
          expect(subject.store.stats().effects).toMatchObject([
            { due: effects.due().length, parked: effects.parked().length, oldest: effects.due()[0]?.at },
          ]);
        }
        subject.store.close();
      }),
      { numRuns: runs(60) },
    );
  });
});
