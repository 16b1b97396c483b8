import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { fileLog } from '../../src/entries/log-file.js';
import { openMachine } from '../../src/fsm/folder/machine-folder.js';
import { definitions, type Machine } from './machine.js';

/** The machine of a node, with a new folder. */
export async function machineWithFolder(): Promise<{ readonly fsm: Machine; readonly flush: () => Promise<void> }> {
  const dir = mkdtempSync(join(tmpdir(), 'memoir-fsm-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
  const opened = await openMachine(definitions as never, undefined, { log: fileLog({ dir }) });
  return { fsm: opened.fsm as unknown as Machine, flush: () => opened.flush() };
}
