import { recordedCommand } from 'memoir';
import { toCloudEvents, toDebezium } from 'memoir/formats';
import { skippedBefore, withoutRecording } from 'memoir/internal';

import { changesOf, ChangeJson, changeText, type AnyChange } from '../output/changes.js';
import type { DataOptions } from '../data/locate.js';
import { Source, type AnyBatch } from '../data/source.js';
import { warnOfSkipped } from '../output/log-facts.js';
import { LineWriter, printable, type Terminal } from '../output/terminal.js';
import { shownText } from '../output/text-table.js';

interface Options extends DataOptions {
  readonly from?: string;
  readonly last?: number;
  readonly limit?: number;
  readonly table?: string;
  readonly actor?: string;
  readonly follow?: boolean;
  readonly json?: boolean;
  readonly format?: keyof typeof FORMATS;
}

const FORMATS = { debezium: toDebezium, cloudevents: toCloudEvents };

export async function runLog(terminal: Terminal, data: string, options: Options): Promise<void> {
  const source = await Source.open(terminal, data, options);
  if (options.table !== undefined) source.table(options.table);
  const linesOf = formatter(terminal, source, options);
  const lines = new LineWriter(terminal);
  const { follow = false } = options;
  for await (const { batch, changes } of selected(source, options, await firstOffset(terminal, source, options))) {
    const tables = options.format === 'cloudevents' ? [] : changes.map(({ table }) => table);
    const events = options.format === 'debezium' ? [] : batch.events.map(({ type }) => type);
    source.missingSteps.check(tables, events);
    for (const line of linesOf(batch, changes)) await lines.line(line);
    if (follow) await lines.end();
  }
  await lines.end();
}

function formatter(
  terminal: Terminal,
  { schema, summary: { lineage } }: Source,
  { format, json }: Options,
): (batch: AnyBatch, changes: readonly AnyChange[]) => readonly string[] {
  if (format !== undefined)
    return (batch, changes) => FORMATS[format]({ ...batch, changes }, { lineage }).map((one) => JSON.stringify(one));
  if (json !== true) return (batch, changes) => [batchText(terminal, batch, changes)];
  const values = new ChangeJson(schema);
  return (batch, changes) => [JSON.stringify(values.batch(batch, changes))];
}

/** `--last` asks for at most so many batches, so it is not refused if the log has fewer. */
async function firstOffset(terminal: Terminal, source: Source, { from, last }: Options): Promise<number> {
  if (last === undefined) return await source.offsetFrom(from);
  const { floor, head } = source.summary;
  if (head - last + 1 < floor) warnOfSkipped(terminal, skippedBefore(floor));
  return Math.max(floor, head - last + 1);
}

/** The batches to print, each with the changes to print. */
async function* selected(
  source: Source,
  { limit = Infinity, last, table, actor, follow = false }: Options,
  from: number,
): AsyncGenerator<{ readonly batch: AnyBatch; readonly changes: readonly AnyChange[] }> {
  let left = limit;
  if (left === 0) return;
  for await (const batch of source.batches({ from, follow })) {
    // The program may write faster than this prints.
    if (last !== undefined && !follow && batch.offset > source.summary.head) return;
    const changes = changesOf(batch).filter((change) => table === undefined || change.table === table);
    if ((table !== undefined && changes.length === 0) || (actor !== undefined && batch.meta['actor'] !== actor))
      continue;
    yield { batch, changes };
    if (--left === 0) return;
  }
}

function batchText(terminal: Terminal, batch: AnyBatch, changes: readonly AnyChange[]): string {
  const { offset, at, id, hasGeneratedId, meta } = batch;
  const about = [
    ...(id === undefined || hasGeneratedId === true ? [] : [`id ${id}`]),
    ...Object.entries(withoutRecording(meta)).map(
      ([name, value]) => `${name} ${typeof value === 'string' ? value : shownText(terminal, value)}`,
    ),
  ];
  const events = batch.events as readonly { readonly type: string; readonly data: unknown }[];
  return [
    [`${offset}  ${new Date(at).toISOString()}`, ...about].join('  '),
    ...commandLines(terminal, batch),
    ...changes.map((change) => `    ${changeText(terminal, change)}`),
    ...events.map(({ type, data }) => `    event ${type}  ${shownText(terminal, data)}`),
  ]
    .map(printable)
    .join('\n');
}

function commandLines(terminal: Terminal, batch: AnyBatch): readonly string[] {
  const command = recordedCommand(batch);
  if (command === undefined) return [];
  const { input, user, incomplete } = command;
  const parts = [`user ${shownText(terminal, user)}`];
  if (input !== undefined) parts.push(`input ${shownText(terminal, input)}`);
  if (incomplete !== undefined) parts.push(`incomplete: ${incomplete}`);
  return [`    ${parts.join('  ')}`];
}
