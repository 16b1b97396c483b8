import type {
  ConsumerClaim,
  ConsumerRegistry,
  ConsumerRequest,
  PositionEdit,
} from '../../changes/consumers/consumer-registry.js';
import type { LeaseLog } from '../../changes/consumers/leases/lease-log.js';
import { LeasedConsumers } from '../../changes/consumers/leases/leased-consumers.js';
import type { NamedConsumers } from '../../changes/consumers/named-consumers.js';
import type { ConsumerPosition } from '../../log/byte-log.js';
import { positionOf, type ConsumerRecords } from '../../storage/blocks/block-positions.js';
import type { FullParts } from '../full-parts.js';
import type { SwappableLog } from './swappable-log.js';

/** What the subscriptions of a cluster need of a node. */
export interface SharedNames extends Pick<LeaseLog, 'tick' | 'report'> {
  /** The option `subscriptions`. */
  readonly names: readonly string[];
  /** As `BlockPositions.update`, for the records in the replicated state. */
  readonly update: (change: (records: ConsumerRecords) => void) => Promise<ConsumerRecords>;
  /** Removes the record of a name that is no longer listed. */
  readonly forget: (name: string) => Promise<void>;
  /** The names whose reader in this process has `from: 'now'`. */
  readonly fromNow: Set<string>;
  readonly sync: () => Promise<void>;
}

/** How long a node may be silent before another one takes over its subscriptions, in ms. */
const TAKEOVER_MS = 5000;

/** A restore of a cluster always changes the lineage, so all its positions are of one generation. */
export const CLUSTER_GENERATION = '';

/** The named consumers of a node. Listed names have leases in the cluster, and the others are in the node's folder. */
export class NodeConsumers implements ConsumerRegistry {
  /** Also has a copy of each listed position, which holds batches in this folder, and goes into its backups. */
  readonly local: NamedConsumers;
  readonly #shared: SharedNames;
  readonly #leased: LeasedConsumers | undefined;

  constructor(parts: FullParts, log: SwappableLog, local: NamedConsumers, shared: SharedNames) {
    this.local = local;
    this.#shared = shared;
    if (shared.names.length === 0) return;
    const { sync } = shared;
    this.#leased = new LeasedConsumers({ parts, log: leaseLogOf(log, shared), takeoverMs: TAKEOVER_MS, sync });
    this.#leased.attach();
  }

  /** Call when the node is connected to its cluster. Resolves when the consumers are closed. */
  async run(): Promise<void> {
    await this.#leased?.run();
  }

  /** Copies the cluster's positions into the folder. @param known the names that the cluster has ever had */
  mirror(records: ConsumerRecords, known: readonly string[]): void {
    for (const name of this.#shared.names.filter((one) => known.includes(one))) {
      const record = records.get(name);
      this.local.mirror(name, record && positionOf(record));
    }
  }

  claim(request: ConsumerRequest): ConsumerClaim {
    const { name, stream } = request;
    const claim = this.#registryOf(name).claim(request);
    if (stream.from === undefined) this.#shared.fromNow.add(name);
    else this.#shared.fromNow.delete(name);
    return claim;
  }

  isShared(name: string): boolean {
    return this.#shared.names.includes(name);
  }

  list(): readonly ConsumerPosition[] {
    return this.#merged(this.local.list(), this.#leased?.list());
  }

  async read(): Promise<readonly ConsumerPosition[]> {
    return this.#merged(await this.local.read(), await this.#leased?.read());
  }

  edit(name: string, edit: PositionEdit): Promise<ConsumerPosition> {
    return this.#registryOf(name).edit(name, edit);
  }

  async remove(name: string): Promise<void> {
    await this.#registryOf(name).remove(name);
    if (!this.isShared(name)) await this.#shared.forget(name);
  }

  whenNamesStored(): Promise<unknown> | undefined {
    return this.local.whenNamesStored();
  }

  /** Saves the positions in the cluster, and gives up the leases. If that fails, the next owner repeats messages. */
  async release(): Promise<void> {
    await this.#leased?.close().catch(() => undefined);
  }

  async close(): Promise<void> {
    await this.release();
    await this.local.close();
  }

  #registryOf(name: string): ConsumerRegistry {
    return this.isShared(name) ? this.#leased! : this.local;
  }

  #merged(local: readonly ConsumerPosition[], leased: readonly ConsumerPosition[] = []): readonly ConsumerPosition[] {
    const shared = leased.filter(({ name }) => this.isShared(name));
    return [...local.filter(({ name }) => !shared.some((one) => one.name === name)), ...shared];
  }
}

function leaseLogOf(log: SwappableLog, { update, tick, report }: SharedNames): LeaseLog {
  return {
    get floor() {
      return log.floor;
    },
    positions: { update, idleCall: undefined },
    newest: { generation: CLUSTER_GENERATION },
    // The entry that changes the lineage also moves the records.
    ancestry: { endOf: () => Promise.resolve(undefined), knownEndOf: () => undefined },
    findFloor: () => Promise.resolve(),
    tick,
    report,
  };
}
