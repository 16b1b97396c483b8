import { expect, it, vi } from 'vitest';

import { Cancellation, onAbort } from '../../../../src/platform/async/abort.js';

it('calls each remaining listener of a cancellation once', () => {
  const cancellation = new Cancellation();
  const [staying, leaving] = [vi.fn(), vi.fn()];
  onAbort(cancellation, staying);
  onAbort(cancellation, leaving)();
  cancellation.abort();
  cancellation.abort();
  expect([cancellation.aborted, staying.mock.calls.length, leaving.mock.calls.length]).toEqual([true, 1, 0]);
});
