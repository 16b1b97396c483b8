// The requests that members send to the leader, for those kinds whose code itself sends requests.

import type { EncodedCall } from '../../../commands/command-runner.js';
import type { HistoryPart } from '../../../store/facade.js';
import type { FolderListing } from '../replication/cluster-snapshot.js';

/** A call, without its input. `digest` is that of the input's schema. A `ServedCall` is encoded as text. */
export type CallHeader = readonly [
  number: number,
  name: string,
  version: number,
  digest: number,
  call: EncodedCall['call'] | string,
  timeoutMs?: number,
];

export interface ForwardedCalls {
  readonly process: string;
  /** The calls may run only under the claim of this term. */
  readonly term: number;
  readonly calls: readonly CallHeader[];
}

/** The options of `resume` are encoded as text, since they can have a date. */
export type Operation =
  | { readonly name: 'retry' | 'skip'; readonly key: string }
  | { readonly name: 'resume'; readonly effect: string; readonly options: string }
  | { readonly name: 'confirm-environment'; readonly environment: string | undefined };

/** Identifies a history. It changes with the leader's process, and when its folder is swapped. */
export type Source = string;

export interface HistoryRequests {
  readonly 'list-history': [{ readonly offer?: string }, { readonly source: Source; readonly listing: FolderListing }];
  readonly 'read-history': [{ readonly source: Source; readonly part: HistoryPart; readonly at: number }, Uint8Array];
}
