import type { ControlAnswer } from 'memoir/control';

import { loadDefinitions } from '../data/definitions.js';
import { EXIT, Failure } from '../failure.js';
import { locate, type DataOptions } from '../data/locate.js';
import type { StoredLog } from '../data/stored-log.js';
import type { Terminal } from '../output/terminal.js';

interface Options extends DataOptions {
  readonly definitions?: string;
  readonly json?: boolean;
}

const META = { actor: 'memoir undo' };

export async function runUndo(
  terminal: Terminal,
  data: string,
  offset: number,
  { definitions, json = false, ...options }: Options,
): Promise<void> {
  const stored = await locate(data, options);
  await stored.inspect();
  const request = { kind: 'undo', offset, meta: META } as const;
  const undone = (await stored.askProgram(request)) ?? (await undoInLog(stored, offset, definitions));
  const rows = `${undone.changes} ${undone.changes === 1 ? 'row' : 'rows'}`;
  const text = json
    ? JSON.stringify({ undoes: offset, ...undone })
    : `batch ${undone.offset} undoes batch ${offset}: ${rows} restored`;
  await terminal.write(`${text}\n`);
}

async function undoInLog(stored: StoredLog, offset: number, module: string | undefined): Promise<ControlAnswer> {
  if (module === undefined)
    throw new Failure(
      EXIT.usage,
      `no program takes commands for ${stored.label}, so this one needs --definitions with what the program ` +
        'passes to openStore',
    );
  const store = await stored.openToWrite(await loadDefinitions(module));
  try {
    const undone = await store.undo(offset, { meta: META });
    return { offset: undone.offset, changes: undone.changes.length };
  } finally {
    await store.close();
  }
}
