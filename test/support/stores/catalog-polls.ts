import type { Stores } from 'memoir/stores';
import { expect, vi } from 'vitest';

import { FolderCatalog } from '../../../src/tenants/folders/folder-catalog.js';
import { PostgresCatalog } from '../../../src/tenants/postgres/postgres-catalog.js';
import { until } from './teams.js';

/** Waits until the only open set of stores has asked its catalog for due stores this many more times. */
export async function untilPolled(times: number): Promise<void> {
  using inFolders = vi.spyOn(FolderCatalog.prototype, 'poll');
  using inPostgres = vi.spyOn(PostgresCatalog.prototype, 'poll');
  await until(() => {
    const polls = [...inFolders.mock.settledResults, ...inPostgres.mock.settledResults];
    expect(polls.filter(({ type }) => type === 'fulfilled').length).toBeGreaterThanOrEqual(times);
  });
}

/** How often a store was opened, after two more polls. Closes the set, which waits for the stores that are opening. */
export async function openedAfterPolls(stores: Pick<Stores<never>, 'close' | 'stats'>): Promise<number> {
  await untilPolled(2);
  await stores.close();
  return stores.stats().opened;
}
