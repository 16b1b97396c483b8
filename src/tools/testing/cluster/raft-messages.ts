import type { LogEntry, StoredSnapshot } from './disk.js';

/** The messages of Raft. Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014. */
export type Message = { readonly from: string; readonly term: number } & (
  | { readonly type: 'askVote'; readonly lastIndex: number; readonly lastTerm: number }
  | { readonly type: 'takeOver' }
  | { readonly type: 'vote'; readonly isGranted: boolean }
  | {
      readonly type: 'append';
      readonly prevIndex: number;
      readonly prevTerm: number;
      readonly entries: readonly LogEntry[];
      readonly commit: number;
      readonly round: number;
    }
  | { readonly type: 'install'; readonly snapshot: StoredSnapshot; readonly round: number }
  | {
      readonly type: 'appended';
      readonly isMatch: boolean;
      /** The newest index that matches the leader's log; if `isMatch` is false, the newest that may match. */
      readonly index: number;
      /** True if the node has lost entries that it has acknowledged. */
      readonly hasLost?: boolean;
      readonly round: number;
    }
);

export type MessageOf<T extends Message['type']> = Extract<Message, { readonly type: T }>;
