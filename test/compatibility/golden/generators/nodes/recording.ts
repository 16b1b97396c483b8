/** The releases of `recording-entries.json`. It writes that file to the folder that it is given. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';

import { commandOn } from '../../../../../src/entries/commands.js';
import { openNode } from '../../../../../src/entries/fsm.js';
import { schedule } from '../../../../../src/entries/index.js';
import { recordingCluster } from './node.js';

const events = { Due: t.strict({}) };
const command = commandOn({}, events);
const first = {
  tables: {},
  events,
  commands: {
    start: command(t.null, (tx) => schedule(tx, 'Due', {}, { at: tx.at, key: 'due', repeat: 'rarely' })),
    login: command(t.strict({ name: t.string, pin: t.string }), () => undefined, { omit: ['pin'] }),
  },
};

/** The first release parks its timer, because it lacks this `repeats`. */
export const recording = {
  ...first,
  release: 2,
  previous: first,
  checksum: 'golden',
  record: true,
  repeats: { rarely: () => 1e14 },
};

async function write(dir: string): Promise<void> {
  const { consensus, recorded } = recordingCluster();
  const options = { consensus, environment: 'golden', onError: () => undefined };
  const old = await openNode({ ...first, ...options });
  await old.run('start', null);
  await sleep(1500);
  await old.close();
  await using node = await openNode({ ...recording, ...options });
  await node.waitForRelease();
  await sleep(1500);
  await node.run('login', { name: 'ada', pin: '1234' });
  const golden = { hash: node.stateHash(), meta: node.store.lastBatch()!.meta, entries: recorded() };
  writeFileSync(join(dir, 'recording-entries.json'), `${JSON.stringify(golden, undefined, 2)}\n`);
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!);
