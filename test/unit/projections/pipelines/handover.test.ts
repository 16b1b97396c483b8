// What a store knows about the comparisons of a pipeline, and how it continues those of a check.
import { expect, it } from 'vitest';

import { FORK_LINK } from '../../../../src/corrections/merge/fork-link.js';
import { runStepsNow } from '../../../../src/platform/async/steps.js';
import { SYNC } from '../../../../src/platform/scheduling/pacer.js';
import { checkedLogOf } from '../../../../src/projections/building/log-input.js';
import { checkOfHead } from '../../../../src/projections/checks/check-input.js';
import { compareProjection } from '../../../../src/projections/checks/compare-projection.js';
import { handingOver } from '../../../../src/projections/checks/handover.js';
import { internalsOf } from '../../../../src/store/internals.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import {
  keyed,
  paymentStore,
  restartSearch,
  totalsOf,
  unseeded,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';

async function watched(pipe: Pipe) {
  const { store, pay } = paymentStore({ projections: [totalsOf(pipe)] });
  using fork = await store.fork();
  const parts = internalsOf(fork)[FORK_LINK]!.parent;
  const definition = parts.projector!.definitions[0]!;
  const handOver = (): void => {
    const log = checkedLogOf(parts.retained, SYNC);
    runStepsNow(handingOver(checkOfHead({ definition, owner: parts, source: parts, log }), compareProjection));
  };
  return { store, pay, handOver, watch: parts.projector!.watchOf(definition)! };
}

it('a pipeline is tested once one lasting subscription has had two batches with input', async () => {
  const { store, pay, watch } = await watched(keyed);
  pay('ada', 1, 2);
  restartSearch(store);
  pay('ada', 3);
  store.transact(() => {}, { evenEmpty: true });
  expect(watch.isTested).toBe(false);
  pay('ada', 4);
  restartSearch(store);
  pay('ada', 5);
  expect([watch.isTested, watch.hasFoundState]).toEqual([true, false]);
});

it('the batches before a handover count', async () => {
  const { store, pay, watch, handOver } = await watched(keyed);
  for (const sum of [1, 2]) {
    pay('ada', sum);
    restartSearch(store);
  }
  expect(watch.isTested).toBe(false);
  handOver();
  expect(watch.isTested).toBe(true);
});

it('the first transaction after a handover is checked, and the rows stay readable', async () => {
  const { store, pay, watch, handOver } = await watched(unseeded);
  pay('ada', 1);
  restartSearch(store);
  handOver();
  expect(errorOf(() => pay('ada', 2))).toMatchObject({ reason: 'HiddenState' });
  expect([watch.isTested, watch.hasFoundState, store.now().totals.get('ada')?.sum]).toEqual([false, true, 1]);
});
