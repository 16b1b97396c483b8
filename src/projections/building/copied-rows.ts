// The rows of `topN` contain whole rows of its source. The source follows renames, and keeps the fields that a release
// lacks, but these copies do neither. Comparing them finds that, and needs no stored record.
// See src/projections/README.md#dependencies.

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { rowsOf } from '../../engine/tables/copy-rows.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { TableShape } from '../past/table-shape.js';

/**
 * True if a projection has a copy that differs from the row of its source, here or in a process that starts later.
 *
 * @param interruptions the schemas of other releases, whose snapshots such a process may load
 */
export function hasOutdatedCopies(
  { name, sources, parameters: { copyField } }: ProjectionDefinition,
  { tables }: Engine,
  interruptions: Iterable<SchemaMapping> = [],
): boolean {
  if (copyField === undefined) return false;
  const source = tables.get([...sources.keys()][0]!)!;
  const narrowers = [...interruptions].flatMap((schema) => TableShape.of(schema, name)?.rowNarrower() ?? []);
  for (const row of rowsOf(tables.get(name)!, Infinity)) {
    const copy = row[copyField] as Row;
    if (!equalPlain(copy, source.rowByKey(source.keyOf(copy)))) return true;
    if (narrowers.some((narrow) => !equalPlain(narrow(row), row))) return true;
  }
  return false;
}

/** True if a release writes a projection's copies with other fields than they have here. */
export function copiesOtherFields({ name, parameters }: ProjectionDefinition, writer: SchemaMapping): boolean {
  return parameters.copyField !== undefined && TableShape.of(writer, name)?.isCurrent === false;
}

/** True if one of these releases has written a projection's copies without a field that they have here. */
export function hasLostFields({ name, parameters }: ProjectionDefinition, writers: Iterable<SchemaMapping>): boolean {
  if (parameters.copyField === undefined) return false;
  return [...writers].some((schema) => TableShape.of(schema, name)?.missingFields[0] !== undefined);
}
