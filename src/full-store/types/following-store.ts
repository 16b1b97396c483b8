import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { LogPlan } from '../../log/byte-log.js';
import type { Keep } from '../../log/retention-options.js';
import type { StoreOptions } from './options.js';
import type { ReadableStore } from './readable-store.js';

/** Options of a read-only store, which follows a log while another process writes to it. */
export interface FollowingOptions<S extends Tables, E extends Events = NoEvents> extends Pick<
  StoreOptions<S, E>,
  | 'tables'
  | 'events'
  | 'projections'
  | 'effects'
  | 'streamsAsState'
  | 'history'
  | 'stateHash'
  | 'keep'
  | 'idWindow'
  | 'pinnedBytesMax'
  | 'migrate'
  | 'personalMeta'
  | 'upgrades'
  | 'codec'
  | 'strict'
  | 'mode'
  | 'clock'
  | 'onError'
> {
  /** The log: `fileLog({ dir })` from `memoir/log/file`. */
  readonly log: LogPlan;
  /** With it, `keep` limits only what is in memory, and all that the log has can be read. */
  readonly retain?: Keep;
  /** Takes no lock and writes nothing. */
  readonly readOnly: true;
}

/**
 * A read-only store that follows a log while another process writes to it. It takes no lock and writes nothing. If the
 * log is restored, or drops batches before they were read, the store reads the whole log again: streams with markers
 * get `reset`, others end as in a restore. If the log becomes unreadable, the error goes to `onError`, and the store
 * closes.
 */
export interface FollowingStore<S extends Tables, E extends Events = NoEvents>
  extends ReadableStore<S, E>, AsyncDisposable {
  /** Ends streams, live queries and `waitFor`. The last state remains readable. */
  close(): Promise<void>;
}
