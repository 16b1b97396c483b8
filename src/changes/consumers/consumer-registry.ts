import type { ConsumerPosition } from '../../log/byte-log.js';
import type { AnyStreamOptions } from '../../log/streams/streams.js';
import type { Abort } from '../../platform/async/abort.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import type { StoreParts } from '../../core/store-parts.js';
import { limitOrDefault } from '../../core/store-settings.js';

export type HoldLimit = Pick<ConsumerPosition, 'maxBytes' | 'maxAgeMs'>;

/** A checked call of `changes` with a name. */
export interface ConsumerRequest {
  readonly name: string;
  readonly limit: HoldLimit;
  readonly stream: AnyStreamOptions;
  /** False if the reader has not said where it starts, so that the name must exist. */
  readonly hasStart: boolean;
  /** True if the reader keeps its own position. */
  readonly hasAfter?: boolean;
}

/** An operator's change to a stored position. A new `offset` refers to the current history. May run repeatedly. */
export type PositionEdit = (position: ConsumerPosition) => PositionPatch | 'remove';
export type PositionPatch = Partial<Pick<ConsumerPosition, 'offset' | 'checkpoint'>>;

/** Lets an operator read and edit the consumer positions that a log stores. */
export interface EditablePositions {
  /** The newest positions, with their checkpoints. */
  read(): Promise<readonly ConsumerPosition[]>;
  /** Revokes the current reader's ownership of the name, and stores the edit. Returns the previous position. */
  edit(name: string, edit: PositionEdit): Promise<ConsumerPosition>;
}

/** A reader's claim to a consumer name. The reader advances the position itself. */
export interface ConsumerClaim {
  /** Resolves when the reader owns the name; to undefined if the claim was released, or the store has closed. */
  nextTerm(): Promise<ConsumerTerm | undefined>;
  release(): void;
}

/** A period in which a reader owns its name without interruption. */
export interface ConsumerTerm {
  readonly start: Pick<ConsumerPosition, 'lineage' | 'offset' | 'status' | 'checkpoint'>;
  /** Aborts when the reader loses the name. */
  readonly ending: Abort;
  /** False while another process may have taken over. */
  readonly isFresh: boolean;
  /** Resolves when `isFresh` or `ending` may have changed. */
  renew(): Promise<void>;
  /** Moves the position in the current log. Still works after `release`, until another reader takes the name. */
  advance(offset: number, checkpoint: string): void;
  /** Call for a message handled after `release`, or while not `isFresh`. Counted only if another reader took over. */
  reportLateAck(): void;
  /** The number of late acknowledgements by all readers of this name. */
  readonly lateAcks: number;
  /** Calls a function when `lateAcks` may have changed. */
  watchLateAcks(act: () => void): void;
  /** Resolves when the position is stored. */
  save(): Promise<void>;
  /** Ends the term, if another process could take over. */
  stepDown(): void;
}

/** The named consumers of a store. */
export interface ConsumerRegistry extends EditablePositions {
  claim(request: ConsumerRequest): ConsumerClaim;
  /** On a node, whether another node can take the name over. */
  isShared?(name: string): boolean;
  list(): readonly ConsumerPosition[];
  remove(name: string): Promise<void>;
  /**
   * Resolves when new consumers are stored. Appends must wait for it: a consumer that is lost in a crash would restart
   * at the head, and skip the appended batches.
   */
  whenNamesStored(): Promise<unknown> | undefined;
  /** Ends the claims, and writes the positions for the last time. */
  close(): Promise<void>;
}

export function checkConsumerName(name: unknown): asserts name is string {
  if (typeof name !== 'string' || name === '')
    throw new MemoirError('OptionInvalid', `name must be a string that is not empty, got ${show(name)}`);
}

export function holdLimitOf(
  { settings }: StoreParts,
  given: { readonly bytes?: unknown; readonly ageMs?: unknown } = {},
): HoldLimit {
  checkOptions('holdLimit', given, ['bytes', 'ageMs']);
  return {
    maxBytes: limitOrDefault('holdLimit.bytes', given.bytes, settings.pinnedBytesMax / 2),
    maxAgeMs: limitOrDefault('holdLimit.ageMs', given.ageMs, Infinity),
  };
}
