// Writes the folder `deleted-history`, whose first segment still has the batches that `compact` has deleted.
import { rmSync } from 'node:fs';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { documentOptions, editUpTo } from '../../../../support/logs/edited-documents.js';

const dir = process.argv[2]!;
const store = await openStore({ ...documentOptions, log: fileLog({ dir }), clock: () => 1_700_000_000_000 });
await editUpTo(store, 10, 300);
await store.saveSnapshot();
await editUpTo(store, 15);
store.compact(8);
await store.close();
rmSync(`${dir}/lock-1`);
