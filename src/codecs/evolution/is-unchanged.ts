import type { PlacedDefinition } from '../schema-history/placed-definition.js';
import { isSameShape } from './schema-resolution.js';

/** True if rows of one definition are rows of the other as they are. */
export function isUnchanged(writer: PlacedDefinition, reader: PlacedDefinition): boolean {
  return (
    writer.version === reader.version &&
    writer.identity === reader.identity &&
    isSameShape(writer.row, reader.row) &&
    JSON.stringify(writer.ids) === JSON.stringify(reader.ids) &&
    [writer, reader].every((side) => side.optionalWithDefault.every((position) => side.omitsOnPurpose(position)))
  );
}
