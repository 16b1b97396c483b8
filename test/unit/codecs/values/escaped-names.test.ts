import * as t from 'io-ts';
import { afterEach, expect, it, vi } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createStore as createCoreStore } from '../../../../src/entries/core.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, json, openStore, table, valueCoder } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

/** After the first name of each pair, `JSON.parse` of Node before 26.15 returns it in place of the second. */
const PAIRS = [
  ['\\', '"'],
  ['\\', '\n'],
  ['C:\\', 'C:"'],
  ['C:\\\\tem', 'C:\\temp'],
] as const;

afterEach(() => void vi.restoreAllMocks());

it.each([json, avro])('the codec $name keeps names with escapes, in plain data and in maps', (bytes) => {
  for (const codec of [t.unknown, t.record(t.string, t.number)]) {
    const coder = valueCoder(t.type({ v: codec }), bytes);
    for (const names of PAIRS)
      for (const v of names.map((name) => ({ ' ': 0, [name]: 1 })))
        expect(coder.decode(coder.encode({ v }))).toEqual({ v });
  }
});

it('opens no store or folder on a runtime whose JSON.parse returns wrong names', async () => {
  const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
  const commands = { add: commandOn(tables)(t.string, (tx, id) => void tx.notes.insert({ id })) };
  const { parse } = JSON;
  vi.spyOn(JSON, 'parse').mockImplementation((text) => parse(text.replaceAll('"\\n":', '"\\\\":')));
  const refusal = expect.objectContaining({ code: 'RuntimeUnsupported' });
  expect(() => createCoreStore({ tables })).toThrow(refusal);
  expect(() => createStore({ tables })).toThrow(refusal);
  expect(() => createFsm({ tables, commands })).toThrow(refusal);
  expect(() => fileLog({ dir: 'data' })).toThrow(refusal);
  await expect(openStore({ tables, log: new MemoryMedium().plan() })).rejects.toEqual(refusal);
});
