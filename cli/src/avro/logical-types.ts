import type { LogicalValue } from 'memoir/internal/avro';

import type { Shape } from '../data/schema.js';
import { printsAs } from '../output/exact-numbers.js';
import { ValueProblem, type Reading } from '../output/json-values.js';

// Avro 1.12, "Logical Types".

/** The digits after the second in each type of timestamp. */
const TIMESTAMP_DIGITS: ReadonlyMap<string, number> = new Map([
  ['timestamp-millis', 3],
  ['timestamp-micros', 6],
  ['timestamp-nanos', 9],
  ['local-timestamp-millis', 3],
  ['local-timestamp-micros', 6],
  ['local-timestamp-nanos', 9],
]);

const DAY_MS = 86_400_000;

/** The largest scale of PostgreSQL's numeric. It limits the text that a damaged schema can cause. */
const SCALE_MAX = 16_383;

/** The kinds of field that suit a logical value, best first. */
export function preferredKinds({ logicalType }: LogicalValue): readonly Shape['kind'][] {
  return logicalType === 'decimal' ? ['string', 'number', 'int', 'bigint'] : ['date', 'string'];
}

/**
 * Converts a logical value for a kind of field. Other types than decimals, dates and timestamps keep their underlying
 * value, as the specification requires of a reader that does not know them.
 *
 * @throws `ValueProblem` if the result would not be exact
 */
export function fromLogical({ logicalType, scale, raw }: LogicalValue, kind: Shape['kind'], reading: Reading): unknown {
  if (raw instanceof Uint8Array)
    return logicalType === 'decimal' && kind !== 'bytes' ? fromDecimal(decimalText(raw, scale), kind, reading) : raw;
  if (kind === 'int' || kind === 'number' || kind === 'bigint') return raw;
  if (TIMESTAMP_DIGITS.has(logicalType)) return fromTimestamp(logicalType, BigInt(raw), kind, reading);
  if (logicalType !== 'date') return raw;
  const day = dateAt(Number(raw) * DAY_MS, logicalType)
    .toISOString()
    .split('T')[0]!;
  return kind === 'string' ? day : reading.readDate(day);
}

/** The bytes are the unscaled integer, in big-endian two's complement. */
function decimalText(bytes: Uint8Array, scale: unknown = 0): string {
  if (typeof scale !== 'number' || !Number.isInteger(scale) || scale < 0 || scale > SCALE_MAX)
    throw new ValueProblem(`is a decimal with the invalid scale ${JSON.stringify(scale)}`);
  const unscaled = BigInt.asIntN(8 * bytes.length, BigInt(`0x0${Buffer.from(bytes).toString('hex')}`));
  if (scale === 0) return String(unscaled);
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0');
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}

function fromDecimal(text: string, kind: Shape['kind'], { round }: Reading): unknown {
  if (kind === 'int' || kind === 'bigint') {
    const whole = text.replace(/\.0+$/, '');
    if (whole.includes('.')) throw new ValueProblem(`is the decimal ${text}, which is not an integer`);
    return BigInt(whole);
  }
  if (kind !== 'number') return text;
  const number = Number(text);
  if (Number.isFinite(number) && (round || printsAs(number, text))) return number;
  throw new ValueProblem(
    `is the decimal ${text}, which as a number would become ${number}: store it as a string, or pass --round`,
    ['--round'],
  );
}

function fromTimestamp(type: string, ticks: bigint, kind: Shape['kind'], reading: Reading): unknown {
  const extraDigits = TIMESTAMP_DIGITS.get(type)! - 3;
  const ticksPerMs = 10n ** BigInt(extraDigits);
  // The remainder must not be negative, because a fraction of a second counts forward before 1970 too.
  const rest = ((ticks % ticksPerMs) + ticksPerMs) % ticksPerMs;
  const date = dateAt(Number((ticks - rest) / ticksPerMs), type);
  const isLocal = type.startsWith('local-');
  const clock = date.toISOString().slice(0, -1);
  const fraction = extraDigits === 0 ? '' : String(rest).padStart(extraDigits, '0');
  const text = `${clock}${fraction}${isLocal ? '' : 'Z'}`;
  if (kind === 'string') return text;
  if (rest !== 0n && !reading.round)
    throw new ValueProblem(
      `is the ${type} ${text}, but a Date holds only milliseconds: store it as a string or a bigint, or pass --round`,
      ['--round'],
    );
  return isLocal ? reading.readDate(clock) : date;
}

function dateAt(ms: number, type: string): Date {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) throw new ValueProblem(`is a ${type} outside the range of a Date`);
  return date;
}
