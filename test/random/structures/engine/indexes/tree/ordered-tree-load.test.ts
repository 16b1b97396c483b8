import { expect, it } from 'vitest';

import { checkTree } from '../../../../../../src/engine/consistency/check-tree.js';
import { EntryArray } from '../../../../../../src/engine/indexes/tree/entry-array.js';
import { encodePrefix } from '../../../../../../src/engine/indexes/tree/key-prefix.js';
import { OrderedTree } from '../../../../../../src/engine/indexes/tree/ordered-tree.js';

it('a tree is complete after more inserts than it can hold as pending', () => {
  const count = 2 ** 21 + 1000;
  const tree = new OrderedTree({
    fullKey: (ref) => [ref],
    encodePrefix: (ref, skip, into) => encodePrefix([ref], false, 0x00, into, skip),
  });
  // Inserts each number once, in a scattered order.
  for (let i = 0, ref = 0; i < count; i++, ref = (ref + 1_000_003) % count) tree.insert(ref, i);

  expect(tree.size).toBe(count);
  const position = { leaf: 0, at: 0 };
  for (const low of [0, 1, 127, 1_000_000, count - 1]) {
    tree.seek({ parts: [low], side: -1, isPrefix: false }, position);
    expect(tree.refAt(position)).toBe(low);
  }
  const taken = new EntryArray(1);
  for (let ref = 0; ref < count; ref += 999) tree.remove(ref, taken);
  checkTree(tree);
  expect(tree.size).toBe(count - Math.ceil(count / 999));
});
