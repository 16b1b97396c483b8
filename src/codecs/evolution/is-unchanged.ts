import type { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import { isSameShape } from './schema-resolution.js';

/** True if the writer's rows need no conversion for the reader's definition. */
export function isUnchanged(writer: ResolvedDefinition, reader: ResolvedDefinition): boolean {
  return (
    writer.version === reader.version &&
    writer.identity === reader.identity &&
    isSameShape(writer.row, reader.row) &&
    JSON.stringify(writer.ids) === JSON.stringify(reader.ids) &&
    (writer.usedBy === reader.usedBy || !reader.hasPlainNotes) &&
    [writer, reader].every((side) => side.optionalWithDefault.every((node) => side.omitsOnPurpose(node)))
  );
}
