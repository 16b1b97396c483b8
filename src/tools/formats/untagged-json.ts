import { toBase64Url } from '../../core/facade.js';

export type Fields = Readonly<Record<string, unknown>>;

/** Copies plain data, with strings for the values that JSON lacks. Other systems do not know tags such as `$date`. */
export function toJson(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value);
  if (typeof value !== 'object' || value === null) return value ?? null;
  if (value instanceof Date) return value.toISOString();
  if (value instanceof Uint8Array) return toBase64(value);
  return Array.isArray(value) ? value.map(toJson) : fieldsToJson(value as Fields);
}

export function fieldsToJson(fields: Fields): Fields {
  const present = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(present.map(([name, value]) => [name, toJson(value)]));
}

/** Encodes as standard, padded base64, which both Debezium and CloudEvents use for bytes. */
function toBase64(bytes: Uint8Array): string {
  const text = toBase64Url(bytes).replaceAll('-', '+').replaceAll('_', '/');
  return text.padEnd(Math.ceil(text.length / 4) * 4, '=');
}
