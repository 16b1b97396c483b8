import { pipeline, put } from 'memoir/folds';
import { finalize, map, scan } from 'rxjs';
import { expect, it } from 'vitest';

import { fakeNode, tables } from '../../../support/state-machines/replaced-machines.js';

it.each(['log', 'rows'] as const)('a pipeline from the %s subscribes again after an activation', async (from) => {
  const node = fakeNode();
  const open = new Set<symbol>();
  const numbers = pipeline({
    name: 'numbers',
    from,
    sources: { notes: tables.notes },
    tables: { numbers: tables.notes },
    pipe({ changes, saved }) {
      const subscription = Symbol();
      open.add(subscription);
      return changes.pipe(
        scan((n) => n + 1, saved.numbers.size),
        map((n) => put(saved.numbers, { id: String(n) })),
        finalize(() => open.delete(subscription)),
      );
    },
  });
  node.run('note', 'a', 'b');
  const projected = await node.store.project(numbers);
  const sizes: number[] = [];
  projected.live((db) => db.numbers.size).subscribe((size) => sizes.push(size));
  const before = [...open];
  await node.activate();
  node.run('note', 'c');
  await projected.waitFor(3);
  expect([before.length, open.size > 0, open.has(before[0]!)]).toEqual([1, true, false]);
  node.close();
  expect([sizes, open.size, node.errors]).toEqual([[2, 3], 0, []]);
});
