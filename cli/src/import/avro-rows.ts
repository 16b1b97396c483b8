import { namedShapes } from 'memoir/internal';
import { AvroObject } from 'memoir/internal/avro';

import { readContainer } from '../avro/read-container.js';
import { toShape } from '../avro/table-values.js';
import { readingOf } from '../csv/columns.js';
import type { Row, TableSchema } from '../data/schema.js';
import { ValueProblem } from '../output/json-values.js';
import type { AvroFile } from './input-file.js';
import { mapFields, type InputRow } from './input-rows.js';
import type { ReadingOptions } from './reading-options.js';

/**
 * Reads the rows of an Avro container file. `line` counts its records.
 *
 * An import decodes by the writer's schema, and then converts to the table's fields, because Avro's own resolution
 * would require equal type names. The import holds all rows in memory, since it checks them before it writes.
 */
export async function* avroRows(file: AvroFile, table: TableSchema, options: ReadingOptions): AsyncGenerator<InputRow> {
  const context = { ...readingOf(options), names: namedShapes(table.row) };
  const rowOf = (value: unknown, line: number): InputRow => {
    if (!(value instanceof AvroObject)) return { line, problem: 'is not an Avro record' };
    const record = new AvroObject(value.name, mapFields(value.fields, options.map));
    try {
      return { line, row: toShape(table.row, record, context) as Row };
    } catch (error) {
      if (!(error instanceof ValueProblem)) throw error;
      return { line, problem: `${error.path} ${error.message}`, needs: error.needs };
    }
  };
  let count = 0;
  for await (const value of readContainer(file.bytes(), file.name)) yield rowOf(value, ++count);
}
