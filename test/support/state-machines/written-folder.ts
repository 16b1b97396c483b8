import { expect } from 'vitest';

import { fileLog, type FileLogPlan } from '../../../src/entries/log-file.js';

/** Waits until the folder of a node has the batches that it has applied. A command resolves before they are written. */
export async function whenWritten(
  node: { readonly store: { readonly head: number } },
  folder: string | FileLogPlan,
): Promise<void> {
  const { head } = node.store;
  const log = typeof folder === 'string' ? fileLog({ dir: folder }) : folder;
  await expect.poll(async () => (await log.inspect()).head).toBeGreaterThanOrEqual(head);
}
