import { setMaxListeners } from 'node:events';

import { onAbort } from '../../platform/async/abort.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { isSameValue, type BlockRange, type BlockStore, type ExpectedBlock } from '../blocks/block-store.js';
import { Warnings } from '../blocks/warnings.js';
import {
  DELETE_RANGE,
  EQUAL,
  GREATER,
  LESS,
  MOD,
  NODELETE,
  PUT,
  RANGE,
  TRANSACTION,
  VERSION,
  type Comparison,
  type EtcdMethod,
  type KeyValue,
  type Operation,
  type RangeAnswer,
  type RangeRequest,
} from './etcd-api.js';
import { EtcdClient, type EtcdCall, type EtcdConnection } from './etcd-client.js';
import { isFull } from './etcd-errors.js';
import { HistoryCompactor } from './history-compactor.js';
import { keyOf, LogKeys, numberOf } from './log-keys.js';
import { hasPrefix } from './prefix-comparisons.js';

/** The options of `etcdLog` that are specific to etcd. */
export interface EtcdOptions extends EtcdConnection {
  /** The name of the log: all its keys start with it and a colon. It has letters, digits and `/ - _ .`. */
  readonly name: string;
  /**
   * Makes memoir compact the history of the whole cluster when it is this old, in milliseconds. Other programs can then
   * no longer read or watch from older revisions. `Infinity` leaves it to etcd's `--auto-compaction-retention`.
   * Default: 5 minutes, if only memoir has keys in the cluster. It then also compacts when it closes. Otherwise it
   * compacts nothing. Use the same value for all logs of a cluster. Since etcd 3.4.42, 3.5.28 and 3.6.9, only the role
   * `root` may compact; `onError` gets a refusal.
   */
  readonly revisionsKeptMs?: number;
}

type RequestOf<M> = M extends EtcdMethod<infer Q, object> ? Q : never;

export const ETCD_OPTIONS = ['name', 'endpoints', 'tls', 'username', 'password', 'timeoutMs', 'revisionsKeptMs'];
/** etcd's default limit of a request is 1.5 MiB (`--max-request-bytes`); the rest is for keys. */
const BYTES_MAX = 1_500_000;
/** Blocks per request: 24 MB if all have the largest size. */
const PAGE = 16;
/** Blocks per request after a page of small blocks. The larger page makes reading them three times as fast. */
const PAGE_AFTER_SMALL = 64;
const SMALL_BYTES = 2 ** 14;
/** Blocks removed per request. etcd answers nobody else meanwhile; 10,000 take about 0.2 s. */
const REMOVED_AT_ONCE = 10_000;

/**
 * Stores blocks in etcd 3.4 or later, each under a key of its own. Appends are durable on a majority of nodes.
 *
 * @example
 * ```ts ignore it needs a cluster
 * const store = new EtcdBlockStore({ name: 'orders', endpoints: ['http://10.0.0.1:2379', 'http://10.0.0.2:2379'] });
 * ```
 */
export class EtcdBlockStore implements BlockStore {
  readonly bytesMax = BYTES_MAX;
  readonly durability = 'quorum';
  readonly isLinearizable = true;
  readonly #client: EtcdClient;
  readonly #keys: LogKeys;
  readonly #compactor: HistoryCompactor;
  readonly #warnings = new Warnings();
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;

