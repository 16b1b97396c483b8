import type { Position } from '../../log/position.js';
import { MemoirError, show } from '../../platform/errors.js';

/** What a reader has handled, and what its copy was made with. As a text, it is the `position` of a message. */
export interface Checkpoint extends Position {
  /** The newest batch that the copy reflects. It is beyond `offset` if a table was loaded from a later state. */
  readonly newest: number;
  /** The time of that batch, if it is known. It reveals a log that went back and grew again under the same lineage. */
  readonly at: number | undefined;
  /** With `initial`: the tables that the copy has, or may have a part of. */
  readonly loads: ReadonlyMap<string, Load>;
  /** Otherwise: the `rows` of each table's `TableVersion`. */
  readonly versions: ReadonlyMap<string, string>;
  /** The ids of the event types that a release has defined and not selected. Other releases may pass them. */
  readonly ignored: readonly string[] | undefined;
}

/** The `definition` of the table's `TableVersion`, and the state that its rows were loaded from. */
export type Load = readonly [definition: string, offset: number];

/** Of a table whose load has begun, or has to. No definition matches it. */
export const UNFINISHED: Load = ['', 0];

/** Makes the texts of checkpoints that differ only in these parts. */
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

/** Each message has such a text, so the long part is made once. */
export function checkpointWriter({
  lineage,
  loads,
  versions,
  ignored,
}: Omit<Checkpoint, 'offset' | 'newest' | 'at'>): CheckpointWriter {
  const rest = `,${JSON.stringify([lineage, [...loads], [...versions], ignored]).slice(1)}`;
  // The time of an empty log is -Infinity, which JSON lacks.
  return (offset, newest, at) => `[1,${offset},${newest},${Number.isFinite(at) ? at : null}${rest}`;
}

/** Another text for the same checkpoint. The messages of a load all have one, but each needs a position of its own. */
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
    // It is no JSON, or has another form.
  }
  throw new MemoirError('OffsetInvalid', `after must be the \`position\` of a message, as text, got ${show(text)}`);
}

/** The checkpoint of a named consumer. Its own position counts: a copy of a log can move it, and so does a follower. */
export function storedCheckpoint(stored: Position & { readonly checkpoint?: string | undefined }): Checkpoint {
  const empty = emptyCheckpoint(stored);
  if (stored.checkpoint === undefined) return empty;
  const found = inLineage(readCheckpoint(stored.checkpoint), stored.lineage);
  return found.offset === stored.offset ? found : { ...empty, versions: found.versions, ignored: found.ignored };
}

/** False for the position of a named follower, whose checkpoint stays at offset 0. */
export function isOfSubscription({ offset, checkpoint }: Parameters<typeof storedCheckpoint>[0]): boolean {
  return checkpoint !== undefined && (offset === 0 || readCheckpoint(checkpoint).offset > 0);
}

/** For a position that was copied with its log. The reader may have got further in the original, so no table counts. */
export function inLineage(checkpoint: Checkpoint, lineage: string): Checkpoint {
  if (checkpoint.lineage === lineage) return checkpoint;
  const loads = new Map([...checkpoint.loads.keys()].map((table) => [table, UNFINISHED]));
  const versions = new Map([...checkpoint.versions.keys()].map((table) => [table, '']));
  return { ...checkpoint, lineage, newest: checkpoint.offset, at: undefined, loads, versions };
}
