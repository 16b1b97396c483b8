import type { ControlAnswer } from 'memoir/control';

import type { Row } from '../data/schema.js';
import { changeText } from './changes.js';
import { encodePlain } from './json-values.js';
import { LineWriter, printable, type Terminal } from './terminal.js';
import { shownText } from './text-table.js';

type Preview = NonNullable<ControlAnswer['preview']>;

/** Prints what an undo would do. */
export async function printPreview(terminal: Terminal, preview: Preview, json: boolean): Promise<void> {
  const writer = new LineWriter(terminal);
  if (json) await writer.line(JSON.stringify(encodePlain(preview)));
  else for (const line of linesOf(terminal, preview)) await writer.line(printable(line));
  await writer.end();
}

function* linesOf(terminal: Terminal, { changes, resolved, conflicts, violations }: Preview): Generator<string> {
  for (const change of changes) yield changeText(terminal, change);
  for (const conflict of resolved) yield `resolved ${conflictText(terminal, conflict)}`;
  for (const conflict of conflicts) yield `conflict ${conflictText(terminal, conflict)}`;
  for (const message of violations) yield `refused: ${message}`;
  yield `dry run: ${changes.length} to change, ${conflicts.length} in conflict`;
}

function conflictText(terminal: Terminal, conflict: Preview['conflicts'][number]): string {
  const { table, key, kind, fields, base, ours, theirs } = conflict;
  const show = (row: unknown): string =>
    row === undefined
      ? '(no row)'
      : shownText(terminal, Object.fromEntries(fields.map((name) => [name, (row as Row)[name]])));
  const versions = `base ${show(base)}, ours ${show(ours)}, theirs ${show(theirs)}`;
  return `${table} ${shownText(terminal, key)} (${kind})  ${versions}`;
}
