import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { sessionTables } from 'memoir/server';

import { tables } from './model';

function open() {
  const log = fileLog({ dir: process.env.DATA_DIR ?? 'data' });
  return openStore({ tables: { ...tables, ...sessionTables() }, log });
}

// Next.js loads this module for each bundle, and again after an edit. They all share one store.
const shared = globalThis as { taskStore?: ReturnType<typeof open> | undefined };

/** Opens the store at the first request, because the workers of `next build` load this module, too. */
export function getStore() {
  shared.taskStore ??= open().catch((error: unknown) => {
    shared.taskStore = undefined;
    throw error;
  });
  return shared.taskStore;
}
