import type { AnyChange } from '../../../log/batch.js';
import { plainToJson } from '../../../codecs/values/plain-json.js';
import type { Extra } from '../subscription-types.js';

/** Where a subscription continues. */
export interface Mark {
  offset: number;
  position: string;
}

/** The part of a message that is passed to the listener when the message is acknowledged. */
export interface Content extends Extra {
  readonly offset: number;
  readonly changes: readonly AnyChange[];
}

interface Entry extends Mark {
  readonly content: Content;
  readonly number: number;
  readonly bytes: number;
  isAcked: boolean;
  next: Entry | undefined;
}

export interface AckListener {
  /** @param mark the new position, or undefined if an earlier message is still unacknowledged */
  onAck(content: Content, mark: Mark | undefined): void;
  /** A message was acknowledged again, after later ones. */
  onRepeated(content: Content): void;
  /** A change was acknowledged before an earlier change of the same row. Undefined if that does not matter. */
  readonly onOvertaken: ((change: AnyChange) => void) | undefined;
}

/** Limits the search for out-of-order acks, in messages and in changes per message. A sample is enough to warn. */
const SAMPLE = 16;

/** The queue of emitted messages, starting at the oldest unacknowledged one. */
export class AckWindow {
  size = 0;
  bytes = 0;
  #added = 0;
  /** All messages up to this number are acknowledged. */
  #acked = 0;
  readonly #listener: AckListener;
  #first: Entry | undefined;
  #last: Entry | undefined;

  constructor(listener: AckListener) {
    this.#listener = listener;
  }

  get oldest(): Content | undefined {
    return this.#first?.content;
  }

  /** Adds a message, and returns the function that acknowledges it. */
  add({ offset, position }: Mark, content: Content, bytes: number): () => void {
    const entry: Entry = { offset, position, content, number: ++this.#added, bytes, isAcked: false, next: undefined };
    if (this.#last === undefined) this.#first = entry;
    else this.#last.next = entry;
    this.#last = entry;
    this.size++;
    this.bytes += bytes;
    return () => {
      if (entry.isAcked) return entry.number < this.#acked ? this.#listener.onRepeated(content) : undefined;
      entry.isAcked = true;
      if (entry !== this.#first) this.#findOvertaken(entry);
      this.#listener.onAck(content, entry === this.#first ? this.#advance(entry) : undefined);
    };
  }

  /** Moves the mark of the newest message over a skipped batch. Returns false if all are acknowledged. */
  extend({ offset, position }: Mark): boolean {
    if (this.#last === undefined) return false;
    this.#last.offset = offset;
    this.#last.position = position;
    return true;
  }

  /** Forgets all messages. Their acknowledgements then do nothing. */
  clear(): void {
    for (let entry = this.#first; entry !== undefined; entry = entry.next) entry.isAcked = true;
    this.#first = this.#last = undefined;
    this.size = this.bytes = 0;
  }

  #advance(first: Entry): Mark {
    let acked = first;
    for (let entry: Entry | undefined = first; entry?.isAcked === true; entry = this.#first) {
      acked = entry;
      this.#first = entry.next;
      // Unlink the entry, so that a message which the subscriber keeps does not retain all later ones.
      entry.next = undefined;
      this.size--;
      this.bytes -= entry.bytes;
    }
    if (this.#first === undefined) this.#last = undefined;
    this.#acked = acked.number;
    return acked;
  }

  #findOvertaken(acked: Entry): void {
    const { onOvertaken } = this.#listener;
    if (onOvertaken === undefined || acked.content.load !== undefined) return;
    const sampleOf = ({ content }: Entry): readonly AnyChange[] => content.changes.slice(0, SAMPLE);
    const rows = new Set(sampleOf(acked).map(rowOf));
    let entry = this.#first!;
    for (let left = rows.size > 0 ? SAMPLE : 0; left > 0 && entry !== acked; left--, entry = entry.next!) {
      const overtaken = entry.isAcked ? undefined : sampleOf(entry).find((one) => rows.has(rowOf(one)));
      if (overtaken !== undefined) return onOvertaken(overtaken);
    }
  }
}

export function rowOf({ table, key }: AnyChange): string {
  return plainToJson([table, key]);
}
