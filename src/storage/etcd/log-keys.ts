import type { KeyRange, KeyValue } from './etcd-api.js';

/** Numbers have this many digits in keys, so that keys sort like numbers. */
const DIGITS = 16;
/** Sorts after all characters of names. */
const END = '~';
const ANY_KEY = /^(?<log>[\w/.-]+):(?<kind>block:(?=\d{16}$)|compaction:|value:|removal$)/;

/** The keys of a log in etcd. All begin with its name and a colon. */
export class LogKeys {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  block(index: number): string {
    return this.#numbered('block', index);
  }

  /** The key range of the blocks with indexes in [from, before). Unbounded if `before` is omitted. */
  blocks(from = 0, before?: number): KeyRange {
    return {
      key: this.block(from),
      range_end: before === undefined ? `${this.name}:block:${END}` : this.block(before),
    };
  }

  value(name: string): string {
    return `${this.name}:value:${name}`;
  }

  values(prefix: string): KeyRange {
    return { key: this.value(prefix), range_end: this.value(prefix + END) };
  }

  /** Each removal of a value writes to this key. */
  get removal(): string {
    return `${this.name}:removal`;
  }

  /** A marker of the revision that etcd had at a time, in ms since 1970. */
  marker(time: number): string {
    return this.#numbered('compaction', time);
  }

  /** All markers, or those before a time. */
  markers(before?: number): KeyRange {
    const range_end = before === undefined ? `${this.name}:compaction:${END}` : this.marker(before);
    return { key: this.marker(0), range_end };
  }

  #numbered(kind: string, number: number): string {
    return `${this.name}:${kind}:${String(number).padStart(DIGITS, '0')}`;
  }
}

export function keyOf({ key }: KeyValue): string {
  return new TextDecoder().decode(key);
}

/** The index of a block, or the time of a marker. */
export function numberOf(kv: KeyValue): number {
  return Number(keyOf(kv).slice(-DIGITS));
}

/** Parses a key of any memoir log; undefined for other keys. `kindEnd` sorts after the log's keys of the same kind. */
export function parseKey(kv: KeyValue): { log: string; isBlock: boolean; kindEnd: string } | undefined {
  const { log, kind } = ANY_KEY.exec(keyOf(kv))?.groups ?? {};
  if (log === undefined) return undefined;
  return { log, isBlock: kind === 'block:', kindEnd: `${log}:${kind}${END}` };
}
