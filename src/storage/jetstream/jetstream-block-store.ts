import { setMaxListeners } from 'node:events';

import { onAbort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import { isSameValue, type BlockRange, type BlockStore, type ExpectedBlock } from '../blocks/block-store.js';
import { Warnings } from '../blocks/warnings.js';
import { ArrivingBlocks } from './arriving-blocks.js';
import { BlockSubscription } from './block-subscription.js';
import { checkJetStreamOptions, type JetStreamOptions } from './jetstream-options.js';
import { LogStream } from './log-stream.js';
import { NatsClient, type NatsCall } from './nats-client.js';
import { isFull } from './nats-errors.js';
import { SAFE_SETTINGS, type WantedSettings } from './stream-settings.js';

interface Parts {
  readonly name: string;
  readonly client: NatsClient;
  readonly blocks: LogStream;
  readonly values: LogStream;
  readonly warnings: Warnings;
}

/** A block that the stream had at a time. */
interface SeenBlock {
  readonly index: number;
  readonly block: Uint8Array;
  /** When the request was sent, by `platform.elapsed`. */
  readonly at: number;
  /** Aborts when its connection is lost. */
  readonly lost: AbortSignal;
}

/** Part of a message's size limit that its headers need: ours when it is sent, those of JetStream when it is read. */
const HEADER_BYTES = 1_024;
const RETRY_MS = 50;
/** A follower without new blocks checks after this time whether it has missed some. */
const SILENCE_MS = 1_000;
/** For this long after a block was seen, in ms, the next append does not reread that block to verify it. */
const SEEN_MS = 250;
/** A replicated stream must lack a block this long before it counts as lost: a stale leader may be answering. */
const MISSING_MS = 5_000;

/**
 * Stores blocks in a stream of NATS JetStream 2.9 or later, where the sequence number of a message is the index of its
 * block. JetStream acknowledges a block when most servers have it in memory; when they sync it to disk is a setting of
 * the servers, `sync_interval`.
 *
 * @example
 * ```ts ignore it needs a cluster
 * const store = await JetStreamBlockStore.open({ name: 'orders', servers: ['nats://10.0.0.1', 'nats://10.0.0.2'] });
 * ```
 */
export class JetStreamBlockStore implements BlockStore {
  readonly bytesMax: number;
  readonly durability = 'os';
  /** False, because a deposed leader can answer with stale data until it notices the new leader. */
  readonly isLinearizable = false;
  readonly #client: NatsClient;
  readonly #name: string;
  readonly #blocks: LogStream;
  readonly #values: LogStream;
  readonly #warnings: Warnings;
  readonly #closing = new AbortController();
  readonly #puts = new SerialQueue();
  #seen: SeenBlock | undefined;
  /** The last block of the stream, as `matches` has read it. */
  #compared: { readonly index: number; readonly storedAt: string; readonly block: Uint8Array | undefined } | undefined;

  private constructor({ name, client, blocks, values, warnings }: Parts) {
    this.#name = name;
    this.#client = client;
    this.#blocks = blocks;
    this.#values = values;
    this.#warnings = warnings;
    this.bytesMax = Math.min(client.payloadBytesMax, blocks.messageBytesMax, values.messageBytesMax) - HEADER_BYTES;
  }

  /** Connects to JetStream, and creates missing streams. @throws (rejects) `OptionInvalid`, `LogRefused` */
  static async open(options: JetStreamOptions): Promise<JetStreamBlockStore> {
    checkJetStreamOptions(options);
    const { name, replicas, streamBytesMax = -1 } = options;
    const warnings = new Warnings();
    const client = await NatsClient.connect(options, warnings.add);
    const open = (own: WantedSettings): Promise<LogStream> => {
      const wanted = { ...SAFE_SETTINGS, num_replicas: replicas ?? 3, max_bytes: streamBytesMax, ...own };
      return LogStream.open({ client, wanted, replicas, warn: warnings.add });
    };
    try {
      const republish = { src: subjectOf(name, 'blocks'), dest: subjectOf(name, 'stored') };
      const blocks = await open({ name: `memoir_${name}_blocks`, subjects: [republish.src], republish });
      const subjects = [subjectOf(name, 'values.*')];
      const values = await open({ name: `memoir_${name}_values`, subjects, max_msgs_per_subject: 1 });
      return new JetStreamBlockStore({ name, client, blocks, values, warnings });
    } catch (error) {
      await client.close();
      throw error;
    }
  }

  async append(index: number, block: Uint8Array, previous?: ExpectedBlock): Promise<Uint8Array | undefined> {
    this.#checkSize('block', block);
    const call = this.#client.newCall();
    let stored: Uint8Array | undefined;
    try {
      await this.#blocks.checkWritable(call);
      stored = await this.#append(index, block, previous, call);
    } catch (cause) {
      if (!(cause instanceof MemoirError) || cause.code === 'LineageChanged') throw cause;
      // A full stream refuses the block without checking the sequence, so see whether an earlier append stored it.
      if (isFull(cause)) stored = await this.#read(index).catch(() => void (call.isUncertain = true));
      if (stored === undefined) throw call.isUncertain === true ? outcomeUnknown(index, cause) : cause;
    }
    // If the stored block equals ours, an unanswered attempt of this call stored it: report success.
    return call.isUncertain === true && stored !== undefined && Buffer.compare(stored, block) === 0
      ? undefined
      : stored;
  }

  async matches(index: number, expected: ExpectedBlock): Promise<boolean> {
    const { last_seq, last_ts: storedAt } = await this.#blocks.state();
    if (index !== last_seq) return isExpected(await this.#read(index), expected);
    // Cache the last block: an idle store calls this every second, and the block may be large.
    let compared = this.#compared;
    if (compared?.block === undefined || compared.index !== index || compared.storedAt !== storedAt) {
      compared = { index, storedAt, block: await this.#read(index) };
      this.#compared = compared;
    }
    return isExpected(compared.block, expected);
  }

  async range(): Promise<BlockRange> {
    return this.#range();
  }

  async *read(from: number, to: number): AsyncGenerator<Uint8Array> {
    if (from > to) return;
    const { first, last } = await this.#range();
    if (from < first) throw compacted(from, first);
    if (from > last && (await this.#read(from)) === undefined)
      throw new MemoirError('LogRefused', `JetStream has no block ${from} yet; the last is ${last}`);
    yield* this.#stored(from, to);
  }

  async *follow(from: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const ending = new AbortController();
    const end = (): void => ending.abort();
    const stopListening = [onAbort(signal, end), onAbort(this.#closing.signal, end)];
    if (signal.aborted || this.#closing.signal.aborted) end();
    setMaxListeners(0, ending.signal); // one for each request
    const arriving = new ArrivingBlocks(from);
    const subject = subjectOf(this.#name, 'stored');
    const subscription = new BlockSubscription({ client: this.#client, subject, arriving, warn: this.#warnings.add });
    try {
      while (!ending.signal.aborted) {
        subscription.renew();
        const block = arriving.take();
        if (block !== undefined) yield block;
        else if (arriving.isBehind) yield* this.#catchUp(arriving, ending.signal);
        else await arriving.wait(SILENCE_MS, ending.signal);
      }
    } catch (error) {
      if (!ending.signal.aborted) throw error;
    } finally {
      for (const stop of stopListening) stop();
      subscription.close();
    }
  }

  async truncate(before: number): Promise<void> {
    const { first, last } = await this.#range();
    const seq = Math.min(before, last);
    // A purge up to sequence 0 or 1 removes everything.
    if (seq > first) await this.#client.ask((streams) => streams.purge(this.#blocks.name, { seq }));
  }

  async put(name: string, value: Uint8Array): Promise<void> {
    this.#checkSize('value', value);
    const call = this.#client.newCall();
    const subject = this.#valueSubject(name);
    await this.#puts.run(async () => {
      for (;;) {
        // Make the write conditional on the last sequence, so that a delayed attempt cannot undo a newer write.
        const { last_seq: lastSequence } = await this.#values.state(call);
        await this.#values.checkWritable(call);
        if (await this.#client.publish({ subject, data: value, lastSequence }, call)) return;
        await platform.wait(Math.random() * RETRY_MS);
      }
    });
  }

  async putIf(name: string, value: Uint8Array, expected: Uint8Array | undefined): Promise<boolean> {
    this.#checkSize('value', value);
    const call = this.#client.newCall();
    const subject = this.#valueSubject(name);
    // As `update` of NATS's key-value store. If a former leader answers with an old message, its sequence is refused.
    const found = await this.#client.ask((all) => all.getMessage(this.#values.name, { last_by_subj: subject }), call);
    if (!isSameValue(found?.data, expected)) return false;
    await this.#values.checkWritable(call);
    return this.#client.publish({ subject, data: value, lastSubjectSequence: found?.seq ?? 0 }, call);
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    return this.#client.read(this.#values.name, { last_by_subj: this.#valueSubject(name) });
  }

  async list(prefix: string): Promise<readonly string[]> {
    const subjects_filter = subjectOf(this.#name, 'values.*');
    const { state } = await this.#client.ask((streams) => streams.info(this.#values.name, { subjects_filter }));
    const names = Object.keys(state.subjects ?? {}).map((subject) => decode(subject.split('.').at(-1)!));
    return names.filter((name) => name.startsWith(prefix)).sort();
  }

  async delete(name: string): Promise<void> {
    // A purge that arrives late must not remove a newer value.
    const seq = (await this.#values.state()).last_seq + 1;
    const filter = this.#valueSubject(name);
    await this.#client.ask((streams) => streams.purge(this.#values.name, { filter, seq }));
  }

  onWarning(tell: (warning: MemoirError) => void): void {
    this.#warnings.sendTo(tell);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#client.close();
  }

  /** Returns undefined if JetStream acknowledges the block, otherwise the one that is at its index. */
  async #append(
    index: number,
    block: Uint8Array,
    previous: ExpectedBlock | undefined,
    call: Required<Pick<NatsCall, 'signal' | 'endsAt'>>,
  ): Promise<Uint8Array | undefined> {
    const mayBeSent = async (): Promise<boolean> =>
      previous === undefined || index === 1 || isExpected(await this.#recent(index - 1, call), previous);
    const publication = { subject: subjectOf(this.#name, 'blocks'), data: block, lastSequence: index - 1, mayBeSent };
    let missingAt: number | undefined;
    for (;;) {
      const seen = { index, block, at: platform.elapsed(), lost: this.#client.lost };
      if (await this.#client.publish(publication, call)) {
        this.#seen = seen;
        return undefined;
      }
      this.#seen = undefined;
      const stored = await this.#read(index, call);
      if (stored !== undefined) return stored;
      const { first, last } = await this.#range(call);
      if (index < first) throw compacted(index, first);
      if (previous !== undefined) {
        const before = await this.#read(index - 1, call);
        missingAt = before === undefined ? (missingAt ?? platform.elapsed()) : undefined;
        if (missingAt === undefined ? !isExpected(before, previous) : this.#isLostSince(missingAt))
          throw lost(index - 1);
      }
      // There is a gap, or the answer came from a former leader.
      if (platform.elapsed() > call.endsAt)
        throw new MemoirError('LogRefused', `block ${index} cannot follow block ${last}, the last one in JetStream`);
      await platform.wait(RETRY_MS, this.#closing.signal);
    }
  }

  #isLostSince(missingAt: number): boolean {
    const limitMs = this.#blocks.isReplicated ? Math.min(MISSING_MS, this.#client.timeoutMs / 2) : 0;
    return platform.elapsed() - missingAt >= limitMs;
  }

  /**
   * Returns a block as seen a moment ago, to verify it before appending the next. That suffices because losing a block
   * takes a restart or an election. `Nats-Expected-Last-Msg-Id` cannot do the check: servers forget the id on restart
   * (https://github.com/nats-io/nats-server/pull/8564), so replicas could disagree.
   */
  async #recent(index: number, call: NatsCall): Promise<Uint8Array | undefined> {
    const seen = this.#seen;
    const isRecent = seen?.index === index && !seen.lost.aborted && platform.elapsed() - seen.at < SEEN_MS;
    return isRecent ? seen.block : this.#read(index, call);
  }

  async #range(call?: NatsCall): Promise<BlockRange> {
    const { first_seq, last_seq } = await this.#blocks.state(call);
    return { first: Math.max(1, first_seq), last: last_seq };
  }

  /** Reads the blocks that a follower has missed, up to the stream's current end. */
  async *#catchUp(arriving: ArrivingBlocks, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    arriving.isBehind = false;
    const { first, last } = await this.#range({ signal });
    if (arriving.next < first) throw compacted(arriving.next, first);
    // Drop buffered blocks beyond the stream's end, or the gap before them would cause a busy loop.
    if (arriving.next > last) arriving.dropAfterGap();
    for await (const block of this.#stored(arriving.next, last, { signal })) {
      arriving.skip();
      yield block;
    }
  }

  /**
   * Reads blocks that are known to have been stored. Avoids the library's ordered consumer, which needs permission to
   * create consumers, counts against `max_consumers`, and may be placed on a lagging replica.
   */
  async *#stored(from: number, to: number, call?: NatsCall): AsyncGenerator<Uint8Array> {
    const coming: Promise<Uint8Array>[] = [];
    for (let next = from, requested = from; next <= to; next++) {
      for (; requested <= to && requested < next + this.#client.readsMax; requested++) {
        const block = this.#existing(requested, call);
        block.catch(() => undefined); // thrown later, when the block is awaited
        coming.push(block);
      }
      yield await coming.shift()!;
    }
  }

  async #existing(index: number, call: NatsCall = this.#client.newCall()): Promise<Uint8Array> {
    for (let endsAt = call.endsAt; ;) {
      const block = await this.#read(index, call);
      if (block !== undefined) return block;
      const { first, last } = await this.#range(call);
      if (index < first) throw compacted(index, first);
      endsAt ??= this.#client.newCall().endsAt;
      if (platform.elapsed() > endsAt)
        throw new MemoirError(
          'LogRefused',
          `JetStream has lost block ${index}, or it was deleted; the last is ${last}`,
        );
      await platform.wait(RETRY_MS, call.signal);
    }
  }

  /**
   * Reads a block from the stream's leader. Direct Get is faster, but while one of three servers is paused or
   * partitioned, a third of those requests hang, until the cluster notices minutes later.
   */
  async #read(seq: number, call?: NatsCall): Promise<Uint8Array | undefined> {
    return this.#client.read(this.#blocks.name, { seq }, call);
  }

  #checkSize(what: string, { length }: Uint8Array): void {
    const limit = this.bytesMax;
    if (length <= limit) return;
    const message = `a ${what} of ${length} bytes exceeds the limit of ${limit}: raise max_payload of the NATS servers`;
    throw new MemoirError('LogRefused', `${message}, and max_msg_size of the streams if it is set`, {
      limit,
      actual: length,
    });
  }

  #valueSubject(name: string): string {
    return subjectOf(this.#name, `values.${encode(name)}`);
  }
}

function subjectOf(log: string, end: string): string {
  return `memoir.${log}.${end}`;
}

function isExpected(block: Uint8Array | undefined, { prefix }: ExpectedBlock): boolean {
  return block !== undefined && Buffer.compare(block.subarray(0, prefix.length), prefix) === 0;
}

/** A name as a part of a subject, which has no dots, spaces and wildcards. */
function encode(name: string): string {
  return Buffer.from(name).toString('base64url');
}

function decode(token: string): string {
  return Buffer.from(token, 'base64url').toString();
}

function compacted(index: number, first: number): MemoirError {
  return new MemoirError('OffsetCompacted', `block ${index} was removed from JetStream; the first is ${first}`);
}

function lost(index: number): MemoirError {
  return new MemoirError(
    'LineageChanged',
    `JetStream has lost block ${index}: it may have been restored from a backup`,
    { reason: 'LogRewound' },
  );
}

function outcomeUnknown(index: number, cause: MemoirError): MemoirError {
  const message = `JetStream did not say whether it has stored block ${index}: ${cause.message}`;
  return new MemoirError('OutcomeUnknown', message, { cause });
}
