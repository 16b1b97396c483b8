import { expect } from 'vitest';

import { fileLog } from '../../../src/storage/file/file-log.js';

/** Waits until the folder of a node has the batches that it has applied. A command resolves before they are written. */
export async function whenWritten(node: { readonly store: { readonly head: number } }, dir: string): Promise<void> {
  const { head } = node.store;
  await expect.poll(async () => (await fileLog({ dir }).inspect()).head).toBeGreaterThanOrEqual(head);
}