  /** @throws `OptionInvalid` */
  constructor(options: EtcdOptions) {
    checkOptions('EtcdBlockStore', options, ETCD_OPTIONS);
    const { name, endpoints, timeoutMs, revisionsKeptMs } = options;
    if (!/^[\w/.-]+$/.test(name)) throw invalid('name', name, 'must have letters, digits and / - _ .');
    checkEndpoints(endpoints);
    if (timeoutMs !== undefined && (typeof timeoutMs !== 'number' || !(timeoutMs > 0)))
      throw invalid('timeoutMs', timeoutMs, 'must be a number of ms above 0');
    if (revisionsKeptMs !== undefined && (typeof revisionsKeptMs !== 'number' || !(revisionsKeptMs >= 0)))
      throw invalid('revisionsKeptMs', revisionsKeptMs, 'must be a number of ms, at least 0');
    const warn = this.#warnings.add;
    this.#client = connect(options, warn);
    this.#keys = new LogKeys(name);
    this.#compactor = new HistoryCompactor({ client: this.#client, keys: this.#keys, revisionsKeptMs, warn });
    setMaxListeners(0, this.#closing.signal); // one for each request
  }

  async append(index: number, block: Uint8Array, previous?: ExpectedBlock): Promise<Uint8Array | undefined> {
    checkSize('block', block);
    const call: EtcdCall = { signal: this.#signal() };
    let stored: Uint8Array | undefined;
    try {
      const answer = await this.#client.call(TRANSACTION, this.#appending(index, block, previous), call);
      if (answer.succeeded === 1) return undefined;
      const [there, first] = answer.responses!.map(({ response_range }) => response_range?.kvs?.[0]);
      if (there === undefined && first !== undefined && numberOf(first) > index)
        throw compacted(index, numberOf(first));
      if (there === undefined) throw cannotFollow(index, previous);
      stored = bytesOf(there);
    } catch (cause) {
      // A full etcd refuses the request before comparing keys, so check whether an earlier append stored the block.
      if (isFull(cause)) stored = await this.#find(index).catch(() => void (call.isUncertain = true));
      if (stored === undefined && call.isUncertain === true && !isRewound(cause)) throw outcomeUnknown(index, cause);
      if (stored === undefined) throw cause;
    }
    // If the stored block equals ours, an unanswered attempt of this call stored it: report success.
    return call.isUncertain === true && Buffer.compare(stored, block) === 0 ? undefined : stored;
  }

  async matches(index: number, expected: ExpectedBlock): Promise<boolean> {
    const { succeeded } = await this.#call(TRANSACTION, { compare: this.#isStored(index, expected), success: [] });
    return succeeded === 1;
  }

  async range(): Promise<BlockRange> {
    const { kvs, count } = await this.#range(this.#firstBlock);
    // The last block is not found by a descending sort, which would make etcd read all blocks.
    const first = kvs?.[0] === undefined ? 1 : numberOf(kvs[0]);
    return { first, last: first + (count ?? 0) - 1 };
  }

  async *read(from: number, to: number): AsyncGenerator<Uint8Array> {
    let size = PAGE;
    for (let next = from; next <= to;) {
      const { kvs = [] } = await this.#page(next, Math.min(to, next + size - 1));
      if (kvs.length === 0) throw missing(next, await this.range());
      for (const kv of kvs) yield bytesOf(kv);
      next += kvs.length;
      size = kvs.every((kv) => bytesOf(kv).length < SMALL_BYTES) ? PAGE_AFTER_SMALL : PAGE;
    }
  }

  async *follow(from: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const ending = new AbortController();
    const end = (): void => ending.abort();
    const stopListening = [onAbort(signal, end), onAbort(this.#closing.signal, end)];
    const call: EtcdCall = { signal: ending.signal, isEndless: true };
    try {
      let isBehind = false;
      for (let next = from; !(signal.aborted || this.#closing.signal.aborted);) {
        const { kvs = [], header } = await this.#page(next, isBehind ? next + PAGE - 1 : undefined, call);
        for (const kv of kvs) yield bytesOf(kv);
        next += kvs.length;
        const isLast = !isBehind && kvs.length === 0;
        isBehind = kvs.length === PAGE;
        if (!isLast) continue;
        const create_request = { ...this.#keys.blocks(next), start_revision: header.revision + 1, filters: [NODELETE] };
        for await (const kv of this.#client.watch({ create_request }, ending.signal)) {
          yield bytesOf(kv);
          next++;
        }
      }
    } catch (error) {
      if (!ending.signal.aborted) throw error;
    } finally {
      for (const stop of stopListening) stop();
      ending.abort();
    }
  }

  async truncate(before: number): Promise<void> {
    const { first, last } = await this.range();
    const end = Math.min(before, last);
    for (let next = first; next < end;) {
      next = Math.min(next + REMOVED_AT_ONCE, end);
      await this.#call(DELETE_RANGE, this.#keys.blocks(0, next));
      this.#compactor.schedule();
    }
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    checkSize('value', value);
    const key = this.#keys.value(name);
    await this.#replace(key, { request_put: { key, value } });
  }

  async putIf(name: string, value: Uint8Array, expected: Uint8Array | undefined): Promise<boolean> {
    checkSize('value', value);
    const key = this.#keys.value(name);
    const found = (await this.#range({ key })).kvs?.[0];
    if (!isSameValue(found && bytesOf(found), expected)) return false;
    const compare = [{ target: MOD, result: EQUAL, key, mod_revision: found?.mod_revision ?? 0 }];
    const { succeeded } = await this.#call(TRANSACTION, { compare, success: [{ request_put: { key, value } }] });
    if (found !== undefined) this.#compactor.schedule();
    return succeeded === 1;
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const { kvs } = await this.#range({ key: this.#keys.value(name) });
    return kvs?.[0] && bytesOf(kvs[0]);
  }

  async list(prefix: string): Promise<readonly string[]> {
    const { kvs = [] } = await this.#range({ ...this.#keys.values(prefix), keys_only: true });
    return kvs.map((kv) => keyOf(kv).slice(this.#keys.value('').length));
  }

  async delete(name: string): Promise<void> {
    const key = this.#keys.value(name);
    await this.#call(PUT, { key: this.#keys.removal }).catch((error: unknown) => {
      // Ignore a full database: it refuses this fencing write, but also the delayed puts that need fencing.
      if (!isFull(error)) throw error;
    });
    await this.#replace(key, { request_delete_range: { key } });
  }

  onWarning(tell: (warning: MemoirError) => void): void {
    this.#warnings.sendTo(tell);
  }

  close(): Promise<void> {
    this.#closing.abort();
    this.#closed ??= this.#compactor.close().finally(() => this.#client.close());
    return this.#closed;
  }

  /** The transaction that stores a block if the one before it is the last one. */
  #appending(index: number, block: Uint8Array, previous?: ExpectedBlock): RequestOf<typeof TRANSACTION> {
    const key = this.#keys.block(index);
    const isAbsent = { target: VERSION, result: EQUAL, version: 0, key };
    const compare =
      index === 1
        ? [{ ...isAbsent, ...this.#keys.blocks(1) }] // so that a compacted block 1 cannot be recreated
        : [isAbsent, ...this.#isStored(index - 1, previous)];
    return {
      compare,
      success: [{ request_put: { key, value: block } }],
      failure: [{ request_range: { key } }, { request_range: this.#firstBlock }],
    };
  }

  #isStored(index: number, expected?: ExpectedBlock): readonly Comparison[] {
    const key = this.#keys.block(index);
    if (expected !== undefined && expected.prefix.length > 0) return hasPrefix(key, expected.prefix);
    return [{ target: VERSION, result: GREATER, version: 0, key }];
  }

  get #firstBlock(): RangeRequest {
    return { ...this.#keys.blocks(), limit: 1, keys_only: true };
  }

  async #find(index: number): Promise<Uint8Array | undefined> {
    const { kvs } = await this.#range({ key: this.#keys.block(index) });
    return kvs?.[0] && bytesOf(kvs[0]);
  }

  /**
   * Writes a key with compare-and-set, so that a delayed attempt cannot undo a newer write. A deleted key has no
   * revision, so this also compares the `removal` key, which every `delete` writes.
   */
  async #replace(key: string, write: Operation): Promise<void> {
    for (;;) {
      const { kvs, header } = await this.#range({ key, keys_only: true });
      const compare = [
        { target: MOD, result: EQUAL, key, mod_revision: kvs?.[0]?.mod_revision ?? 0 },
        { target: MOD, result: LESS, key: this.#keys.removal, mod_revision: header.revision + 1 },
      ];
      const { succeeded } = await this.#call(TRANSACTION, { compare, success: [write] });
      if (succeeded !== 1) continue;
      if (kvs !== undefined) this.#compactor.schedule();
      return;
    }
  }

  /**
   * Reads a page of blocks starting at `from`. Without `to`, the page is empty if `from` is past the last block. Pass
   * `to` for long reads: etcd counts all keys in the range for each response, so open ranges take quadratic time.
   *
   * @throws `OffsetCompacted`
   */
  async #page(from: number, to?: number, call?: EtcdCall): Promise<RangeAnswer> {
    const blocks = to === undefined ? { ...this.#keys.blocks(from), limit: PAGE } : this.#keys.blocks(from, to + 1);
    const answer = await this.#range(blocks, call);
    const first = answer.kvs?.[0];
    if (first !== undefined && numberOf(first) !== from) throw compacted(from, numberOf(first));
    return answer;
  }

  #range(request: RangeRequest, call?: EtcdCall): Promise<RangeAnswer> {
    return this.#call(RANGE, request, call);
  }

  #call<Q extends object, A extends object>(
    method: EtcdMethod<Q, A>,
    request: Q,
    call: EtcdCall = { signal: this.#signal() },
  ): Promise<A> {
    return this.#client.call(method, request, call);
  }

  /** @throws `StoreClosed` */
  #signal(): AbortSignal {
    const { signal } = this.#closing;
    if (signal.aborted)
      throw new MemoirError('StoreClosed', `the connection of log ${this.#keys.name} to etcd is closed`);
    return signal;
  }
}

/** Returns a plain `Uint8Array`, because the methods of a `Buffer` behave differently. */
function bytesOf({ value }: KeyValue): Uint8Array {
  return value === undefined ? new Uint8Array() : new Uint8Array(value.buffer, value.byteOffset, value.length);
}

/** True if the log was rewound, which proves that it has no block from an earlier attempt. Compaction does not. */
function isRewound(error: unknown): boolean {
  return error instanceof MemoirError && error.code === 'LineageChanged';
}

function outcomeUnknown(index: number, cause: unknown): MemoirError {
  const message = `etcd did not say whether it has stored block ${index}: ${(cause as Error).message}`;
  return new MemoirError('OutcomeUnknown', message, { cause });
}

function cannotFollow(index: number, previous?: ExpectedBlock): MemoirError {
  if (previous === undefined)
    return new MemoirError('LogRefused', `etcd has no block ${index - 1} for block ${index} to follow`);
  return new MemoirError(
    'LineageChanged',
    `etcd has lost block ${index - 1}: it may have been restored from a backup`,
    { reason: 'LogRewound' },
  );
}

function missing(index: number, { first, last }: BlockRange): MemoirError {
  if (index < first) return compacted(index, first);
  return new MemoirError('LogRefused', `etcd has no block ${index} yet; the last is ${last}`);
}

function compacted(index: number, first: number): MemoirError {
  return new MemoirError('OffsetCompacted', `block ${index} was removed from etcd; the first is ${first}`);
}

function checkSize(what: string, { length }: Uint8Array): void {
  if (length <= BYTES_MAX) return;
  const fields = { limit: BYTES_MAX, actual: length };
  throw new MemoirError('LogRefused', `a ${what} of ${length} bytes exceeds etcd's limit of ${BYTES_MAX}`, fields);
}

function connect(options: EtcdOptions, warn: (warning: MemoirError) => void): EtcdClient {
  try {
    return new EtcdClient(options, warn);
  } catch (cause) {
    const message = `tls of EtcdBlockStore has a certificate or key that cannot be read: ${(cause as Error).message}`;
    throw new MemoirError('OptionInvalid', message, { path: 'tls', cause });
  }
}

function checkEndpoints(endpoints: unknown): void {
  if (!Array.isArray(endpoints) || endpoints.length === 0)
    throw invalid('endpoints', endpoints, 'must be the URLs of the nodes');
  for (const [i, endpoint] of endpoints.entries()) {
    const url = typeof endpoint === 'string' && URL.canParse(endpoint) ? new URL(endpoint) : undefined;
    const path = `endpoints.${i}`;
    // These two errors omit the URL, because it may contain a password.
    if (url !== undefined && (url.username !== '' || url.password !== ''))
      throw new MemoirError('OptionInvalid', `${path} must not have a user: use username and password`, { path });
    if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
      throw new MemoirError('OptionInvalid', `${path} must be a URL that starts with http: or https:`, { path });
    if (url.pathname !== '/')
      throw invalid(path, endpoint, 'must not have a path, because calls by gRPC have their own');
  }
}

function invalid(path: string, value: unknown, rule: string): MemoirError {
  return new MemoirError('OptionInvalid', `${path} of EtcdBlockStore ${rule}, got ${show(value)}`, { path });
}
