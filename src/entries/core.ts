export { MemoirError, type ErrorCode, type ErrorFields } from '../platform/errors.js';
export type { Abort } from '../platform/async/abort.js';
export type { Codec, TypeOf } from '../codecs/values/codec.js';
export { bytes, date } from '../codecs/values/date-and-bytes.js';
export { compareKeys, type Key, type KeyPart } from '../codecs/keys/key.js';
export { withShape } from '../codecs/standard-schema/output-codec.js';
export type { StandardSchema } from '../codecs/standard-schema/standard-schema.js';
export type { Schema, WrittenOf } from '../codecs/standard-schema/standard-types.js';
export { table } from '../core/table.js';
export type {
  IndexKey,
  IndexOptions,
  IndexSpec,
  KeyOf,
  Range,
  RowOf,
  Table,
  TableOptions,
  Tables,
} from '../codecs/definitions/table-types.js';
export { event, type EventCodec, type EventOptions } from '../codecs/definitions/event.js';
export type { Batch, Change, ChangeKind, Meta } from '../log/batch.js';
export type { Position } from '../log/position.js';
export type { Keep } from '../log/retention/retention-options.js';
export type { Marker } from '../log/streams/cursor.js';
export type { Holder } from '../engine/history/pins.js';
export type { Bound, Explanation } from '../engine/views/explain.js';
export type { Equality, Stamped } from '../engine/views/live/maintainer.js';
export type {
  Page,
  PageRange,
  PageToken,
  Patch,
  ScanRange,
  TableReader,
  TableWriter,
  View,
} from '../engine/views/view-types.js';
export type { Expectation, QueryExpectation } from '../txn/expectation.js';
export type { Appended, DryRun, Repeated, Transaction, TransactOptions, Unchanged } from '../txn/transaction-types.js';
export { createStore, type CoreStoreOptions } from '../core/core-store.js';
export type { Strict } from '../core/store-options.js';
export type {
  CoreReadableStore,
  CoreStore,
  DiffOptions,
  HistoryRange,
  RowChange,
  ViewOf,
} from '../core/store-types.js';
export type { FollowOptions, StreamOptions, WithMarkers } from '../core/stream-options.js';
