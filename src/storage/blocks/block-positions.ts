import { MemoirError } from '../../platform/errors.js';
import type { ConsumerPosition, PositionStore } from '../../log/byte-log.js';
import { decodePositions, encodePositions } from '../../log/format/consumer-positions.js';
import { isSameValue, type BlockStore, type IdleCall } from './block-store.js';

const NAME = 'consumers';

/** A lease, which gives one reader the exclusive right to run a consumer. */
export interface StoredLease {
  readonly id: string;
  /** Grows with each renewal. */
  readonly renewals: number;
  /** How long the lease lasts without a renewal, in ms. */
  readonly ms: number;
}

export interface ConsumerRecord extends ConsumerPosition {
  /** The generation of the blocks which the consumer has read. A restore changes it, even if it keeps the lineage. */
  readonly generation: string;
  readonly lease?: StoredLease | undefined;
  /** The id of the last lease, also after it was given up. */
  readonly owner?: string;
}

/** The consumer records, by consumer name. */
export type ConsumerRecords = Map<string, ConsumerRecord>;

export function positionOf({
  generation: _generation,
  lease: _lease,
  owner: _owner,
  ...position
}: ConsumerRecord): ConsumerPosition {
  return position;
}

/** The named consumers of a shared log. They are one value, which is changed only by compare-and-set. */
export class BlockPositions implements PositionStore {
  readonly #store: BlockStore;
  readonly #generation: () => string | undefined;
  /** A read that detects changes to the records since the last `update`. Set only if that update wrote nothing. */
  idleCall: IdleCall | undefined;

  /**
   * @param store it needs `putIf` or `transaction` for changes
   * @param generation returns the generation of the newest block
   */
  constructor(store: BlockStore, generation: () => string | undefined) {
    this.#store = store;
    this.#generation = generation;
  }

  async load(): Promise<readonly ConsumerPosition[]> {
    return decode(await this.#store.get(NAME)).map((record) =>
      positionOf(record.generation === this.#generation() ? record : { ...record, status: 'invalid' }),
    );
  }

  /** Replaces all positions, and ends all leases. Call it after the log's blocks are stored. */
  async save(positions: readonly ConsumerPosition[]): Promise<void> {
    const generation = this.#generation()!;
    await this.update((records) => {
      records.clear();
      for (const position of positions) records.set(position.name, { ...position, generation });
    });
  }

  /**
   * Changes the records atomically, and returns them. Writes nothing if they stay the same.
   *
   * @param change is retried after a conflict; after a lost response, it may see its own earlier changes
   */
  async update(change: (records: ConsumerRecords) => void): Promise<ConsumerRecords> {
    this.idleCall = undefined;
    for (;;) {
      const before = await this.#store.get(NAME);
      const records = new Map(decode(before).map((record) => [record.name, record]));
      change(records);
      const after = before === undefined && records.size === 0 ? undefined : encodePositions([...records.values()]);
      if (isSameValue(before, after)) {
        this.idleCall = { kind: 'get', name: NAME, expected: before };
        return records;
      }
      if (await this.#putIf(after!, before)) return records;
    }
  }

  async #putIf(value: Uint8Array, expected: Uint8Array | undefined): Promise<boolean> {
    const store = this.#store;
    if (store.putIf !== undefined) return store.putIf(NAME, value, expected);
    return store.transaction!(async (tx) => {
      if (!isSameValue(await tx.get(NAME), expected)) return false;
      await tx.put(NAME, value);
      return true;
    });
  }
}

function decode(bytes: Uint8Array | undefined): readonly ConsumerRecord[] {
  const records = bytes === undefined ? [] : decodePositions(bytes);
  if (records !== undefined) return records as readonly ConsumerRecord[];
  const advice = 'remove it, and consumers start again from where you tell them';
  throw new MemoirError('Damaged', `the value "${NAME}" of the log is damaged: ${advice}`);
}
