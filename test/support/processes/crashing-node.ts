// A node whose command `die` kills its process. It prints what `onError` gets.

import { writeSync } from 'node:fs';

import { z } from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import { openNode } from '../../../src/entries/fsm.js';
import { table } from '../../../src/entries/index.js';
import { hashicorpRaft, type RaftOptions } from '../../../src/entries/raft.js';

const tables = { jobs: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const [options, step] = process.argv.slice(2);
const node = await openNode({
  tables,
  commands: { die: commandOn(tables)(z.null(), () => process.kill(process.pid, 'SIGKILL')) },
  consensus: hashicorpRaft(JSON.parse(options!) as RaftOptions),
  onError: (error) => void writeSync(1, `${String(error)}\n`),
});
await node.waitForRelease();
if (step === 'submit') await node.run('die', null);
await node.close();
