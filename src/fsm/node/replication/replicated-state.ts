import { MemoirError, type WrittenSchema } from '../../../core/facade.js';
import type { Deletion } from '../../../store/facade.js';
import type { Entry } from '../../types.js';
import {
  decodeMessage,
  type Boundary,
  type Claim,
  type Fenced,
  type HistoryEnd,
  type Message,
  type Part,
  type Replace,
} from './messages.js';
import { recordsIn } from './position-records.js';

/** What every node computes from the entries alone. It heads the snapshots of the consensus library. */
export interface ReplicatedState extends HistoryEnd {
  /** The index of the newest entry in the consensus library's log. Programs see other indexes: those of batches. */
  readonly entry: number;
  /** The term and the process of the newest claim. The term is 0 before the first one. */
  readonly term: number;
  readonly writer: string;
  /** The number of fenced messages that have counted. */
  readonly number: number;
  /** The lineages that restores and recoveries have ended. */
  readonly earlier: readonly string[];
  /** That of the newest group. */
  readonly schema?: WrittenSchema | undefined;
  /** Those of the newest deploy. */
  readonly program?: string;
  readonly releaseId?: string | undefined;
  /** The ids of the releases that have led before that deploy. */
  readonly replacedReleases?: readonly string[];
  /** The newest history that the members have prepared and switched to. */
  readonly replaced?: Pick<Replace, 'id' | 'lineage' | 'head'>;
  /** The newest erasure in this lineage, and the newest deletion of history. */
  readonly erased?: Removal | undefined;
  readonly deleted?: (Deletion & Removal) | undefined;
  readonly positions: Positions;
  /** Set if the cluster has replicated commands up to this entry. */
  readonly upgrade?: Pick<Boundary, 'head' | 'hash'> & { readonly entry: number };
  /** True from a recovery until the cluster has a new lineage. */
  readonly isRecovered?: boolean;
}

/** The positions of the cluster's subscriptions. */
export interface Positions {
  readonly version: string;
  /** As in `SetPositions`; empty at first. */
  readonly text: string;
  /** The names that have ever had a position. */
  readonly known: readonly string[];
}

/** Data that every member has to remove from its files. */
export interface Removal {
  /** The index and the offset of the last batch of the erasure, or of the oldest batch that stays. */
  readonly index: number;
  readonly offset: number;
  /** The entries up to this one may have the data. */
  readonly entry: number;
}

export const EMPTY_STATE: ReplicatedState = {
  entry: 0,
  term: 0,
  writer: '',
  number: 0,
  lineage: '',
  head: 0,
  earlier: [],
  positions: { version: '', text: '', known: [] },
};

/** A message that counts, with the bodies of its batches. */
export interface Counted {
  readonly message: Exclude<Message, { kind: 'part' }>;
  readonly bodies: readonly Uint8Array[];
}

/**
 * Decides which entries count, and keeps the state that follows from them.
 *
 * A new leader commits a claim before it runs commands. Raft applies entries in order, so once the leader has applied
 * its own claim, it has every batch of the earlier leaders. A leader numbers the entries that it proposes, and nodes
 * ignore a number that they have already seen, so a leader can safely propose an entry twice. Nodes also ignore entries
 * from an earlier leader once they have applied the new leader's claim.
 */
export class Fence {
  state = EMPTY_STATE;
  /** The pieces of the large entry that is under way. */
  #large: { readonly bytes: Uint8Array; at: number } | undefined;

  /** False between the pieces of a large entry, which a snapshot would lose. */
  get isWhole(): boolean {
    return this.#large === undefined;
  }

  restore(state: ReplicatedState): void {
    this.state = state;
    this.#large = undefined;
  }

  /** Notes an entry that has a command. */
  pass({ index }: Entry): void {
    this.state = { ...this.state, entry: index };
  }

