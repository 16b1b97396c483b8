import type { ByteLog, WrittenSchema } from '../../../core/facade.js';

/** How a log handles a second writer: `lock` refuses to open for it, and `fence` refuses the first writer's appends. */
export type SecondWriter = 'lock' | 'fence';

/** The storage of one log under test, such as a temporary folder. */
export interface LogPlace {
  /** Opens the log for writing. The first call creates an empty log, and later calls reopen it. */
  open(): Promise<ByteLog>;
  /** Makes the next sync fail after its append has resolved. Only for logs that sync later. */
  failSync?(): Promise<void>;
  /** Cleans up the storage. Called at the end of a check. */
  remove?(): Promise<void>;
}

export type LogCheck = (log: ByteLog, place: LogPlace) => Promise<void>;

/** A schema, as it is written beside entries. */
export function schemaOf(fingerprint: string): WrittenSchema {
  return {
    avro: '{"type":"record","name":"batch","fields":[]}',
    notes: { 'memoir.codec': 'avro', 'memoir.fingerprint': fingerprint },
    fingerprint,
  };
}

export const SCHEMA = schemaOf('a');

/** The bodies of the entries after an offset. As in a batch, the offset comes first, in the encoding of Avro. */
export function bodiesAfter(head: number, count: number, text = 'entry'): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => {
    const bytes: number[] = [];
    let rest = 2 * (head + 1 + i);
    for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
    return Uint8Array.from([...bytes, rest, ...new TextEncoder().encode(`${text} ${head + 1 + i}`)]);
  });
}

/** The bodies of the entries between two offsets; by default, of all. */
export async function bodiesOf(log: ByteLog, from = log.floor, to?: number): Promise<Uint8Array[]> {
  const bodies: Uint8Array[] = [];
  for await (const { body } of log.read(from, to)) bodies.push(body);
  return bodies;
}
