import type { ByteLog, LogCaps, LogRewrite, RewrittenFiles, WrittenSchema } from '../../log/byte-log.js';
import { offsetOfBody } from '../../log/format/frame.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';

export const NO_FILES: RewrittenFiles = { rewritten: [], removed: [] };

/**
 * The one step between the commit queue and the stored log. It passes each group of batches on, with two exceptions:
 *
 * - It waits at the `barrier`.
 * - A batch that comes with a rewrite of the log, as that of an erasure does, is committed together with the rewrite.
 */
export class LogAppender {
  readonly caps: LogCaps;
  /** Returns a promise while something else must be stored before the next asynchronous append. */
  barrier: (() => Promise<unknown> | undefined) | undefined;
  readonly #log: ByteLog;
  readonly #isSync: boolean;
  /** The rewrite that is waiting for its batch. */
  #next: { readonly offset: number; readonly rewrite: LogRewrite } | undefined;
  /** The files of the last rewrite. */
  #files = NO_FILES;

  /** @param isSync whether to append synchronously, which the log must then support */
  constructor(log: ByteLog, isSync = false) {
    this.caps = log.caps;
    this.#log = log;
    this.#isSync = isSync;
  }

  /** As in `ByteLog`. */
  append(bodies: readonly Uint8Array[], schema: WrittenSchema, isAlone: boolean): Promise<void> {
    const barrier = this.barrier?.();
    if (barrier !== undefined) return barrier.then(() => this.append(bodies, schema, isAlone));
    const next = this.#next;
    const at = next === undefined ? -1 : bodies.findIndex((body) => offsetOfBody(body) === next.offset);
    if (next === undefined || at < 0) return this.#append(bodies, schema, isAlone);
    return this.#appendWithRewrite(bodies, at, next.rewrite, schema);
  }

  /** Appends a batch before it returns. Returns false if the batch needs `append` instead. */
  appendSync(body: Uint8Array, schema: WrittenSchema): boolean {
    if (!this.#isSync || (this.#next !== undefined && this.#next.offset === offsetOfBody(body))) return false;
    this.#log.appendSync!([body], schema);
    return true;
  }

  /** Runs `commit`, which makes the batch at `offset` and waits for it. That batch is committed with the rewrite. */
  async withRewrite(rewrite: LogRewrite, offset: number, commit: () => Promise<unknown>): Promise<RewrittenFiles> {
    this.#next = { offset, rewrite };
    try {
      await commit();
      return this.#files;
    } finally {
      this.#next = undefined;
    }
  }

  /** Whether the batch at an offset is committed with a rewrite. */
  hasRewrite(offset: number): boolean {
    return this.#next?.offset === offset;
  }

  /** Must be called when the batches from an offset on are reverted, since other batches will get their offsets. */
  revertFrom(offset: number): void {
    if (this.#next !== undefined && this.#next.offset >= offset) this.#next = undefined;
  }

  #append(bodies: readonly Uint8Array[], schema: WrittenSchema, isAlone = false): Promise<void> {
    if (!this.#isSync) return this.#log.append(bodies, schema, isAlone);
    return new Promise((resolve) => resolve(this.#log.appendSync!(bodies, schema)));
  }

  /** @param at the index of the body that is committed with the rewrite */
  async #appendWithRewrite(
    bodies: readonly Uint8Array[],
    at: number,
    rewrite: LogRewrite,
    schema: WrittenSchema,
  ): Promise<void> {
    if (at > 0) await this.#append(bodies.slice(0, at), schema);
    try {
      this.#files = await rewrite.commit(bodies[at]!, schema);
      if (at + 1 < bodies.length) await this.#append(bodies.slice(at + 1), schema);
    } catch (error) {
      // Report `OutcomeUnknown`: the original error would imply that none of the batches was written.
      if (bodies.length === 1) throw error;
      const message = `only a part of the last transactions is in the log: ${messageOf(error)}`;
      throw new MemoirError('OutcomeUnknown', message, { cause: error });
    }
  }
}
