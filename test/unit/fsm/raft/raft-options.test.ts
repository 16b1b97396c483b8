import { expect, it } from 'vitest';

import { raftdOptionsOf } from '../../../../src/fsm/raft/raft-options.js';

it.each([
  [{}, { snapshotEvery: 8192, snapshotEveryMax: 65_536 }],
  [{ snapshotEvery: 8192 }, { snapshotEvery: 8192, snapshotEveryMax: 8192 }],
])('lets raftd choose the interval of snapshots only by default: %j', (given, expected) => {
  expect(JSON.parse(raftdOptionsOf({ id: 'a', dir: 'a', ...given }))).toMatchObject(expected);
});
