// Releases of a program that take turns on one log.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as z from 'zod';

import { openStore, table, type LogPlan } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import type { Row, Store } from '../../random/model/harness/store-types.js';
import { testFolder } from '../folders/temporary-folders.js';

/** The options of a store. The tests change its definitions freely, so it is typed loosely. */
export type Release = Readonly<Record<string, unknown>>;
export type Work = (store: Store) => unknown;

export const text = z.string().optional();

/** A table with the key `id`. */
export const rowsWith = (fields: z.ZodRawShape = {}, options: object = {}) =>
  table(z.object({ id: z.string(), ...fields }), { primaryKey: 'id', ...options });

export const rowsOf = (name: string) => (store: Store) => [...store.now()[name]!.scan()];

export const put =
  (name: string, ...rows: Row[]) =>
  (store: Store) =>
    store.transact((tx) => rows.map((row) => tx[name]!.put(row)));

export const emit =
  (type: string, data: Row, stream = 's') =>
  (store: Store) =>
    store.transact((tx) => tx.emit(type, data, { stream }));

export const dataIn = (stream: string) => (store: Store) =>
  Array.fromAsync(store.stream(stream).read(), (one) => one.data);

/** Without tables of its own, a release has the table `other`. */
export async function openRelease(release: Release, log: LogPlan) {
  const required = { retain: 'all', ...('effects' in release && { environment: 'test' }) } as const;
  return (await openStore({ tables: { other: rowsWith() }, ...required, ...release, log })) as unknown as Store & {
    sync(): Promise<void>;
  };
}

/** A folder that is removed after the test. @param savesSnapshots true if each release saves one before it closes */
export function releaseFolder(savesSnapshots = false) {
  const dir = testFolder();
  const log = fileLog({ dir, fsync: 'never' });
  return {
    dir,
    log,
    /** Opens the folder with a release, does each work, and returns the result of the last one. */
    async run<A = Row[]>(release: Release, ...works: Work[]): Promise<A> {
      await using store = await openRelease(release, log);
      let result: unknown;
      for (const work of works) result = await work(store);
      store.check();
      if (savesSnapshots) await store.saveSnapshot();
      return result as A;
    },
    /** The bytes of its segments and snapshots. */
    bytes: () =>
      readdirSync(dir)
        .filter((name) => name.endsWith('.avro'))
        .map((name) => readFileSync(join(dir, name), 'latin1'))
        .join(''),
    formats: async () => [...new Set((await log.inspect()).files.map(({ format }) => format))],
  };
}
