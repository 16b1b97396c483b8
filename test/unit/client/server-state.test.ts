import { expect, it } from 'vitest';

import { CommandQueue } from '../../../src/client/command-queue.js';
import { includes, stateAfter } from '../../../src/client/server-state.js';

function stateAt(offset: number, lineage = 'a') {
  const start = { owner: '', served: [], hidden: {} };
  return stateAfter(undefined, { type: 'state', position: { lineage, offset }, token: '', start }, []);
}

it("knows that a state lacks another tab's command if it is no newer than the command's first request", () => {
  const queue = new CommandQueue(() => {});
  const command = queue.add({ name: 'vote', version: 1, input: 't1', at: 0 }, { resolve() {}, reject() {} });
  queue.takeUnanswered(0, stateAt(5).position);
  queue.takeUnanswered(1, stateAt(6).position);
  const states = [undefined, stateAt(4), stateAt(5), stateAt(6), stateAt(5, 'b')];
  expect(states.map((state) => includes(state, command, 'next'))).toEqual([false, false, false, undefined, undefined]);
});
