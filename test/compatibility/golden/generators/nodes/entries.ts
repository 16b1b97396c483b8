import { createFsm, type Answer } from '../../../../../src/entries/fsm.js';
import { serve } from '../../../../../src/entries/server.js';
import {
  add,
  authenticate,
  bankCommands,
  open,
  poster,
  queue,
  servedTables,
} from '../../../../support/servers/served-bank.js';

export const createBank = () => createFsm({ tables: servedTables, commands: bankCommands });

/** Sends the requests whose entries are in `entries-2.json`, and returns those in base64. */
export async function proposeEntries(fsm = createBank()): Promise<string[]> {
  const entries: string[] = [];
  const propose = (data: Uint8Array): Answer<unknown> =>
    fsm.apply({ index: entries.push(btoa(String.fromCodePoint(...data))), term: 1, data });
  const post = poster(serve(fsm, { commands: bankCommands, authenticate, propose }));
  await post(queue(1, [open('a'), add(5), add(-7), { name: 'add', input: 1 }]));
  await post(queue(2, [add(5)], 1));
  await post({ commands: [add(1), { name: 'ids' }].map((one, i) => ({ id: `id${i}`, ...one })) });
  return entries;
}
