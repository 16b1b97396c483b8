import type { DataOptions } from '../data/locate.js';
import { Source } from '../data/source.js';
import { writeTable, type Format } from '../output/table-file.js';
import type { Terminal } from '../output/terminal.js';

interface Options extends DataOptions {
  readonly format: Format;
  readonly at?: string;
  readonly bom?: boolean;
}

export async function runExport(
  terminal: Terminal,
  data: string,
  name: string,
  { format, at, bom = false, ...options }: Options,
): Promise<void> {
  const source = await Source.open(terminal, data, options);
  const table = source.table(name);
  const offset = at === undefined ? undefined : await source.offsetAt(at);
  if (bom) await terminal.write('\ufeff');
  await source.rows(name, offset, (rows) => writeTable(terminal, table, rows, format));
}
