import { MessageType } from './message-type.js';

// The parts of etcd's API that memoir uses, with the names that they have in
// https://github.com/etcd-io/etcd/blob/main/api/etcdserverpb/rpc.proto.

/** A method, with the types of its request and its answer. */
export interface EtcdMethod<Q extends object, A extends object> {
  readonly path: string;
  readonly request: MessageType<Q>;
  readonly answer: MessageType<A>;
}

export interface KeyValue {
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
  readonly mod_revision: number;
}

interface Answer {
  readonly header: { readonly revision: number };
}

export interface KeyRange {
  readonly key: string;
  /** Exclusive. Absent if only the key is meant. */
  readonly range_end?: string;
}

export interface RangeRequest extends KeyRange {
  readonly limit?: number;
  readonly keys_only?: boolean;
}

export interface RangeAnswer extends Answer {
  readonly kvs?: readonly KeyValue[];
  /** The number of keys in the whole range. */
  readonly count?: number;
}

interface Put {
  readonly key: string;
  readonly value?: Uint8Array;
}

export interface Comparison extends KeyRange {
  readonly result: number;
  readonly target: number;
  readonly version?: number;
  readonly mod_revision?: number;
  readonly value?: Uint8Array;
}

export const EQUAL = 0;
export const GREATER = 1;
export const LESS = 2;
export const VERSION = 0;
export const MOD = 2;
export const VALUE = 3;

/** An operation of a transaction. Exactly one field is set. */
export interface Operation {
  readonly request_range?: RangeRequest;
  readonly request_put?: Put;
  readonly request_delete_range?: KeyRange;
}

interface Transaction {
  readonly compare: readonly Comparison[];
  readonly success: readonly Operation[];
  readonly failure?: readonly Operation[];
}

interface TransactionAnswer extends Answer {
  /** Absent if a comparison failed. */
  readonly succeeded?: number;
  readonly responses?: readonly { readonly response_range?: RangeAnswer }[];
}

export interface WatchRequest {
  readonly create_request: KeyRange & { readonly start_revision: number; readonly filters: readonly number[] };
}

export const NODELETE = 1;

interface WatchAnswer {
  readonly events?: readonly { readonly kv: KeyValue }[];
  readonly canceled?: number;
  /** Absent if the watch was canceled because its revision is compacted. */
  readonly cancel_reason?: Uint8Array;
}

const keyRange = new MessageType<KeyRange>({ key: 1, range_end: 2 });
const rangeRequest = new MessageType<RangeRequest>({ key: 1, range_end: 2, limit: 3, keys_only: 8 });
const put = new MessageType<Put>({ key: 1, value: 2 });
const comparison = new MessageType<Comparison>({
  result: 1,
  target: 2,
  key: 3,
  version: 4,
  mod_revision: 6,
  value: 7,
  range_end: 64,
});
const operation = new MessageType<Operation>({
  request_range: [1, rangeRequest],
  request_put: [2, put],
  request_delete_range: [3, keyRange],
});
const header = new MessageType<Answer['header']>({ revision: 3 });
const keyValue = new MessageType<KeyValue>({ key: 1, mod_revision: 3, value: 5 });
const rangeAnswer = new MessageType<RangeAnswer>({ header: [1, header], kvs: [2, keyValue, 'list'], count: 4 });
const answer = new MessageType<Answer>({ header: [1, header] });
const operationAnswer = new MessageType<{ response_range?: RangeAnswer }>({ response_range: [1, rangeAnswer] });
const event = new MessageType<{ kv: KeyValue }>({ kv: [2, keyValue] });

export const RANGE = method('KV/Range', rangeRequest, rangeAnswer);
export const PUT = method('KV/Put', put, answer);
export const DELETE_RANGE = method('KV/DeleteRange', keyRange, answer);
export const TRANSACTION = method(
  'KV/Txn',
  new MessageType<Transaction>({
    compare: [1, comparison, 'list'],
    success: [2, operation, 'list'],
    failure: [3, operation, 'list'],
  }),
  new MessageType<TransactionAnswer>({ header: [1, header], succeeded: 2, responses: [3, operationAnswer, 'list'] }),
);
export const COMPACT = method('KV/Compact', new MessageType<{ readonly revision: number }>({ revision: 1 }), answer);
export const WATCH = method(
  'Watch/Watch',
  new MessageType<WatchRequest>({
    create_request: [
      1,
      new MessageType<WatchRequest['create_request']>({ key: 1, range_end: 2, start_revision: 3, filters: 5 }),
    ],
  }),
  new MessageType<WatchAnswer>({ canceled: 4, cancel_reason: 6, events: [11, event, 'list'] }),
);
export const AUTHENTICATE = method(
  'Auth/Authenticate',
  new MessageType<{ readonly name: string; readonly password: string }>({ name: 1, password: 2 }),
  new MessageType<{ readonly token: Uint8Array }>({ token: 2 }),
);

function method<Q extends object, A extends object>(
  path: string,
  request: MessageType<Q>,
  answered: MessageType<A>,
): EtcdMethod<Q, A> {
  return { path: `etcdserverpb.${path}`, request, answer: answered };
}
