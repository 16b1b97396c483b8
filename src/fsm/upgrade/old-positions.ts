// Up to memoir 0.13, the positions of a cluster's subscriptions were the rows of a table.

import { table, type Table } from '../../core/facade.js';
import {
  activeReleaseIn,
  adoptedOffset,
  endOfLineage,
  holdLimitOf,
  listedOffset,
  readCheckpoint,
  storedRows,
  SUBSCRIPTIONS_TABLE,
  writeCheckpoint,
  type ConsumerPosition,
  type Digests,
  type FullParts,
  type InternalWrites,
} from '../../store/facade.js';

import * as t from 'io-ts';

const PositionRow = t.strict({
  subscription: t.string,
  /** The offset at which a release listed the name. It distinguishes a leftover row of an earlier release. */
  listedAt: t.number,
  owner: t.union([t.string, t.null]),
  token: t.string,
  lineage: t.string,
  offset: t.number,
  checkpoint: t.union([t.string, t.null]),
  /** True until a position is saved. The subscriber's `from` applies then. */
  isNew: t.boolean,
  hasAfter: t.boolean,
  lateAcks: t.number,
});

type PositionRow = Readonly<t.TypeOf<typeof PositionRow>>;

export interface PositionChanges {
  readonly kind: 'positions';
  /** The entry has no effect unless the store has this lineage. */
  readonly lineage: string;
  readonly changes: readonly {
    readonly name: string;
    /** The token that the row must have. Default: any. */
    readonly token?: string;
    readonly set: Partial<PositionRow>;
    /** Counts a late acknowledgement: always, or only if the row has another token. */
    readonly late?: 'always' | 'if lost' | undefined;
  }[];
}

const DIGEST_PREFIX = 'subscription.';

export function positionsTable(): Table {
  return table(PositionRow, { primaryKey: 'subscription' });
}

/** The subscriptions that a release has listed. */
export function listedIn(digests: Digests): readonly string[] {
  const names = Object.keys(digests).filter((name) => name.startsWith(DIGEST_PREFIX));
  return names.map((name) => name.slice(DIGEST_PREFIX.length)).sort();
}

/** The rows of the active release's subscriptions. One that is not stored has its initial values. */
function rowsOf(parts: FullParts): readonly PositionRow[] {
  const { engine, metadata, log } = parts;
  const defined = engine.tables.get(SUBSCRIPTIONS_TABLE)?.rows.entries();
  const all = defined
    ? Array.from(defined, ([, row]) => row)
    : storedRows(parts, SUBSCRIPTIONS_TABLE, positionsTable()).rows;
  return listedIn(activeReleaseIn(metadata.sequences).digests).map((subscription) => {
    const listedAt = listedOffset(metadata.sequences, subscription);
    const stored = (all as readonly (PositionRow | undefined)[]).find((row) => row?.subscription === subscription);
    if (stored?.listedAt === listedAt) return stored;
    const adopted = adoptedOffset(metadata.sequences, subscription);
    const unused = { owner: null, token: '', checkpoint: null, hasAfter: false, lateAcks: 0 };
    const start = { lineage: log.lineage, offset: adopted ?? listedAt, isNew: adopted === undefined };
    return { subscription, listedAt, ...start, ...unused };
  });
}

/** What an entry writes. Subscriptions that have caught up skip its batch. */
export function changedRows(parts: FullParts, { lineage, changes }: PositionChanges): InternalWrites {
  const { head } = parts.log;
  if (lineage !== parts.log.lineage) return {};
  const rows = new Map(rowsOf(parts).map((row) => [row.subscription, row]));
  for (const { name, token, set, late } of changes) {
    const row = rows.get(name)!;
    const isLost = token !== undefined && token !== row.token;
    const lateAcks = row.lateAcks + Number(late === 'always' || (late === 'if lost' && isLost));
    rows.set(name, { ...row, ...(!isLost && set), lateAcks });
  }
  const moved = Array.from(rows.values(), (row) =>
    row.offset === head && row.lineage === lineage ? { ...row, offset: head + 1 } : row,
  );
  return { rows: { [SUBSCRIPTIONS_TABLE]: moved } };
}

/** The saved positions. One stays valid after a recovery of the cluster, but not after a restore. */
export function oldPositions(parts: FullParts): readonly ConsumerPosition[] {
  const { log, metadata } = parts;
  return rowsOf(parts)
    .filter(({ isNew }) => !isNew)
    .map(({ subscription: name, lineage, offset, checkpoint, hasAfter }) => {
      const isValid = lineage === log.lineage || endOfLineage(lineage, log.lineage, metadata.sequences) !== undefined;
      return {
        name,
        offset,
        hasAfter,
        ...holdLimitOf(parts),
        ...(checkpoint !== null && { checkpoint: movedTo(checkpoint, offset) }),
        ...(isValid ? { lineage: log.lineage, status: 'held' } : { lineage, status: 'invalid' }),
      };
    });
}

/** Advances a checkpoint past the batches that only have positions. */
function movedTo(text: string, offset: number): string {
  const checkpoint = readCheckpoint(text);
  return offset > checkpoint.newest ? writeCheckpoint({ ...checkpoint, offset, newest: offset, at: undefined }) : text;
}
