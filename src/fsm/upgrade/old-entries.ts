// The entries of memoir 0.13 and earlier. An envelope has the format (1 byte), the release (4, little-endian), the term
// (8, float64), the id of the proposal (8), and an encoded command or a control message as JSON. The commands of
// `createFsm` have no envelope. See src/log/format/format.md.

import type { Digests } from '../../store/facade.js';
import type { Entry } from '../types.js';
import type { PositionChanges } from './old-positions.js';

const ENVELOPE = 3;
const RELEASE_AT = 1;
const TERM_AT = 5;
const PAYLOAD_AT = 21;
const JSON_START = '{'.charCodeAt(0);

/** Makes a release the active one. */
export interface Activate {
  readonly kind: 'activate';
  readonly at: number;
  readonly release: number;
  readonly digests: Digests;
  /** At any other offset, the entry has no effect. */
  readonly offset: number;
  readonly lineage: string;
  /** The start offsets, by name, of local subscriptions that the release lists. */
  readonly positions?: Readonly<Record<string, number>>;
  readonly checksum?: number;
}

export type Control =
  | Activate
  | PositionChanges
  /** The leader's digests. They make no batch. */
  | { readonly kind: 'check'; readonly lineage: string }
  /** The first one for an entry counts. It rejects that entry if no member has applied it. */
  | { readonly kind: 'verdict'; readonly index: number; readonly appliedBy: readonly string[] }
  | { readonly kind: 'recover'; readonly random: string }
  | { readonly kind: 'environment'; readonly name: string | null }
  | { readonly kind: 'expire'; readonly at: number }
  | { readonly kind: 'delete-history'; readonly before: number; readonly offset: number };

export interface OldEntry extends Entry {
  /** The release under which alone it takes effect, and only if `isInTerm`. Undefined without an envelope. */
  readonly release: number | undefined;
  readonly isInTerm: boolean;
  /** Undefined if `data` is a command. */
  readonly control: Control | undefined;
}

export function openOldEntry(entry: Entry): OldEntry {
  const { data: bytes, term } = entry;
  if (bytes[0] !== ENVELOPE) return { ...entry, release: undefined, isInTerm: true, control: undefined };
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const data = bytes.subarray(PAYLOAD_AT);
  return {
    ...entry,
    data,
    release: view.getUint32(RELEASE_AT, true),
    isInTerm: view.getFloat64(TERM_AT, true) === term,
    control: data[0] === JSON_START ? (JSON.parse(new TextDecoder().decode(data)) as Control) : undefined,
  };
}

/** The indexes of the entries that an operator has rejected. */
export function rejectedIn(entries: readonly OldEntry[]): ReadonlySet<number> {
  const verdicts = entries.flatMap(({ control }) => (control?.kind === 'verdict' ? control : []));
  const first = new Map(verdicts.toReversed().map(({ index, appliedBy }) => [index, appliedBy]));
  return new Set([...first].filter(([, appliedBy]) => appliedBy.length === 0).map(([index]) => index));
}
