/** Runs `fsmContract` on a good and a bad machine, and prints what the checks say. A test chooses its fast-check. */
import * as fc from 'fast-check';
import * as t from 'io-ts';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { table } from '../../../src/entries/index.js';
import { fsmContract } from '../../../src/entries/testing.js';

const tables = { tasks: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };

async function failuresOf(numberOf: () => number): Promise<readonly string[]> {
  const put = commandOn(tables)(t.string, (tx, id) => void tx.tasks.put({ id, n: numberOf() }));
  const create = () => createFsm({ tables, commands: { put } });
  const failures: string[] = [];
  for (const { run } of fsmContract({ create, commands: { put: fc.string() }, runs: 5, entriesMax: 4, seed: 7 }))
    await run().catch((error: unknown) => failures.push(String(error)));
  return failures;
}

let outside = 0;
const good = await failuresOf(() => 1);
const bad = await failuresOf(() => outside++);
console.log(JSON.stringify({ version: fc.__version, good, bad }));
