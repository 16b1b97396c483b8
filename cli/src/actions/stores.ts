import { locateStores, type DataOptions } from '../data/locate.js';
import { LineWriter, printable, type Terminal } from '../output/terminal.js';
import { storesTable } from '../output/stores-table.js';
import { textWidth } from '../output/text-width.js';
import { SetReader } from '../stores/store-set.js';
import { summariesOf } from '../stores/store-summary.js';

interface Options extends DataOptions {
  readonly long?: boolean;
  readonly json?: boolean;
}

export async function runStores(terminal: Terminal, data: string, options: Options): Promise<void> {
  const { json = false, long = terminal.columns !== undefined } = options;
  await using reader = await SetReader.open(await locateStores(data, options));
  if (json) await printJson(terminal, reader);
  else if (long) await printTable(terminal, reader);
  else await printNames(terminal, reader);
}

async function printNames(terminal: Terminal, reader: SetReader): Promise<void> {
  const lines = new LineWriter(terminal);
  for await (const name of reader.names()) await lines.line(printable(name));
  await lines.end();
}

async function printJson(terminal: Terminal, reader: SetReader): Promise<void> {
  for await (const summary of summariesOf(reader)) await terminal.write(`${printable(JSON.stringify(summary))}\n`);
}

async function printTable(terminal: Terminal, reader: SetReader): Promise<void> {
  let nameWidth = 0;
  for await (const name of reader.names()) nameWidth = Math.max(nameWidth, textWidth(printable(name)));
  const { header, lineOf } = storesTable(nameWidth);
  await terminal.write(header);
  for await (const summary of summariesOf(reader)) await terminal.write(lineOf(summary));
}
