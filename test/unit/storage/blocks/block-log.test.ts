import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { testByteLog } from '../../../support/logs/byte-log-contract.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

testByteLog('a shared log', {
  secondWriter: 'fence',
  create() {
    const medium = new BlockMedium();
    return Promise.resolve({ open: () => sharedLog(() => Promise.resolve(medium.open()), { name: 'test' }).open() });
  },
});
