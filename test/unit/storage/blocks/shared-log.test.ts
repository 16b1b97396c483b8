import { expect, it } from 'vitest';

import { sharedLog, type SharedLogOptions } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

it.each([
  ['writers', 'two'],
  ['address', 'x'.repeat(2000)],
  ['takeoverMs', 0],
  ['takeoverMs', Infinity],
  ['timeoutMs', '30'],
  ['timeoutMs', Infinity],
])('refuses the option %s with the value %j', (path, value) => {
  const options = { name: 'log', [path]: value } as SharedLogOptions;
  const create = () => sharedLog(() => Promise.resolve(new BlockMedium().open()), options);
  expect(create).toThrow(expect.objectContaining({ code: 'OptionInvalid', path }));
});
