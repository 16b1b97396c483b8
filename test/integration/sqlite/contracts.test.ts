import { randomUUID } from 'node:crypto';
import { join } from 'node:path';

import { blockStoreContract } from '../../support/logs/block-store-contract.js';
import { testByteLog } from '../../support/logs/byte-log-contract.js';
import { useRecipe } from './recipe.js';

const { dir, connect, sqliteLog } = useRecipe();

blockStoreContract('SQLite', () => Promise.resolve({ open: (log) => connect(join(dir, `${log}.db`)) }));

testByteLog('a log in SQLite', {
  secondWriter: 'fence',
  create() {
    const log = sqliteLog(join(dir, `${randomUUID()}.db`));
    return Promise.resolve({ open: () => log.open() });
  },
});
