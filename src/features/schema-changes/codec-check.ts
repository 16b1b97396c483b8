import type { ValueError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { systemTableOf } from '../../codecs/schema/table-roles.js';
import type { AnyBatch } from '../../log/batch.js';
import { getOrInsert } from '../../platform/collections/maps.js';
import { show, type ErrorFields } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../platform/scheduling/time-slices.js';
import type { Warn } from '../../platform/warnings.js';
import type { Engine } from '../../projections/tables/engine.js';
import type { TableState } from '../../projections/tables/table-state.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';
import type { EventDefinition } from '../events/event.js';
import { customFieldTests, type FieldTest } from './custom-fields.js';

/** Rows checked per step, which takes about 1 ms. */
const ROWS_PER_STEP = 1024;

/** Checking all events with UUIDs would make reading a log a tenth slower. */
const EVENTS_SAMPLED = 1024;

/**
 * Warns of stored values that the codec of their field refuses, once for each field. Rows are checked when a store
 * opens, and events whenever they are read from a log, since opening reads only those after the newest snapshot.
 */
export class CodecCheck {
  readonly #today: CurrentSchema;
  readonly #events: ReadonlyMap<string, EventDefinition>;
  readonly #warn: Warn;
  /** The tests that have not failed, by table and by event type. */
  readonly #tableTests = new Map<string, Set<FieldTest>>();
  readonly #eventTests = new Map<string, Set<FieldTest>>();
  /** By event type, the number of samples so far. */
  readonly #sampled = new Map<string, number>();

  constructor(today: CurrentSchema, events: ReadonlyMap<string, EventDefinition>, warn: Warn) {
    this.#today = today;
    this.#events = events;
    this.#warn = warn;
  }

  /**
   * Resolves when all rows are checked if the log lacks this release, and else after the first rows of each table. One
   * custom codec in place of another makes no new release, so the other rows are checked too, when the process is idle.
   */
  async checkAtOpening({ engine, feed, settings: { releases } }: EncodingParts): Promise<void> {
    const isNewRelease = releases !== undefined && releases.of().history.releases.length > releases.storedCount;
    if (isNewRelease) return this.checkAllRows(engine);
    for (const _ of this.checkRows(engine, 0, ROWS_PER_STEP));
    void this.#checkWhenIdle(this.checkRows(engine, ROWS_PER_STEP), feed);
  }

  async checkAllRows(engine: Engine): Promise<void> {
    for await (const _ of inSlices(this.checkRows(engine), SLICE_MS, platform));
  }

  /** Checks a range of slots in all tables but those of projections. Yields before each step. */
  *checkRows({ tables }: Engine, from = 0, to = Infinity): Generator<undefined> {
    for (const table of tables.values()) {
      const check = this.#rowCheck(table);
      if (check === undefined) continue;
      for (let slot = from; slot < Math.min(to, table.rows.length); slot++) {
        if (slot % ROWS_PER_STEP === 0) yield undefined;
        const row = table.rows.at(slot);
        if (row !== undefined) check(row);
      }
    }
  }

  /** @param isSampled true to check only the first events of each type, as for a batch of the present schema */
  checkEvents({ events, offset }: AnyBatch, isSampled = false): void {
    for (const { type, data } of events) {
      const count = this.#sampled.get(type) ?? 0;
      if (isSampled && count >= EVENTS_SAMPLED) continue;
      if (isSampled) this.#sampled.set(type, count + 1);
      this.#checkEvent(type, data, offset);
    }
  }

  async #checkWhenIdle(steps: Iterable<undefined>, feed: EncodingParts['feed']): Promise<void> {
    for (const _ of steps) {
      await platform.idle();
      if (feed.closed) return;
    }
  }

  /** Undefined for a table that needs no check. */
  #rowCheck(table: TableState): ((row: Row) => void) | undefined {
    if (systemTableOf(table)?.copies === 'events') return this.#eventRowCheck();
    if (table.definition.isDerived === true) return undefined;
    const tests = getOrInsert(this.#tableTests, table.name, () => testsOf(table.definition));
    if (tests.size === 0) return undefined;
    return (row) => {
      for (const test of tests) {
        const error = test(row);
        if (error === undefined) continue;
        tests.delete(test);
        this.#reportRow(table, row, error);
      }
    };
  }

  /** For the tables of streams, timers and deliveries. A row that could not be migrated keeps its older version. */
  #eventRowCheck(): ((row: Row) => void) | undefined {
    if (![...this.#events.keys()].some((type) => this.#testsOfEvent(type).size > 0)) return undefined;
    return ({ type, version, data, offset }) => {
      if (version === this.#versionOfEvent(type as string))
        this.#checkEvent(type as string, data as Row, offset as number);
    };
  }

  #checkEvent(type: string, data: Row, offset: number): void {
    const tests = this.#testsOfEvent(type);
    for (const test of tests) {
      const error = test(data);
      if (error === undefined) continue;
      tests.delete(test);
      const step = stepText(this.#versionOfEvent(type), 'data', error);
      const example = `the event ${type} at offset ${offset}`;
      this.#report(error, { event: type, offset }, example, `event(codec, { migrate: ${step} })`);
    }
  }

  #testsOfEvent(type: string): Set<FieldTest> {
    return getOrInsert(this.#eventTests, type, () => testsOf(this.#events.get(type)));
  }

  #versionOfEvent(type: string): number {
    return (this.#events.get(type)?.migrations.length ?? 0) + 1;
  }

  #reportRow(table: TableState, row: Row, error: ValueError): void {
    const { name } = table;
    const key = table.keyOf(row);
    const step = stepText(this.#today.tables.find((one) => one.name === name)?.version ?? 1, 'row', error);
    const example = `the row ${key.map(show).join(', ')} of ${name}`;
    this.#report(error, { table: name, key }, example, `migrate: { ${name}: ${step} }`);
  }

  #report(error: ValueError, fields: ErrorFields, example: string, option: string): void {
    const path = error.path.join('.');
    const message =
      `stored values do not fit their codec, and are read as they are. In ${example}, ${path || 'the value'} ` +
      `${error.message}. Convert those that the codec refuses with a step: ${option}`;
    this.#warn('CodecChanged', { ...fields, path }, () => message);
  }
}

/** None for a Standard Schema, which runs only on writes. */
function testsOf(definition: TableDefinition | EventDefinition | undefined): Set<FieldTest> {
  const isCodec = definition !== undefined && definition.validate === definition.normalize;
  return new Set(isCodec ? customFieldTests(definition.codec) : []);
}

/** The outline of the migration step after a version. */
function stepText(version: number, argument: string, { path: [field] }: ValueError): string {
  const converted =
    field === undefined ? `convert(${argument})` : `({ ...${argument}, ${field}: convert(${argument}.${field}) })`;
  return `{ ${version + 1}: (${argument}) => ${converted} }`;
}
