import { avro } from 'memoir/avro';
import { eventNamespace, tableNamespace } from 'memoir/internal/avro';

import { loadDefinitions } from '../data/definitions.js';
import type { DataOptions } from '../data/locate.js';
import { parseSchema, type StoreSchema } from '../data/schema.js';
import { Source } from '../data/source.js';
import { EXIT, Failure } from '../failure.js';
import type { Terminal } from '../output/terminal.js';

interface Options extends DataOptions {
  readonly table?: string;
  readonly event?: string;
}

export async function runSchema(terminal: Terminal, data: string | undefined, options: Options): Promise<void> {
  const name = options.table ?? options.event;
  if (name === undefined) throw new Failure(EXIT.usage, 'pass --table or --event');
  const { tables, events } = await loadSchema(terminal, data, options);
  const { kind, all, namespace } =
    options.table === undefined
      ? { kind: 'event', all: events, namespace: eventNamespace(name) }
      : { kind: 'table', all: tables, namespace: tableNamespace(name) };
  const found = all.find((one) => one.name === name);
  if (found === undefined) {
    const names = all.length === 0 ? 'none' : all.map((one) => one.name).join(', ');
    throw new Failure(EXIT.usage, `the store has no ${kind} ${name}: it has ${names}`);
  }
  await terminal.write(`${JSON.stringify(avro.coder(found.row, namespace).schema, undefined, 2)}\n`);
}

async function loadSchema(terminal: Terminal, data: string | undefined, options: DataOptions): Promise<StoreSchema> {
  if (data !== undefined) return (await Source.open(terminal, data, options)).schema;
  if (options.definitions === undefined) throw new Failure(EXIT.usage, 'pass a data folder, a URL or --definitions');
  const { library, definitions } = await loadDefinitions(options.definitions);
  return parseSchema(library.memoir.describeSchema(definitions));
}
