/**
 * Writes the folders in `marks-41408cd`: a delivery that 0.11 has marked in processes that were killed.
 *
 *     npx tsx test/compatibility/golden/generators/releases/make-marks.ts FOLDER BUILT_CHECKOUT_OF_41408cd
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { z } from 'zod';

import type * as Index from '../../../../../src/entries/index.js';
import type * as File from '../../../../../src/entries/log-file.js';

export const events = { Opened: z.object({ id: z.string() }) };

/** Runs until the handler of the ticket `a` has begun. The handlers never end. */
async function live(dir: string, checkout: string, life: string): Promise<void> {
  const { effects, openStore } = (await import(join(checkout, 'dist/index.js'))) as typeof Index;
  const { fileLog } = (await import(join(checkout, 'dist/log-file.js'))) as typeof File;
  const mails = effects({
    name: 'mails',
    events,
    on: {
      async Opened({ data }) {
        if (data.id === 'b') await sleep(60_000);
        // The turn of a delivery lasts five seconds.
        await sleep(life === 'overtaken' ? 6000 : 100);
        process.kill(process.pid, 'SIGKILL');
      },
    },
  });
  const store = await openStore({ tables: {}, events, effects: [mails], log: fileLog({ dir }), onError() {} });
  if (life === 'first') await store.transact((tx) => tx.emit('Opened', { id: 'a' }));
  if (life === 'shared') await store.transact((tx) => tx.emit('Opened', { id: 'b' }));
}

/** Each folder is named after the `overlap` of its mark. */
function write(folder: string, checkout: string): void {
  for (const overlap of ['joined', 'none', 'overtaken', 'shared']) {
    const dir = join(folder, overlap);
    for (const life of ['first', 'joined', 'joined', ...(overlap === 'joined' ? [] : [overlap])]) {
      const args = [...process.execArgv, import.meta.filename, dir, checkout, life];
      assert.equal(spawnSync(process.execPath, args, { stdio: 'inherit' }).signal, 'SIGKILL');
    }
    // A lock names the machine and the process.
    for (const file of readdirSync(dir)) if (file.startsWith('lock')) rmSync(join(dir, file));
  }
}

if (process.argv[1] === import.meta.filename) {
  const [folder, checkout, life] = process.argv.slice(2) as [string, string, string?];
  if (life === undefined) write(folder, checkout);
  else await live(folder, checkout, life);
}
