import * as fc from 'fast-check';

import type { AnyBatch, AnyChange } from '../../../src/log/batch.js';
import type { BatchSelection } from '../../../src/log/history/batch-selection.js';
import { generate } from '../../../src/platform/runtime/generated-code.js';

export const canGenerate = generate('true', {}) === true;

export const selections = (tables: string[], events: string[]): fc.Arbitrary<BatchSelection> =>
  fc.record({
    tables: fc.option(fc.subarray(tables), { nil: undefined }),
    events: fc.subarray(events),
    withoutBefore: fc.subarray(tables),
    withoutMeta: fc.boolean(),
  });

/** Reduces a batch to what a reader with this selection may rely on. */
export function selectedIn(batch: AnyBatch, selection: BatchSelection): AnyBatch {
  const lacksBefore = ({ kind, table }: AnyChange) =>
    kind === 'update' && selection.withoutBefore?.includes(table) === true;
  const changes = batch.changes
    .filter(({ table }) => selection.tables?.includes(table) ?? true)
    .map((change) => (lacksBefore(change) ? { ...change, before: change.after } : change));
  const events = batch.events.filter(({ type }) => selection.events.includes(type));
  const { isFiltered: _, ...rest } = batch;
  if (selection.withoutMeta !== true && changes.length + events.length > 0) return { ...rest, changes, events };
  return { offset: batch.offset, at: batch.at, id: undefined, meta: {}, changes, events };
}
