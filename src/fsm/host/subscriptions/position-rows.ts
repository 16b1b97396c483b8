// The replicated positions of a cluster's subscriptions, and the entry that changes them.
// See docs/design/subscriptions.md#positions-in-a-cluster.

import * as t from 'io-ts';

import { getOwn, table, type Tables } from '../../../core/facade.js';
import {
  adoptedOffset,
  continuedCheckpoint,
  listedOffset,
  readCheckpoint,
  startEntries,
  SUBSCRIPTIONS_TABLE,
  writeCheckpoint,
  type ConsumerPosition,
  type Digests,
  type HoldLimit,
  type InternalWrites,
} from '../../../store/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';

const PositionRow = t.strict({
  subscription: t.string,
  /** The offset at which a release listed the name. It distinguishes a leftover row of an earlier release. */
  listedAt: t.number,
  /** The node that has claimed the name last. */
  owner: t.union([t.string, t.null]),
  /** Changes with each claim, and with each edit by an operator. */
  token: t.string,
  lineage: t.string,
  offset: t.number,
  checkpoint: t.union([t.string, t.null]),
  /** True until a position is saved. The subscriber's `from` applies then. */
  isNew: t.boolean,
  hasAfter: t.boolean,
  lateAcks: t.number,
});

export type PositionRow = Readonly<t.TypeOf<typeof PositionRow>>;

export type StoredPosition = Omit<ConsumerPosition, keyof HoldLimit>;

export interface PositionChange {
  readonly name: string;
  /** The token that the row must have. Default: any. */
  readonly token?: string;
  readonly set: Partial<PositionRow>;
  /** Counts a late acknowledgement: always, or only if the row has another token. */
  readonly late?: 'always' | 'if lost' | undefined;
}

export interface PositionChanges {
  readonly kind: 'positions';
  /** The entry has no effect unless the store has this lineage. */
  readonly lineage: string;
  readonly changes: readonly PositionChange[];
}

let tables: Tables | undefined;

export function subscriptionTables(): Tables {
  tables ??= { [SUBSCRIPTIONS_TABLE]: table(PositionRow, { primaryKey: 'subscription' }) };
  return tables;
}

export function subscriptionDigests(names: readonly string[]): Digests {
  return Object.fromEntries(names.map((name) => [digestName(name), 1]));
}

function digestName(name: string): string {
  return `subscription.${name}`;
}

/** The sequences with which an activation records the start positions of the subscriptions that it adds. */
export function startSequences(
  { store, setup }: ReplicatedFsm,
  names: readonly string[],
  adopted: Readonly<Record<string, number>>,
) {
  const added = names.filter((name) => !(digestName(name) in setup.hosted.release.digests));
  return Object.fromEntries(
    added.flatMap((name) => startEntries(name, store.head, getOwn(adopted, name) as number | undefined)),
  );
}

/** The stored row of a subscription that the active release lists, or its initial row if none is stored. */
export function rowOf(fsm: ReplicatedFsm, name: string): PositionRow {
  const { store, setup } = fsm;
  const stored = store.read((db) => db[SUBSCRIPTIONS_TABLE]?.get(name as never)) as PositionRow | undefined;
  const listedAt = listedOffset(setup.hosted.settings, name);
  if (stored?.listedAt === listedAt) return stored;
  const adopted = adoptedOffset(setup.hosted.settings, name);
  const isNew = adopted === undefined;
  const offset = adopted ?? listedAt;
  const unused = { owner: null, token: '', checkpoint: null, hasAfter: false, lateAcks: 0 };
  return { subscription: name, listedAt, lineage: store.lineage, offset, isNew, ...unused };
}

/** The rows that an entry writes. Caught-up subscriptions skip its batch, or each save would trigger another. */
export function changedRows(
  fsm: ReplicatedFsm,
  names: readonly string[],
  { lineage, changes }: PositionChanges,
): InternalWrites {
  const { head } = fsm.store;
  if (lineage !== fsm.store.lineage) return {};
  const rows = new Map(names.toSorted().map((name) => [name, rowOf(fsm, name)]));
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

/** The rows with which the valid positions continue after an erasure. */
export function rowsInLineage(fsm: ReplicatedFsm, names: readonly string[], lineage: string): InternalWrites {
  const moved = validRows(fsm, names).map((row) => inLineage(row, fsm.store.lineage, lineage));
  return { rows: { [SUBSCRIPTIONS_TABLE]: moved } };
}

/** As `rowsInLineage`, but the checkpoints stay in the old lineage, which makes the subscribers reload their copies. */
export function rowsAfterRepair(fsm: ReplicatedFsm, names: readonly string[], lineage: string): InternalWrites {
  return { rows: { [SUBSCRIPTIONS_TABLE]: validRows(fsm, names).map((row) => unclaimed({ ...row, lineage })) } };
}

function validRows(fsm: ReplicatedFsm, names: readonly string[]): readonly PositionRow[] {
  return names.map((name) => rowOf(fsm, name)).filter((row) => positionOf(fsm, row).status !== 'invalid');
}

function unclaimed(row: PositionRow): PositionRow {
  return { ...row, owner: null, token: '' };
}

/** Moves a position from the lineage that an erasure has ended to a later one. */
export function inLineage<Row extends Partial<PositionRow>>(row: Row, erased: string, lineage: string): Row {
  const { checkpoint } = row;
  return {
    ...row,
    lineage,
    ...(typeof checkpoint === 'string' && { checkpoint: continuedCheckpoint(checkpoint, erased, lineage) }),
  };
}

/** The position from which a subscription gets the batch of an applied entry again, or else the oldest batch. */
export function rewoundTo(fsm: ReplicatedFsm, row: PositionRow, index: number): Partial<PositionRow> {
  const offset = Math.min(row.offset, fsm.findOffset(index - 1) ?? fsm.store.retainedFrom - 1);
  if (row.checkpoint === null) return { offset, checkpoint: null };
  const checkpoint = { ...readCheckpoint(row.checkpoint), offset, newest: offset, at: undefined };
  return { offset, checkpoint: writeCheckpoint(checkpoint) };
}

/** Converts a row to a position. It stays valid after a recovery of the cluster, but not after a restore. */
export function positionOf({ store, setup }: ReplicatedFsm, row: PositionRow): StoredPosition {
  const { subscription: name, offset, hasAfter } = row;
  const isValid = row.lineage === store.lineage || setup.hosted.endOf(row.lineage) !== undefined;
  const position = {
    name,
    offset,
    hasAfter,
    ...(row.checkpoint !== null && { checkpoint: movedTo(row.checkpoint, offset) }),
  };
  return isValid
    ? { ...position, lineage: store.lineage, status: 'held' }
    : { ...position, lineage: row.lineage, status: 'invalid' };
}

/** Advances a checkpoint past batches that its subscriber does not select. */
export function movedTo(text: string, offset: number): string {
  const checkpoint = readCheckpoint(text);
  return offset > checkpoint.newest ? writeCheckpoint({ ...checkpoint, offset, newest: offset, at: undefined }) : text;
}
