import { CURRENT_RULES, MemoirError } from '../core/facade.js';

// Layout of an encoded command: format (1 byte), version of the input (2, little-endian), time of proposal (8,
// float64), length of the name (1), name (UTF-8), input (as encoded by a `ValueCoder`). Format 2 has a call
// between the name and the input, after its length (4, little-endian). Formats 4 and 5 are those two with the mark of
// version 1 of the outcome rules, formats 7 and 8 with that of version 2, and formats 10 and 11 with that of version 3.
// Formats 138 and 139 are those last two with a stamp after the input: see hash-check.ts.

const FORMAT = 1;
const FORMAT_WITH_CALL = 2;
/** Added to the format for each version of a command's mark. Formats 3 and 6 are the entries of nodes. */
const MARK = 3;
/** Added to the format of a command that has a stamp. */
const STAMPED = 128;
/** The first version of the outcome rules whose commands can have a stamp. */
export const STAMPED_RULES = 3;
export const STAMP_BYTES = 28;
const LENGTH_BYTES = 4;
const VERSION_AT = 1;
const TIME_AT = 3;
const NAME_AT = 12;
/** The largest time that a Date can represent; the smallest is its negative. */
const TIME_MAX = 8.64e15;

export interface EncodedCommand {
  readonly name: string;
  readonly version: number;
  /** When it was proposed, in milliseconds since 1970. */
  readonly at: number;
  readonly input: Uint8Array;
  /** The encoded call of a command that has come through a server. */
  readonly call?: Uint8Array | undefined;
}

const encoder = new TextEncoder();

/** @throws `OptionInvalid` if `at` is not a valid time */
export function encodeCommand({ name, version, at, input, call }: EncodedCommand): Uint8Array {
  if (!isTime(at)) throw new MemoirError('OptionInvalid', `at must be a time in whole ms since 1970, got ${at}`);
  const text = encoder.encode(name);
  const nameEnd = NAME_AT + text.length;
  const inputAt = call === undefined ? nameEnd : nameEnd + LENGTH_BYTES + call.length;
  const bytes = new Uint8Array(inputAt + input.length);
  const view = new DataView(bytes.buffer);
  bytes[0] = call === undefined ? FORMAT : FORMAT_WITH_CALL;
  view.setUint16(VERSION_AT, version, true);
  view.setFloat64(TIME_AT, at, true);
  bytes[NAME_AT - 1] = text.length;
  bytes.set(text, NAME_AT);
  if (call !== undefined) {
    view.setUint32(nameEnd, call.length, true);
    bytes.set(call, nameEnd + LENGTH_BYTES);
  }
  bytes.set(input, inputAt);
  return bytes;
}

/** Marks an encoded command for a version of the outcome rules. A machine that lacks those cannot decode it. */
export function markCommand(command: Uint8Array, version: number): Uint8Array {
  command[0]! += MARK * (version - markOf(command));
  return command;
}

/** The version with which a command is marked, or 0. */
export function markOf(command: Uint8Array): number {
  return Math.floor(formatOf(command) / MARK);
}

/** Returns a copy of a marked command that ends with the stamp. */
export function stampCommand(command: Uint8Array, stamp: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(command.length + STAMP_BYTES);
  bytes.set(command);
  bytes.set(stamp, command.length);
  bytes[0]! += STAMPED;
  return bytes;
}

/** The stamp of a command that `decodeCommand` accepts, if it has one. */
export function stampOf(command: Uint8Array): Uint8Array | undefined {
  return isStamped(command) ? command.subarray(-STAMP_BYTES) : undefined;
}

function isStamped(command: Uint8Array): boolean {
  return command[0]! >= STAMPED + MARK * STAMPED_RULES;
}

/** The format that the command would have without a stamp. */
function formatOf(command: Uint8Array): number {
  return isStamped(command) ? command[0]! - STAMPED : command[0]!;
}

/** Returns undefined if the bytes are not an encoded command. */
export function decodeCommand(bytes: Uint8Array): EncodedCommand | undefined {
  if (!(bytes instanceof Uint8Array) || bytes.length < NAME_AT) return undefined;
  const at = timeIn(bytes);
  const end = NAME_AT + bytes[NAME_AT - 1]!;
  const inputEnd = isStamped(bytes) ? bytes.length - STAMP_BYTES : bytes.length;
  if (end > inputEnd || !isTime(at)) return undefined;
  const name = nameIn(bytes, end);
  const version = bytes[VERSION_AT]! | (bytes[VERSION_AT + 1]! << 8);
  const format = markOf(bytes) > CURRENT_RULES.version ? undefined : formatOf(bytes) % MARK;
  if (format === FORMAT) return { name, version, at, input: bytes.subarray(end, inputEnd) };
  const callAt = end + LENGTH_BYTES;
  if (format !== FORMAT_WITH_CALL || callAt > inputEnd) return undefined;
  const inputAt = callAt + new DataView(bytes.buffer, bytes.byteOffset).getUint32(end, true);
  if (inputAt > inputEnd) return undefined;
  return { name, version, at, input: bytes.subarray(inputAt, inputEnd), call: bytes.subarray(callAt, inputAt) };
}

function isTime(at: number): boolean {
  return Number.isInteger(at) && Math.abs(at) <= TIME_MAX;
}

// All commands share one DataView, because creating one takes longer than the rest of the decoding.
const timeBytes = new Uint8Array(8);
const timeView = new DataView(timeBytes.buffer);

function timeIn(bytes: Uint8Array): number {
  for (let i = 0; i < 8; i++) timeBytes[i] = bytes[TIME_AT + i]!;
  return timeView.getFloat64(0, true);
}

const decoder = new TextDecoder();

/** Decoded names, by a hash of their bytes: V8 would hash each new string again when it is looked up. */
const names = new Map<number, { readonly bytes: Uint8Array; readonly name: string }>();
/** Limits the name cache, so that untrusted input cannot fill the memory. */
const NAMES_MAX = 1024;

function nameIn(bytes: Uint8Array, end: number): string {
  let hash = end;
  for (let at = NAME_AT; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0;
  const known = names.get(hash);
  if (known !== undefined && isNameAt(known.bytes, bytes, end)) return known.name;
  const name = decoder.decode(bytes.subarray(NAME_AT, end));
  if (known === undefined && names.size < NAMES_MAX) names.set(hash, { bytes: bytes.slice(NAME_AT, end), name });
  return name;
}

function isNameAt(name: Uint8Array, bytes: Uint8Array, end: number): boolean {
  if (name.length !== end - NAME_AT) return false;
  for (let i = 0; i < name.length; i++) if (name[i] !== bytes[NAME_AT + i]) return false;
  return true;
}
