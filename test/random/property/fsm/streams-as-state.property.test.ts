import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { MemoirError } from '../../../../src/entries/index.js';
import { payingMachine, restoredFrom } from '../../../support/state-machines/paying-machine.js';
import { runs } from '../../../support/setup/runs.js';

const id = fc.constantFrom('a', 'ab', 'b');
const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ name: fc.constant('pay'), id, cents: fc.integer({ min: -3, max: 9 }) }) },
  { weight: 2, arbitrary: fc.record({ name: fc.constant('truncate'), id, before: fc.nat(5) }) },
  { weight: 3, arbitrary: fc.record({ name: fc.constantFrom('statement', 'last', 'floor', 'close'), id }) },
  { weight: 2, arbitrary: fc.record({ name: fc.constant('restore') }) },
);

interface Input {
  readonly id: string;
  readonly cents?: number;
  readonly before?: number;
}

/** The payments of each account, and the number of them that are truncated. */
class Model {
  readonly #streams = new Map<string, { cents: number[]; gone: number }>();

  /** Returns what is known of the answer. */
  apply(name: string, input: Input, isState: boolean): object {
    const stream = this.#streams.get(input.id) ?? { cents: [], gone: 0 };
    this.#streams.set(input.id, stream);
    const kept = stream.cents.slice(stream.gone);
    if (name === 'last') return { value: kept.at(-1) };
    if (name === 'floor') return { value: stream.gone + 1 };
    if (name === 'statement') return { status: 'accepted' };
    if (name === 'pay') {
      const value = kept.reduce((a, b) => a + b, input.cents!);
      if (value < 0) return { code: 'Overdrawn' };
      stream.cents.push(input.cents!);
      return { value };
    }
    const before = input.before ?? stream.cents.length + 1;
    if (!isState) return { code: 'OptionInvalid' };
    if (before > stream.cents.length + 1) return { code: 'RangeInvalid' };
    stream.gone = Math.max(stream.gone, before - 1);
    return { status: 'accepted' };
  }
}

it('a node with little history agrees with a model, and halts only for streams that are not state', async () => {
  const seen = { halts: 0, carried: 0, afterRestore: 0 };
  const steps = fc.array(step, { minLength: 10, maxLength: 40 });
  const prefix = fc.constantFrom('', 'a');
  const property = fc.property(steps, fc.nat(12), prefix, fc.nat(3), async (all, setupAt, start, batches) => {
    const create = (keep: unknown) => payingMachine({ streamsAsState: [start], keep });
    const [full, small] = [create('all'), create({ batches })];
    const model = new Model();
    let index = 0;
    const next = (data: Uint8Array) => ({ index: (index += 2), term: 1, data });
    for (const [i, { name, ...input }] of all.entries()) {
      if (i === setupAt) {
        for (const data of full.setupEntries({ at: i })) {
          const entry = next(data);
          expect(small.apply(entry)).toEqual(full.apply(entry));
          if (full.store.lastBatch()!.changes.length > 0) seen.carried++;
        }
      }
      if (name === 'restore') {
        await restoredFrom(small, small);
        continue;
      }
      const isState = i >= setupAt && (input as Input).id.startsWith(start);
      const entry = next(full.encode(name, input as never, { at: i }));
      const answer = full.apply(entry);
      expect(answer).toMatchObject(model.apply(name, input as Input, isState));
      const outcome = outcomeOf(() => small.apply(entry));
      if (outcome === 'NodeLocal' && !isState) {
        seen.halts++;
        await restoredFrom(full, small);
      } else expect(outcome).toEqual(answer);
      if (isState && small.store.retainedFrom > 1) seen.afterRestore++;
      expect(small.stateHash()).toBe(full.stateHash());
    }
    full.store.check();
  });
  await fc.assert(property, { numRuns: runs(200) });
  expect(Math.min(...Object.values(seen))).toBeGreaterThan(0);
});

function outcomeOf(apply: () => unknown): unknown {
  try {
    return apply();
  } catch (error) {
    if (error instanceof MemoirError && error.reason !== undefined) return error.reason;
    throw error;
  }
}
