// Layout of an entry of a node: format (1 byte), release (4, little-endian), term (8, float64), id of the proposal (8,
// float64), payload. The payload is an encoded command, or a control message as JSON. See docs/internals/format.md.

import { setTimeOf } from '../command-encoding.js';
import type { PositionChanges } from './subscriptions/position-rows.js';

/** Formats 1 and 2 are commands without an envelope. */
const FORMAT = 3;
const RELEASE_AT = 1;
const TERM_AT = 5;
const ID_AT = 13;
const PAYLOAD_AT = 21;
const JSON_START = '{'.charCodeAt(0);

/** An entry takes effect only if it is applied under its `release`, and was appended in its `term`. */
export interface Envelope {
  readonly release: number;
  readonly term: number;
  readonly id: number;
  readonly payload: Uint8Array;
}

/** Makes a release the active one. */
export interface Activate {
  readonly kind: 'activate';
  readonly at: number;
  readonly release: number;
  readonly digests: Readonly<Record<string, number>>;
  /** The offset at which the leader tested the conversion. At any other offset, the entry has no effect. */
  readonly offset: number;
  /** The cluster's lineage from this entry on. Only the first activation changes it. */
  readonly lineage: string;
  /** The start offsets, by name, of node-local subscriptions that this release turns into replicated ones. */
  readonly positions?: Readonly<Record<string, number>>;
  /** The `RULES` that a node needs to apply this entry. Absent if version 1 of the protocol is enough. */
  readonly rules?: number;
  /** A digest of the release's `checksum`, for the state. It needs rules 2. */
  readonly checksum?: number;
}

/** Says that a survivor has become a new cluster. It takes effect under any release and term. */
export interface Recover {
  readonly kind: 'recover';
  /** 32 random hexadecimal digits, for the next lineage. */
  readonly random: string;
}

/** Decides whether an earlier entry is rejected. Nodes read it before they reach that entry. */
export interface Verdict {
  readonly kind: 'verdict';
  readonly index: number;
  /** The members that have applied the entry. It is rejected if there are none. */
  readonly appliedBy: readonly string[];
}

/** The leader's digests of the outcomes since the last such message. */
export interface Check {
  readonly kind: 'check';
  readonly lineage: string;
  /** The indexes of the entries, each as the difference from the one before. */
  readonly steps: readonly number[];
  readonly digests: readonly number[];
  /** The sum of digests of those entries that omit the answers. Absent in entries of memoir 0.9 and earlier. */
  readonly sum?: number;
  /** Replaces both while the comparison leaves out error texts. Absent if it is the same, and in entries up to 0.10. */
  readonly withoutTexts?: { readonly digests: readonly number[]; readonly sum: number };
  /** The members no longer need the entries up to this index, which belong to earlier releases. */
  readonly obsolete: number;
}

export type Control =
  | Activate
  | Check
  | Recover
  | Verdict
  | PositionChanges
  | { readonly kind: 'environment'; readonly name: string | null }
  | { readonly kind: 'expire'; readonly at: number }
  | { readonly kind: 'delete-history'; readonly before: number; readonly offset: number };

export function encodeEnvelope({ release, term, id, payload }: Envelope): Uint8Array {
  const bytes = new Uint8Array(PAYLOAD_AT + payload.length);
  const view = new DataView(bytes.buffer);
  bytes[0] = FORMAT;
  view.setUint32(RELEASE_AT, release, true);
  view.setFloat64(TERM_AT, term, true);
  view.setFloat64(ID_AT, id, true);
  bytes.set(payload, PAYLOAD_AT);
  return bytes;
}

/** Encodes a control message that is not tied to a release or term. */
export function encodeUnbound(message: Recover | Verdict): Uint8Array {
  return encodeEnvelope({ release: 0, term: -1, id: -1, payload: toJson(message) });
}

/** The control message in an envelope; undefined if it has a command. */
export function controlIn(envelope: Envelope | undefined): Control | undefined {
  return envelope !== undefined && isJson(envelope.payload) ? (fromJson(envelope.payload) as Control) : undefined;
}

// All entries share one DataView, because creating one takes longer than the rest of the decoding.
const header = new Uint8Array(PAYLOAD_AT);
const headerView = new DataView(header.buffer);

/** Returns undefined if the bytes have no envelope, such as a command encoded by `createFsm`. */
export function decodeEnvelope(bytes: Uint8Array): Envelope | undefined {
  if (bytes[0] !== FORMAT || bytes.length <= PAYLOAD_AT) return undefined;
  for (let i = 0; i < PAYLOAD_AT; i++) header[i] = bytes[i]!;
  return {
    release: headerView.getUint32(RELEASE_AT, true),
    term: headerView.getFloat64(TERM_AT, true),
    id: headerView.getFloat64(ID_AT, true),
    payload: bytes.subarray(PAYLOAD_AT),
  };
}

/** Sets the time of the command in an envelope, if it has one. */
export function stamp(bytes: Uint8Array, at: number): void {
  const payload = bytes.subarray(PAYLOAD_AT);
  if (!isJson(payload)) setTimeOf(payload, at);
}

export function isJson(bytes: Uint8Array): boolean {
  return bytes[0] === JSON_START;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function toJson(message: object): Uint8Array {
  return encoder.encode(JSON.stringify(message));
}

export function fromJson(bytes: Uint8Array): unknown {
  return JSON.parse(decoder.decode(bytes));
}
