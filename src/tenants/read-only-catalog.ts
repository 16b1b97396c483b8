import { MemoirError } from '../platform/errors.js';
import { platform } from '../platform/platform.js';
import type { Catalog, CatalogReader, Claim } from './catalog.js';

/** How often a reader checks that its open stores still exist, in ms. */
const CHECK_MS = 1000;

/** A catalog for `readOnly`. The process is a guest in each store, and no other process knows of it. */
export function readOnlyCatalog(reader: CatalogReader): Catalog {
  const refuse = (what: string) => (): Promise<never> =>
    Promise.reject(
      new MemoirError('LogRefused', `the stores are open with \`readOnly\`, so they cannot ${what}`, {
        isRetryable: false,
      }),
    );
  const nothing = (): Promise<undefined> => Promise.resolve(undefined);
  const claim = async (name: string): Promise<Claim | undefined> => {
    const found = await reader.find(name);
    const validUntil = platform.elapsed() + CHECK_MS;
    const isValid = (): boolean => platform.elapsed() < validUntil;
    return found && { ...found, isOwner: false, wakeAtBefore: Infinity, isValid, release: nothing };
  };
  const { codec } = reader.copies;
  return {
    pollMs: CHECK_MS,
    copies: { codec, export: (name, dir) => reader.copies.export(name, dir), import: refuse('import a store') },
    jobs: { load: refuse('keep the progress of a job'), save: refuse('keep the progress of a job') },
    releases: { load: (from) => reader.releases.load(from), add: refuse('record a release') },
    has: async (name) => (await reader.find(name)) !== undefined,
    list: (after) => reader.list(after),
    create: refuse('create a store'),
    leaveAll: refuse('wake the stores'),
    claim,
    claimDue: nothing,
    markDeleted: refuse('delete a store'),
    purge: refuse('delete a store'),
    poll: () => Promise.resolve({ due: [], ownerless: [], deleted: [] }),
    withdraw: nothing,
    peer: () => undefined,
    close: () => reader.close(),
  };
}
