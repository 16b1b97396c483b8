import { expect, it } from 'vitest';

import { CommittedHeads, PendingHeads } from '../../../../src/snapshots/encoding/stream-heads.js';

it('does not mutate the map passed to reset, or a map returned by capture', () => {
  const heads = new CommittedHeads();
  const loaded = new Map([['a', 1]]);
  heads.reset(loaded);
  heads.set('a', 2);
  const captured = heads.capture();
  heads.set('a', undefined);
  expect([loaded.get('a'), captured.get('a'), heads.get('a'), heads.bytes]).toEqual([1, 2, undefined, 0]);
});

it('shows pending changes, however many, until they are committed or reverted', () => {
  const committed = new CommittedHeads();
  let offset = 1;
  const pending = new PendingHeads(committed, () => offset);
  committed.set('forgotten', 4);
  for (let i = 0; i < 5000; i++) pending.set(`job-${i}`, 1, 2);
  pending.set('forgotten', undefined, 3);
  expect([pending.get('job-0'), pending.get('forgotten')]).toEqual([1, undefined]);
  offset = 2;
  committed.set('job-0', 7);
  expect([pending.get('job-0'), pending.get('forgotten')]).toEqual([7, undefined]);
  pending.reset();
  expect(pending.get('forgotten')).toBe(4);
});
