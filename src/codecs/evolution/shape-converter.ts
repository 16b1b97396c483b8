import type { Row } from '../definitions/index-definition.js';
import { addRelease, inferHistory } from '../schema-history/add-release.js';
import { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import type { RowReader } from '../schema/byte-codec.js';
import type { Shape } from '../shapes/shape.js';
import { fromIds } from './from-ids.js';
import { isSameShape } from './schema-resolution.js';

/** Wraps `read` to convert rows from the writer's shape to the reader's, treating them as consecutive releases. */
export function convertingReader(read: RowReader, writer: Shape, reader: Shape): RowReader {
  if (isSameShape(writer, reader)) return read;
  const [stored, now] = [writer, reader].map((row) => ({ name: 'row', version: 1, row }));
  const history = inferHistory([{ tables: [], events: [stored!] }]);
  const record = addRelease(history, { tables: [], events: [now!], prefersOwnNames: true });
  const convert = fromIds(ResolvedDefinition.of(now!, 'events', record));
  return (from) => convert(read(from) as Row).row;
}
