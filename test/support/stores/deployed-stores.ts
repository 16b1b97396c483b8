// Deploys releases on a set of stores, one after the other.
import { randomUUID } from 'node:crypto';

import { schedule, upgrade } from 'memoir';
import { fileLogs, openStores, type StoreLogs, type Stores } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { beforeAll, onTestFinished } from 'vitest';

import type { Db, Row, Store, Tx } from '../../random/model/harness/store-types.js';
import { createDatabase } from '../databases/shared-postgres.js';
import { testFolder } from '../folders/temporary-folders.js';

/** Creates a database for the tests of a file. Returns a function for a new, empty set of each kind. */
export function useSets() {
  let databaseUrl: string;
  beforeAll(async () => void (databaseUrl = await createDatabase()));
  const kinds: [string, () => StoreLogs][] = [
    ['folders', () => fileLogs({ dir: testFolder(), fsync: 'never' })],
    ['PostgreSQL', () => postgresLogs({ connectionString: databaseUrl, name: randomUUID() })],
  ];
  return { kinds, url: () => databaseUrl };
}

export function deployer(logs: StoreLogs) {
  const errors: unknown[] = [];
  const start = async (release: object): Promise<Stores<Store>> => {
    const onError = (error: unknown) => errors.push(error);
    const environment = 'effects' in release ? 'test' : undefined;
    const teams = await openStores({ logs, onError, environment, ...release } as never);
    onTestFinished(() => teams.close());
    return teams as unknown as Stores<Store>;
  };
  /** Runs a release while it uses some stores, and returns the result for each. */
  const deploy = async (release: object, names: string[] = [], work: (store: Store) => unknown = () => {}) => {
    await using teams = await start(release);
    const results = [];
    for (const name of names) results.push(await teams.use(name, work, { create: !('readOnly' in release) }));
    return results;
  };
  return { start, deploy, errors };
}

export const write = (body: (tx: Tx) => unknown) => (store: Store) => store.transact(body);

export const scheduleIn = (ms: number, options: object = {}) =>
  write((tx) => schedule(tx as never, 'Due' as never, {}, { at: tx.at + ms, ...options }));

export type UpgradeRun = (old: Db, tx: Tx, rows: readonly Row[]) => void;

export const upgradeOf = (name: string, from: object, to: object, run: UpgradeRun, options: object = {}): unknown =>
  upgrade({ name, from, to, run, ...options } as never);
