import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../folders/temporary-folders.js';
import { BlockMedium } from '../logs/memory-block-store.js';
import { Ledger } from './ledger.js';

export function ledgerInFolder(): Ledger {
  const dir = testFolder();
  return new Ledger(() => fileLog({ dir, fsync: 'never', segmentBytes: 16_000 }));
}

export function ledgerInDatabase(): Ledger {
  const medium = new BlockMedium();
  return new Ledger(() => sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' }));
}
