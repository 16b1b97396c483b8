import { ChangeJson, changeText } from '../output/changes.js';
import { encodePlain } from '../output/json-values.js';
import { parseKey } from '../options/key-arguments.js';
import type { DataOptions } from '../data/locate.js';
import { Source } from '../data/source.js';
import { LineWriter, printable, type Terminal } from '../output/terminal.js';

interface Options extends DataOptions {
  readonly from?: string;
  readonly json?: boolean;
}

export async function runHistory(
  terminal: Terminal,
  data: string,
  name: string,
  parts: readonly string[],
  options: Options,
): Promise<void> {
  const source = await Source.open(terminal, data, options);
  const table = source.table(name);
  const tuple = parseKey(table, parts);
  const key = table.bare ? tuple[0] : tuple;
  const json = new ChangeJson(source.schema);
  const lines = new LineWriter(terminal);
  const from = Math.max(1, await source.offsetFrom(options.from));
  const history = await source.history(name, key, from);
  // A program that reads the text may depend on its columns.
  const shownMeta = terminal.columns === undefined ? ['actor'] : ['actor', 'command'];
  for (const { offset, at: time, meta, kind, before, after } of history) {
    const at = new Date(time).toISOString();
    if (options.json === true)
      await lines.line(
        JSON.stringify({
          offset,
          at,
          meta: encodePlain(meta),
          kind,
          before: json.row(name, before),
          after: json.row(name, after),
        }),
      );
    else {
      const origin = shownMeta.map((field) => meta[field]).filter((value) => typeof value === 'string');
      const change = changeText(terminal, { table: name, key, kind, before, after });
      await lines.line(printable([offset, at, ...origin, change].join('  ')));
    }
  }
  await lines.end();
  const { head } = source.summary;
  if (history.length === 0)
    terminal.warn(`memoir: no batch from ${from} to ${head} changes ${name} ${parts.join(' ')}`);
}
