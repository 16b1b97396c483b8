import { writeContainer } from '../avro/write-container.js';
import type { DataOptions } from '../data/locate.js';
import { Source } from '../data/source.js';
import { EXIT, Failure } from '../failure.js';
import { writeTable, type Format } from '../output/table-file.js';
import type { Terminal } from '../output/terminal.js';

interface Options extends DataOptions {
  readonly format: Exclude<Format, 'plainCsv'> | 'avro';
  readonly compression?: string;
  readonly at?: string;
  readonly bom?: boolean;
  readonly plain?: boolean;
}

export async function runExport(
  terminal: Terminal,
  data: string,
  name: string,
  { format, compression, at, bom = false, plain = false, ...options }: Options,
): Promise<void> {
  if (plain && format !== 'csv') throw new Failure(EXIT.usage, `--plain is for CSV: leave it out with ${format}`);
  if (compression !== undefined && format !== 'avro')
    throw new Failure(EXIT.usage, '--compression needs --format avro');
  if (bom && format === 'avro') throw new Failure(EXIT.usage, '--bom is for text: leave it out with avro');
  if (format === 'avro' && terminal.columns !== undefined)
    throw new Failure(EXIT.usage, 'Avro is binary: redirect the output to a file');
  const source = await Source.open(terminal, data, options);
  const table = source.table(name);
  const offset = at === undefined ? undefined : await source.offsetAt(at);
  if (bom) await terminal.write('\ufeff');
  await source.rows(name, offset, (rows) =>
    format === 'avro'
      ? writeContainer(terminal, table, rows, compression ?? 'deflate')
      : writeTable(terminal, table, rows, plain ? 'plainCsv' : format),
  );
}