  /** Returns undefined if the entry has no effect. @throws `Damaged`, `FormatUnknown` */
  take({ index, term, data }: Entry): Counted | undefined {
    // The batches outlive the call, and the library may reuse its buffers.
    const counted = this.#open(term, new Uint8Array(data));
    this.state = { ...this.state, ...(counted && changesOf(this.state, counted, { index, term })), entry: index };
    return counted;
  }

  #open(term: number, data: Uint8Array): Counted | undefined {
    const { state } = this;
    const { message, strings: bodies } = decodeMessage(data);
    if (message.kind === 'recover') return { message, bodies };
    if (message.kind === 'positions')
      return message.before === state.positions.version ? { message, bodies } : undefined;
    if (message.kind === 'delete-history') {
      const isNew = message.lineage === state.lineage && message.index > (state.deleted?.index ?? 0);
      return isNew ? { message, bodies } : undefined;
    }
    if (message.kind === 'claim') {
      if (term === state.term) return undefined;
      this.#large = undefined;
      return { message, bodies };
    }
    if (message.term !== term || term !== state.term || message.number <= state.number) return undefined;
    // A leader proposes a message only after the previous one has counted, so a gap means that entries are lost.
    if (message.number > state.number + 1 || (message.kind === 'group' && message.first !== state.head + 1))
      throw new MemoirError('Damaged', `it does not follow batch ${state.head}, so an earlier entry is lost`);
    return message.kind === 'part' ? this.#addPiece(message, bodies[0]!) : { message, bodies };
  }

  #addPiece({ term, at, size }: Part & Fenced, piece: Uint8Array): Counted | undefined {
    const large = (this.#large ??= { bytes: new Uint8Array(size), at: 0 });
    if (at < large.at) return undefined;
    large.bytes.set(piece, at);
    large.at = at + piece.length;
    if (large.at < size) return undefined;
    this.#large = undefined;
    return this.#open(term, large.bytes);
  }
}

function changesOf(
  state: ReplicatedState,
  { message, bodies }: Counted,
  { index: entry, term }: Omit<Entry, 'data'>,
): Partial<ReplicatedState> {
  switch (message.kind) {
    case 'claim':
      return { term, writer: message.process, ...(state.term === 0 && firstClaim(state, message, entry)) };
    case 'positions':
      return withPositions(state, message.version, message.positions);
    case 'group':
      return { number: message.number, head: state.head + bodies.length, schema: message.schema ?? state.schema };
    case 'delete-history':
      return { deleted: { index: message.index, offset: message.offset, cleanFrom: message.cleanFrom, entry } };
    case 'deployed': {
      const { number, program, releaseId } = message;
      const earlier = [state.replacedReleases ?? [], state.releaseId ?? []].flat();
      return { number, program, releaseId, replacedReleases: earlier.filter((id) => id !== releaseId) };
    }
    case 'recover':
      return { isRecovered: true };
    case 'replace': {
      const { number, id, lineage, head, erasedBefore: index, positions } = message;
      const moved = positions !== undefined && withPositions(state, id, positions);
      const changes = { number, lineage, head, schema: undefined, replaced: { id, lineage, head }, ...moved };
      if (index !== undefined) return { ...changes, erased: { index, offset: head, entry } };
      const earlier = [...state.earlier, state.lineage];
      return { ...changes, earlier, erased: undefined, deleted: undefined, isRecovered: false };
    }
  }
}

/**
 * The first claim chooses the lineage. A configured name would be the same after the cluster was set up again, and old
 * positions would then seem valid.
 */
function firstClaim(state: ReplicatedState, { lineage, upgrade }: Claim, entry: number): Partial<ReplicatedState> {
  if (upgrade === undefined) return { lineage };
  const { head, hash, deleted, positions } = upgrade;
  const removal = deleted && { ...deleted, entry };
  return { lineage, head, upgrade: { head, hash, entry }, deleted: removal, ...withPositions(state, hash, positions) };
}

function withPositions(state: ReplicatedState, version: string, text: string): Partial<ReplicatedState> {
  const known = [...new Set([...state.positions.known, ...recordsIn(text).keys()])];
  return { positions: { version, text, known } };
}
