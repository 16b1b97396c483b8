import { describe, expect, it, vi } from 'vitest';

import { MemoirError } from '../../../../src/entries/index.js';
import type { LogPlan } from '../../../../src/log/byte-log.js';
import { HeadStatus } from '../../../../src/projections/past/head-status.js';
import type { ProjectionPast } from '../../../../src/projections/past/projection-past.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import type { FullParts } from '../../../../src/store/full-parts.js';
import { STORE_PARTS } from '../../../../src/store/store-reader.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { copyIn, open, REFUSED, type Release } from '../../../support/projections/changed-shapes.js';

const ALL_IN_MEMORY = { keep: { batches: 100 } };

function pastOf(store: object): ProjectionPast {
  return (store as { [STORE_PARTS](): { parts: FullParts } })[STORE_PARTS]().parts.projectionPast;
}

/** A log in which each release has written three items, after a batch for its rebuild if it needs one. */
async function writtenBy(...releases: readonly Release[]): Promise<LogPlan> {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' });
  for (const release of releases) {
    await using store = await open(log, release);
    for (const id of [0, 1, 2]) await store.transact((tx) => tx.items.put({ id, n: store.head }));
  }
  return log;
}

describe('the source of a table at an offset', () => {
  it('is memory while the row versions are there, and a replay before', async () => {
    await using store = await open(await writtenBy('first', 'first'), 'first');
    const past = pastOf(store);
    expect([past.sourceOf(6), past.sourceOf(6, 'copy'), past.sourceOf(6, 'items')]).toEqual(Array(3).fill('memory'));
    expect([past.sourceOf(1), past.sourceOf(1, 'copy'), past.sourceOf(1, 'items')]).toEqual(Array(3).fill('replay'));
  });

  it('is a replay where the batches of another release have made the row versions wrong', async () => {
    // As in version 0.10, the rebuild does not tell other releases to discard their rows.
    using _ = vi.spyOn(HeadStatus.prototype, 'wasInterrupted').mockReturnValue(false);
    await using store = await open(await writtenBy('first', 'newFieldAndFewerRows'), 'first', ALL_IN_MEMORY);
    const past = pastOf(store);
    expect([3, 5, store.head].map((offset) => past.sourceOf(offset, 'copy'))).toEqual(['memory', 'replay', 'memory']);
  });

  it('is a refusal with its reason where the log was written without the projection', async () => {
    await using store = await open(await writtenBy('noProjection'), 'first', ALL_IN_MEMORY);
    const past = pastOf(store);
    expect(past.sourceOf(2, 'copy')).toMatchObject({
      code: 'ProjectionStale',
      table: 'copy',
      offset: 2,
      message: expect.stringContaining(
        'its batch was written without the projection copy: read it at offset 4 or later',
      ),
    });
    expect([past.sourceOf(2), past.sourceOf(2, 'items'), past.sourceOf(4, 'copy')]).toEqual(Array(3).fill('memory'));
  });

  it('is a fold before the boundary of a recomputed past, even where the recorded rows are refused', async () => {
    await using store = await open(await writtenBy('noProjection'), 'first', {
      ...ALL_IN_MEMORY,
      projectionPast: 'recomputed',
    });
    const past = pastOf(store);
    const boundary = past.boundaries.get('copy')!;
    expect([past.sourceOf(boundary - 1, 'copy'), past.sourceOf(boundary, 'copy')]).toEqual(['fold', 'memory']);
    expect([past.sourceOf(2), past.sourceOf(2, 'items')]).toEqual(['memory', 'memory']);
    expect(past.sourceOf(2, 'copy', 0)).toMatchObject({ code: 'ProjectionStale' });
  });

  it('is the refusal of a restriction, which also applies to later views', async () => {
    await using store = await open(await writtenBy('first'), 'first', ALL_IN_MEMORY);
    const past = pastOf(store);
    const refusal = new MemoirError('ProjectionStale', 'restricted');
    using earlier = await store.asOf(1);
    past.restrict((check) => (table, offset) => {
      check(table, offset);
      if (offset === 1) throw refusal;
    });
    using later = await store.asOf(1);
    expect(past.sourceOf(1, 'copy')).toBe(refusal);
    expect(past.sourceOf(2, 'copy')).toBe('memory');
    expect([copyIn(earlier), copyIn(later)]).toEqual([[{ id: 0, n: 0 }], REFUSED]);
  });

  it('is the refusal of the parent before the origin of a fork, and throws when the fork is closed', async () => {
    await using store = await open(await writtenBy('noProjection', 'first'), 'first', ALL_IN_MEMORY);
    using fork = await store.fork();
    const past = pastOf(fork);
    expect(past.sourceOf(2, 'copy')).toMatchObject({ code: 'ProjectionStale', offset: 2 });
    expect([past.sourceOf(5, 'copy'), past.sourceOf(fork.head, 'copy')]).toEqual(['replay', 'memory']);
    fork.close();
    expect(() => past.sourceOf(2, 'copy')).toThrow(expect.objectContaining({ code: 'StoreClosed' }));
  });
});
