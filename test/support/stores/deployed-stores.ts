// Deploys releases on a set of stores, one after the other.
import { randomUUID } from 'node:crypto';

import { fileLogs, openStores, type StoreLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { afterAll, beforeAll, onTestFinished } from 'vitest';

import { scratch } from '../../../cli/test/support/memoir.js';
import { PostgresServer } from '../databases/postgres-server.js';

// The tables differ from release to release.
// oxlint-disable-next-line typescript/no-explicit-any
export type Untyped = any;

/** Starts PostgreSQL for the tests of a file. Returns a function for a new, empty set of each kind. */
export function useSets() {
  let server: PostgresServer;
  beforeAll(async () => void (server = await PostgresServer.start()), 60_000);
  afterAll(() => server.stop());
  const kinds: [string, () => StoreLogs][] = [
    ['folders', () => fileLogs({ dir: scratch(), fsync: 'never' })],
    ['PostgreSQL', () => postgresLogs({ connectionString: server.url, name: randomUUID() })],
  ];
  return { kinds, url: () => server.url };
}

export function deployer(logs: StoreLogs) {
  const errors: Untyped[] = [];
  const start = async (release: object): Promise<Untyped> => {
    const teams = await openStores({ logs, onError: (error) => errors.push(error), ...release } as Untyped);
    onTestFinished(() => teams.close());
    return teams;
  };
  /** Runs a release while it uses some stores, and returns the result for each. */
  const deploy = async (release: object, names: string[] = [], work: (store: Untyped) => unknown = () => {}) => {
    await using teams = await start(release);
    const results = [];
    for (const name of names) results.push(await teams.use(name, work, { create: !('readOnly' in release) }));
    return results;
  };
  return { start, deploy, errors };
}

export const write = (body: (tx: Untyped) => unknown) => (store: Untyped) => store.transact(body);
