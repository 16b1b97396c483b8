import { Source } from '../data/source.js';
import { writeTable, type Format } from '../output/table-file.js';
import type { Terminal } from '../output/terminal.js';

interface Options {
  readonly format: Format;
  readonly at?: string;
  readonly bom?: boolean;
  readonly definitions?: string;
}

export async function runExport(
  terminal: Terminal,
  dir: string,
  name: string,
  { format, at, bom = false, definitions }: Options,
): Promise<void> {
  const source = await Source.open(terminal, dir, definitions);
  const table = source.table(name);
  const offset = at === undefined ? undefined : await source.offsetAt(at);
  if (bom) await terminal.write('\ufeff');
  await source.rows(name, offset, (rows) => writeTable(terminal, table, rows, format));
}
