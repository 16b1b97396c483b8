import type { Readable, Writable } from 'node:stream';

import { MemoirError, messageOf, platform, type ErrorCode } from '../../core/facade.js';
import { frameOf, FrameReader, Kind, type Frame } from './frames.js';

/** Error codes, indexed by the first byte of raftd's error reply. */
const CODES: readonly ErrorCode[] = ['Defect', 'LogRefused', 'OutcomeUnknown', 'LogLocked', 'OptionInvalid', 'Damaged'];

/** Answers a request of raftd. Requests run concurrently. */
export type Responder = (kind: number, data: Buffer) => Promise<Uint8Array | void>;

/**
 * Requests and replies in both directions, over the pipes of raftd. The frames of one turn of the event loop share a
 * write, so raftd gets their entries together, and syncs them together.
 */
export class Link {
  readonly #output: Writable;
  readonly #respond: Responder;
  readonly #waiting = new Map<number, { resolve(data: Buffer): void; reject(error: Error): void }>();
  #nextId = 1;

  constructor(input: Readable, output: Writable, respond: Responder) {
    this.#output = output;
    this.#respond = respond;
    const reader = new FrameReader();
    // Write errors are ignored: they mean that raftd has exited, which the closed input also signals.
    output.on('error', () => undefined);
    input.on('data', (chunk: Buffer) => {
      for (const frame of reader.take(chunk)) {
        if (frame.kind >= Kind.reply) this.#settle(frame);
        else if (this.isOpen) void this.#answer(frame);
      }
    });
    input.on('close', () => {
      this.close();
      for (const waiter of this.#waiting.values())
        waiter.reject(new MemoirError('OutcomeUnknown', 'raftd has ended before it answered'));
      this.#waiting.clear();
    });
  }

  get isOpen(): boolean {
    return this.#output.writable;
  }

  ask(kind: number, ...parts: readonly Uint8Array[]): Promise<Buffer> {
    if (!this.isOpen) return Promise.reject(new MemoirError('LogRefused', 'raftd has ended'));
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      this.#send(kind, id, ...parts);
      this.#waiting.set(id, { resolve, reject });
    });
  }

  /** Tells raftd to exit. Replies keep arriving until it does. */
  close(): void {
    this.#output.end();
  }

  #send(kind: number, id: number, ...parts: readonly Uint8Array[]): void {
    const output = this.#output;
    if (!this.isOpen) return;
    if (output.writableCorked === 0) {
      output.cork();
      void platform.pause().then(() => output.uncork());
    }
    output.write(frameOf(kind, id, parts));
  }

  async #answer({ kind, id, data }: Frame): Promise<void> {
    try {
      const reply = await this.#respond(kind, data);
      if (id !== 0) this.#send(Kind.reply, id, reply ?? new Uint8Array());
    } catch (error) {
      this.#send(Kind.error, id, Buffer.of(CODES.indexOf('OutcomeUnknown')), Buffer.from(messageOf(error)));
    }
  }

  #settle({ kind, id, data }: Frame): void {
    const waiter = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (kind === Kind.reply) waiter?.resolve(data);
    else waiter?.reject(new MemoirError(CODES[data[0]!] ?? 'Defect', `raftd: ${data.toString('utf8', 1)}`));
  }
}
