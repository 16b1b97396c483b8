// Releases of a program that take turns on one log.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { onTestFinished } from 'vitest';
import * as z from 'zod';

import { openStore, table } from '../../src/index.js';
import { fileLog } from '../../src/log-file.js';

/** The tests change definitions freely, so their stores have no types. */
export type Release = Record<string, any>;
export type Work<A = unknown> = (store: any) => A | Promise<A>;

export const text = z.string().optional();

/** A table with the key `id`. */
export const rowsWith = (fields: z.ZodRawShape = {}, options: object = {}) =>
  table(z.object({ id: z.string(), ...fields }), { primaryKey: 'id', ...options });

export const rowsOf = (name: string) => (store: any) => [...store.now()[name].scan()];

export const put =
  (name: string, ...rows: object[]) =>
  (store: any) =>
    store.transact((tx: any) => rows.map((row) => tx[name].put(row)));

export const emit =
  (type: string, data: object, stream = 's') =>
  (store: any) =>
    store.transact((tx: any) => tx.emit(type, data, { stream }));

export const dataIn = (stream: string) => (store: any) =>
  Array.from(store.stream(stream).read(), (one: any) => one.data);

/** A folder that is removed after the test. @param savesSnapshots true if each release saves one before it closes */
export function releaseFolder(savesSnapshots = false) {
  const dir = mkdtempSync(join(tmpdir(), 'memoir-releases-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const log = fileLog({ dir, fsync: 'never' });
  return {
    dir,
    log,
    /** Opens the folder with a release, does each work, and returns the result of the last one. */
    async run(release: Release, ...works: Work[]): Promise<any> {
      await using store = await openStore({ tables: { other: rowsWith() }, ...release, log });
      let result: unknown;
      for (const work of works) result = await work(store);
      store.check();
      if (savesSnapshots) await store.saveSnapshot();
      return result;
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
