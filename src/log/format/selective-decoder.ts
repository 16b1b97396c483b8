// Decodes the selected parts of batches. Generated code skips the other parts, by the Avro schema that was stored with
// them. The selected values are read by `BatchDecoder`, which also takes over for any unusual batch, and reports faults.
import { avroSkipper, type AvroType, type ComplexType, type Skipper } from '../../codecs/bytes/avro-skipper.js';
import { ByteReader, readBranch } from '../../codecs/bytes/byte-reader.js';
import type { TableReader } from '../../codecs/evolution/schema-readers.js';
import { getOrInsert } from '../../platform/collections/maps.js';
import { NO_META, type AnyBatch, type AnyChange, type AnyEvent } from '../batch.js';
import type { WrittenSchema } from '../byte-log.js';
import type { BatchSelection } from '../history/batch-selection.js';
import { isReserved } from '../system-catalog/sequences.js';
import { changeOf, NO_EVENTS, readBatchHead, withContent, type BatchDecoder, type BatchHead } from './batch-coder.js';
import { rekeyChanges, type DecodedChange } from './primary-key-migration.js';

/** The codecs whose bytes are known to match the Avro schema that they declare. */
const SKIPPABLE_CODECS: readonly unknown[] = ['avro', 'json'];

/** For the rows of each table and the data of each event type, in the order of the stored schema. */
interface Skippers {
  readonly rows: readonly (Skipper | undefined)[];
  readonly events: readonly (Skipper | undefined)[];
}

/** Decodes the batches of one schema, for any selection. It does not report the rows of unknown tables. */
export class SelectiveDecoder {
  readonly #whole: BatchDecoder;
  readonly #schema: WrittenSchema;
  readonly #readers = new WeakMap<BatchSelection, SelectionReader>();
  #skippers: Skippers | undefined;

  constructor(whole: BatchDecoder, schema: WrittenSchema) {
    this.#whole = whole;
    this.#schema = schema;
  }

