import { askProgram, type ControlAnswer } from 'memoir/control';

import { loadDefinitions } from '../data/definitions.js';
import { EXIT, Failure } from '../failure.js';
import { inspectFolder } from '../data/folder.js';
import { openToWrite } from '../data/open-to-write.js';
import type { Terminal } from '../output/terminal.js';

interface Options {
  readonly definitions?: string;
  readonly json?: boolean;
}

const META = { actor: 'memoir undo' };

export async function runUndo(
  terminal: Terminal,
  dir: string,
  offset: number,
  { definitions, json = false }: Options,
): Promise<void> {
  await inspectFolder(dir);
  const request = { kind: 'undo', offset, meta: META } as const;
  const undone = (await askProgram(dir, request)) ?? (await undoInFolder(dir, offset, definitions));
  const rows = `${undone.changes} ${undone.changes === 1 ? 'row' : 'rows'}`;
  const text = json
    ? JSON.stringify({ undoes: offset, ...undone })
    : `batch ${undone.offset} undoes batch ${offset}: ${rows} restored`;
  await terminal.write(`${text}\n`);
}

async function undoInFolder(dir: string, offset: number, module: string | undefined): Promise<ControlAnswer> {
  if (module === undefined)
    throw new Failure(
      EXIT.usage,
      `no program takes commands for ${dir}, so this one needs --definitions with what the program passes to openStore`,
    );
  const { library, toWrite } = await loadDefinitions(module);
  const store = await openToWrite(library, toWrite, dir);
  try {
    const undone = await store.undo(offset, { meta: META });
    return { offset: undone.offset, changes: undone.changes.length };
  } finally {
    await store.close();
  }
}
