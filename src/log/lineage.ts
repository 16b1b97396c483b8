import { hash128 } from '../codecs/bytes/hash128.js';

/** The digits that a log keeps after a crash, of the 32 that a generated lineage has. */
const KEPT_DIGITS = 16;

const GENERATED = /^[0-9a-f]{32}$/;

/** The first digits of the lineage of a copy. They are among those that a crash keeps. */
const COPY_DIGITS = 'c0b1ed00';

/** The first digits of the lineage of a log that has restored one of its own snapshots. */
const REWIND_DIGITS = 'ba5ed000';

/** The earlier lineages of a log whose database has failed over, was moved or was copied. */
export interface Ancestry {
  /** Changes when a restore replaces the content of the log, even under the same lineage. */
  readonly generation: string | undefined;
  /** The last offset that an earlier lineage has in common with the current one; undefined if the log cannot tell. */
  endOf(lineage: string): Promise<number | undefined>;
}

/** The lineage of a log that was copied, or made by a repair. @param random 32 random hexadecimal digits */
export function lineageOfCopy(random: string): string {
  return COPY_DIGITS + random.slice(COPY_DIGITS.length);
}

/** A deterministic lineage for a copy, derived from the original's. Crashes of the original do not change it. */
export function derivedCopy(lineage: string, offset: number): string {
  return lineageOfCopy(digestOf(`${rootOf(lineage)}/${offset}`));
}

/** True for a log that a copy, a restore or a repair has made. */
export function isCopiedLog(lineage: string): boolean {
  return lineage.startsWith(COPY_DIGITS);
}

/** The lineage of a log that has restored one of its own snapshots. @param random 32 random hexadecimal digits */
export function lineageOfRewind(random: string): string {
  return REWIND_DIGITS + random.slice(REWIND_DIGITS.length);
}

/** True for a log that began with earlier data, and not empty. */
export function isRestoredLog(lineage: string): boolean {
  return isCopiedLog(lineage) || lineage.startsWith(REWIND_DIGITS);
}

/**
 * The lineage of a log after a crash that may have lost entries. Positions in the log before the crash are refused, but
 * `isSameLog` still recognises it, unlike a copy or a restored one.
 *
 * @param random 32 random hexadecimal digits
 */
export function lineageAfterCrash(before: string, random: string): string {
  return rootOf(before) + random.slice(KEPT_DIGITS);
}

/** True if two lineages differ only because of crashes. */
export function isSameLog(one: string, other: string): boolean {
  return one === other || rootOf(one) === rootOf(other);
}

/** The part of a lineage that crashes do not change. */
export function rootOf(lineage: string): string {
  const digits = GENERATED.test(lineage) ? lineage : digestOf(lineage);
  return digits.slice(0, KEPT_DIGITS);
}

function digestOf(text: string): string {
  return hash128(new TextEncoder().encode(text)).toHex();
}
