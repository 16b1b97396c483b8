export interface Size {
  /** The number of objects, arrays and scalars. */
  readonly values: number;
  /** An estimate for the heap of V8, on 64 bits. */
  readonly bytes: number;
}

const SLOT_BYTES = 16;
const OBJECT_BYTES = 48;
const BUFFER_BYTES = 200;

/** Measures plain data. A property that is undefined counts as missing, as it is once a log has been read again. */
export function measure(data: unknown): Size {
  const waiting: object[] = [];
  let values = 0;
  let bytes = 0;
  const count = (value: unknown): void => {
    values++;
    bytes += SLOT_BYTES;
    if (typeof value === 'string') bytes += value.length;
    else if (typeof value === 'bigint') bytes += value.toString(16).length;
    else if (value instanceof Uint8Array) bytes += BUFFER_BYTES + value.length;
    else if (typeof value === 'object' && value !== null) waiting.push(value);
  };
  count(data);
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    bytes += OBJECT_BYTES;
    if (Array.isArray(next)) {
      for (const item of next) count(item);
      continue;
    }
    for (const name of Object.keys(next)) {
      const field = (next as Readonly<Record<string, unknown>>)[name];
      if (field === undefined) continue;
      bytes += name.length;
      count(field);
    }
  }
  return { values, bytes };
}