  /** Returns undefined if the batch has to be decoded whole. */
  decode(body: Uint8Array, selection: BatchSelection): AnyBatch | undefined {
    const skippers = (this.#skippers ??= skippersOf(this.#schema));
    if (skippers === NO_SKIPPERS) return undefined;
    const reader = getOrInsert(this.#readers, selection, () => new SelectionReader(this.#whole, skippers, selection));
    try {
      return reader.read(new ByteReader(body));
    } catch {
      // If the batch has a fault, decoding it whole describes that.
      return undefined;
    }
  }
}

const NO_SKIPPERS: Skippers = { rows: [], events: [] };

/** Finds the types of rows and events in a schema that has the fields of `BatchEncoder`. */
function skippersOf({ avro, notes }: WrittenSchema): Skippers {
  if (!SKIPPABLE_CODECS.includes(notes['memoir.codec'])) return NO_SKIPPERS;
  try {
    const { fields } = JSON.parse(avro) as ComplexType;
    const firstFieldsIn = (list: string): AvroType[] => {
      const array = fields!.find(({ name }) => name === list)?.type as ComplexType | undefined;
      return ((array?.items ?? []) as ComplexType[]).map((branch) => branch.fields![0]!.type);
    };
    const rows = firstFieldsIn('changes').map((nullOrRow) => avroSkipper((nullOrRow as AvroType[])[1]!));
    const events = firstFieldsIn('events').map(avroSkipper);
    return [...rows, ...events].every((skip) => skip === undefined) ? NO_SKIPPERS : { rows, events };
  } catch {
    // A custom log may not keep the Avro schema, which `BatchDecoder` does not need.
    return NO_SKIPPERS;
  }
}

interface TablePlan {
  readonly reading: TableReader;
  /** Set if the table is not selected. */
  readonly skip: Skipper | undefined;
  /** Set if the table is selected without the old rows of updates. */
  readonly skipBefore: Skipper | undefined;
}

/** Reads batches for one selection. A table or event type that has no skipper is decoded. */
class SelectionReader {
  readonly #whole: BatchDecoder;
  readonly #tables: readonly TablePlan[];
  /** Undefined for the selected types. */
  readonly #eventSkippers: Skippers['events'];
  readonly #mayChangeKeys: boolean;
  readonly #needsMeta: boolean;

  constructor(whole: BatchDecoder, skippers: Skippers, selection: BatchSelection) {
    const { tables, events = [] } = whole.readers;
    this.#whole = whole;
    this.#tables = tables.map((reading, i) => planTable(reading, skippers.rows[i], selection));
    this.#eventSkippers = events.map(({ type }, i) =>
      selection.events.includes(type!) ? undefined : skippers.events[i],
    );
    this.#mayChangeKeys = this.#tables.some(({ reading, skip }) => skip === undefined && reading.isMigrated);
    // The migration steps of an event can read the `meta` of its batch.
    const convertsEvents = events.some(({ isConverted }, i) => isConverted === true && !this.#eventSkippers[i]);
    this.#needsMeta = selection.withoutMeta !== true || convertsEvents;
  }

  read(from: ByteReader): AnyBatch | undefined {
    const offset = from.long();
    const at = from.long();
    // The id and `meta`. They are decoded only once a selected part is found.
    if (readBranch(from, 3) !== 0) skipString(from);
    skipString(from);
    if (!skipProgramSequences(from)) return undefined;
    const changes = this.#readChanges(from, offset);
    let head = changes.length === 0 ? undefined : this.#readHead(from, offset, at);
    const { eventDecoder, readers } = this.#whole;
    const events: AnyEvent[] = [];
    for (let count = eventDecoder === undefined ? 0 : from.count(); count > 0; count = from.count()) {
      for (let i = 0; i < count; i++) {
        const branch = readBranch(from, this.#eventSkippers.length);
        if (readers.events![branch]!.type === undefined) return undefined;
        const skip = this.#eventSkippers[branch];
        if (skip !== undefined) skipEvent(from, skip);
        else eventDecoder!.readEvent(from, (head ??= this.#readHead(from, offset, at)), events, branch);
      }
    }
    if (from.at !== from.end) return undefined;
    if (head === undefined) return { offset, at, id: undefined, meta: NO_META, changes, events };
    return withContent(head, changes, eventDecoder === undefined ? NO_EVENTS : events);
  }

  #readHead({ bytes }: ByteReader, offset: number, at: number): BatchHead {
    if (this.#needsMeta) return readBatchHead(new ByteReader(bytes));
    return { offset, at, id: undefined, hasGeneratedId: false, meta: NO_META, sequences: undefined };
  }

  #readChanges(from: ByteReader, offset: number): readonly AnyChange[] {
    const decoded: DecodedChange[] = [];
    for (let count = from.count(); count > 0; count = from.count()) {
      for (let i = 0; i < count; i++) {
        const branch = readBranch(from, this.#tables.length);
        const { reading, skip, skipBefore } = this.#tables[branch]!;
        if (skip !== undefined) {
          skipRow(from, skip);
          skipRow(from, skip);
        } else if (skipBefore !== undefined && skipToUpdatedRow(from, skipBefore)) {
          const after = reading.read(from) as DecodedChange['after'];
          decoded.push({ reading, before: after, after });
        } else this.#whole.readChange(from, decoded, offset, branch);
      }
    }
    if (decoded.length === 0) return [];
    return this.#mayChangeKeys ? rekeyChanges(decoded, offset) : decoded.map(changeOf);
  }
}

function planTable(reading: TableReader, skip: Skipper | undefined, selection: BatchSelection): TablePlan {
  const { table, isMigrated } = reading;
  if (table === undefined || selection.tables?.includes(table) === false)
    return { reading, skip, skipBefore: undefined };
  // A migration can give the two rows of an update different keys.
  const needsBefore = isMigrated || selection.withoutBefore?.includes(table) !== true;
  return { reading, skip: undefined, skipBefore: needsBefore ? undefined : skip };
}

function skipString(from: ByteReader): void {
  const length = from.count();
  from.at += length;
}

/** Returns false at a system sequence. */
function skipProgramSequences(from: ByteReader): boolean {
  for (let count = from.count(); count > 0; count = from.count()) {
    for (let i = 0; i < count; i++) {
      if (isReserved(from.string())) return false;
      from.long();
    }
  }
  return true;
}

/** Skips the `before` or `after` of a change. Returns false if the change has no such row. */
function skipRow(from: ByteReader, skip: Skipper): boolean {
  const hasRow = readBranch(from, 2) === 1;
  if (hasRow) skip(from);
  return hasRow;
}

/** Moves to the new row of an update. For an insert or a deletion, returns false and does not move. */
function skipToUpdatedRow(from: ByteReader, skip: Skipper): boolean {
  const { at } = from;
  if (skipRow(from, skip) && readBranch(from, 2) === 1) return true;
  from.at = at;
  return false;
}

function skipEvent(from: ByteReader, skipData: Skipper): void {
  skipData(from);
  const isInStream = readBranch(from, 2) === 1;
  if (!isInStream) return;
  skipString(from);
  from.long();
}
