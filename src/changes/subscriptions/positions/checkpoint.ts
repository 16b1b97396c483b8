import type { Position } from '../../../log/position.js';
import { MemoirError, show } from '../../../platform/errors.js';

/** A reader's progress, and the table definitions behind its copy. A message's `position` is its serialized form. */
export interface Checkpoint extends Position {
  /** The newest batch that the copy reflects. It is beyond `offset` if a table was loaded from a later state. */
  readonly newest: number;
  /** The time of batch `newest`, if known. It detects a log that was rewound and rewritten in the same lineage. */
  readonly at: number | undefined;
  /** With `initial`: the tables that are fully or partly loaded into the copy. */
  readonly loads: ReadonlyMap<string, Load>;
  /** Without `initial`: the `TableVersion.rows` of each table. */
  readonly versions: ReadonlyMap<string, string>;
  /** The ids of event types that some release defined but did not select. Other releases can safely skip them. */
  readonly ignored: readonly string[] | undefined;
}

/** A table's `TableVersion.definition`, the offset at which its rows were loaded, and with `where` its `KeyDigests`. */
export type Load = readonly [definition: string, offset: number, keys?: number];

/** Marks a table whose load is pending or incomplete. It matches no definition, which forces a reload. */
export const UNFINISHED: Load = ['', 0];

/** Replaces the version of a table when a position moves to another lineage. */
export const UNKNOWN_VERSION = '';

/** Serializes checkpoints that differ only in these arguments. */
export type CheckpointWriter = (offset: number, newest: number, at: number | undefined) => string;

type Stored = readonly [
  format: 1,
  offset: number,
  newest: number,
  at: number | null,
  lineage: string,
  loads: readonly (readonly [string, Load])[],
  versions: readonly (readonly [string, string])[],
  ignored: readonly string[],
];

export function emptyCheckpoint({ lineage, offset }: Position): Checkpoint {
  return { lineage, offset, newest: offset, at: undefined, loads: new Map(), versions: new Map(), ignored: undefined };
}

/** Serializes the constant fields once, because every message needs a serialized checkpoint. */
export function checkpointWriter({
  lineage,
  loads,
  versions,
  ignored,
}: Omit<Checkpoint, 'offset' | 'newest' | 'at'>): CheckpointWriter {
  const rest = `,${JSON.stringify([lineage, [...loads], [...versions], ignored]).slice(1)}`;
  // The time of an empty log is -Infinity, which JSON cannot represent.
  return (offset, newest, at) => `[1,${offset},${newest},${Number.isFinite(at) ? at : null}${rest}`;
}

/** Adds a tag to a serialized checkpoint: the messages of a load share a checkpoint, but need distinct positions. */
export function tagged(text: string, tag: string): string {
  return `${text.slice(0, -1)},${JSON.stringify(tag)}]`;
}

export function writeCheckpoint(checkpoint: Checkpoint): string {
  return checkpointWriter(checkpoint)(checkpoint.offset, checkpoint.newest, checkpoint.at);
}

/** @throws `OffsetInvalid` */
export function readCheckpoint(text: unknown): Checkpoint {
  try {
    const [format, offset, newest, at, lineage, loads, versions, ignored] = JSON.parse(text as string) as Stored;
    const isValid = typeof text === 'string' && (format as number) === 1 && Number.isSafeInteger(offset + newest);
    const lists = { loads: new Map(loads), versions: new Map(versions), ignored: [...ignored] };
    if (isValid) return { lineage, offset, newest, at: at ?? undefined, ...lists };
  } catch {
    // Malformed text is reported below.
  }
  throw new MemoirError('OffsetInvalid', `after must be the \`position\` of a message, as text, got ${show(text)}`);
}

/**
 * A named consumer's checkpoint. The stored position wins: a copy of the log moves only the position, and the named
 * `follow` of 0.12 and older stored its checkpoint with the offset 0.
 */
export function storedCheckpoint(stored: Position & { readonly checkpoint?: string | undefined }): Checkpoint {
  const empty = emptyCheckpoint(stored);
  if (stored.checkpoint === undefined) return empty;
  const found = inLineage(readCheckpoint(stored.checkpoint), stored.lineage);
  return found.offset === stored.offset ? found : { ...empty, versions: found.versions, ignored: found.ignored };
}

/** Moves a checkpoint to a copied log. All tables become outdated, since the reader may be ahead in the original. */
export function inLineage(checkpoint: Checkpoint, lineage: string): Checkpoint {
  if (checkpoint.lineage === lineage) return checkpoint;
  const loads = new Map([...checkpoint.loads.keys()].map((table) => [table, UNFINISHED]));
  const versions = new Map([...checkpoint.versions.keys()].map((table) => [table, UNKNOWN_VERSION]));
  return { ...checkpoint, lineage, newest: checkpoint.offset, at: undefined, loads, versions };
}
