import { storedSchema } from '../data/stored-schema.js';
import { formatBytes } from '../output/byte-size.js';
import { countOf, schemaJson, schemaLines } from '../output/log-facts.js';
import { printable, type Terminal } from '../output/terminal.js';
import { needsAvro, writerText, type PostgresLog } from './postgres-log.js';

export async function printPostgresInfo(terminal: Terminal, log: PostgresLog, json: boolean): Promise<void> {
  const { place } = log;
  const summary = await log.inspect();
  const { lineage, floor, head, blocks, snapshots } = summary;
  const bytes = await log.existing.size();
  const writer = await log.existing.writer();
  const codec = needsAvro(summary) ? 'avro' : summary.schemas.at(-1)?.codec;
  const schema = storedSchema(summary.schemas);
  if (json) {
    const facts = { ...place, lineage, floor, head, bytes, blocks, snapshots, codec, writer, ...schemaJson(schema) };
    return await terminal.write(`${JSON.stringify(facts)}\n`);
  }
  const lines = [
    `database ${place.database}`,
    `log      ${place.log}, in schema ${place.schema}`,
    `size     ${formatBytes(bytes)} in ${countOf(blocks, 'block')} and ${countOf(snapshots.length, 'snapshot')}`,
    `batches  ${head < floor ? `none after ${head}` : `${floor} to ${head}`}`,
    `codec    ${codec ?? 'none yet'}`,
    `writer   ${writerText(writer)}`,
    ...schemaLines(schema),
  ];
  await terminal.write(`${lines.map(printable).join('\n')}\n`);
}
