import type { ErrorCode, ErrorFields, Meta, Table } from '../../core/facade.js';
import type { NodeStatus } from '../../fsm/node/status-types.js';
import type {
  ConsumerChange,
  ConsumerChangeReport,
  ConsumerStats,
  MergePreview,
  StoreEffects,
  UndoRange,
} from '../../store/facade.js';

export type AnyTables = Readonly<Record<string, Table<Readonly<Record<string, unknown>>>>>;

/** A row to write, with its primary key as `get` takes it. `key` is omitted if the row lacks a field of the key. */
export interface KeyedRow {
  readonly key?: unknown;
  readonly row: unknown;
}

/** What a node can be asked to do with its cluster. */
export type ClusterAction =
  | { readonly action: 'status' }
  | { readonly action: 'transfer'; readonly id?: string | undefined }
  | { readonly action: 'remove'; readonly id: string; readonly dryRun?: boolean; readonly force?: boolean }
  | { readonly action: 'resume'; readonly effect: string; readonly from: 'earliest' | 'restore' | 'latest' | Date }
  /** Deletes the batches up to `offset`. Without `force`, it first waits for the named subscribers. */
  | { readonly action: 'delete-history'; readonly offset: number; readonly dryRun?: boolean; readonly force?: boolean }
  /** `backup` is the absolute path of a backup folder or a snapshot file. A dry run does not read it. */
  | {
      readonly action: 'restore';
      readonly backup: string;
      readonly dryRun?: boolean;
      /** False restores only the state of a folder. If it is absent, the node's own default applies. */
      readonly keepHistory?: boolean;
    };

/** The status of a node, and that of its Raft. */
export interface ClusterStatus extends NodeStatus {
  /** False if `members` may be out of date, because the node has no leader or is not `running`. */
  readonly hasCurrentMembers: boolean;
  /** Part of `RaftStatus`. Absent with another consensus library, and if raftd does not answer. */
  readonly raft?: {
    readonly clusterId?: string;
    readonly joinProblem?: string;
    readonly refusedPeer?: string;
    readonly diskProblem?: string;
    readonly certificateProblem?: string;
    readonly term: number;
    readonly lastIndex: number;
  };
}

/** What a running program can be asked to do. Each request is at most one transaction. */
export type ControlRequest =
  /** Only returns the newest offset and the lineage. */
  | { readonly kind: 'ping' }
  | ({ readonly kind: 'cluster'; readonly timeoutMs?: number | undefined } & ClusterAction)
  | { readonly kind: 'getCodec' }
  | { readonly kind: 'listConsumers' }
  /** Resumes all effects of a store that wait after a restore. */
  | { readonly kind: 'resumeEffects'; readonly from: 'earliest' | 'restore' | 'latest' | Date }
  /** Lists the parked deliveries of all effects, of a store or a node. */
  | { readonly kind: 'listParked' }
  /** Calls `effects.retry` or `effects.skip` with the key of a delivery. */
  | { readonly kind: 'retryDelivery' | 'skipDelivery'; readonly key: string }
  | { readonly kind: 'changeConsumer'; readonly change: ConsumerChange }
  | {
      readonly kind: 'write';
      readonly table: string;
      readonly rows: readonly KeyedRow[];
      /** What to do if a different row with the same key exists. An equal row is never written again. */
      readonly onConflict: 'refuse' | 'replace' | 'skip';
      readonly meta: Meta;
    }
  | { readonly kind: 'undo'; readonly offset: number; readonly meta: Meta }
  /** An undo with options. It has a kind of its own, so that a program which does not know them refuses it. */
  | {
      readonly kind: 'undoWith';
      readonly target: number | UndoRange;
      readonly merge?: boolean;
      /** The side that wins all conflicts. */
      readonly resolve?: 'ours' | 'theirs' | undefined;
      /** Undoes batches with events too, and emits nothing to compensate for them. */
      readonly keepEvents?: boolean;
      readonly dryRun?: boolean;
      readonly meta: Meta;
    };

/** The answer to a `ControlRequest`. */
export interface ControlAnswer {
  /** The offset of the batch that was written, or of the newest batch if nothing has changed. */
  readonly offset: number;
  /** The number of changes in the batch; 0 if nothing has changed. */
  readonly changes: number;
  /** The id of the program's log. Only in the answer to `ping`. */
  readonly lineage?: string;
  /** Only in a node's answer to `ping`. */
  readonly isNode?: true;
  /** Only in the answer to `cluster`: the status after the action. */
  readonly cluster?: ClusterStatus;
  /** Only in the answer to `getCodec`: the name of the codec that encodes new rows. */
  readonly codec?: string | undefined;
  /** Only in the answer to `listConsumers`. */
  readonly consumers?: readonly ConsumerStats[];
  /** For `resumeEffects`: the names of the effects. */
  readonly resumed?: readonly string[];
  /** Only in the answer to `listParked`. */
  readonly parked?: ReturnType<StoreEffects['parked']>;
  /** Only in the answer to `changeConsumer`. */
  readonly report?: ConsumerChangeReport;
  /** Only in the answer to the dry run of an undo: its `MergePreview`, with the messages of the violations. */
  readonly preview?: Pick<MergePreview<AnyTables>, 'changes' | 'conflicts' | 'resolved'> & {
    readonly violations: readonly string[];
  };
}

/** An answer, or an error of memoir without its stack. */
export type Reply =
  | { readonly answer: ControlAnswer }
  | ({ readonly code: ErrorCode; readonly message: string } & Pick<
      ErrorFields,
      'reason' | 'summary' | 'path' | 'table'
    >);
