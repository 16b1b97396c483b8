import { atPath, ValueError } from '../../codecs/bytes/value-error.js';
import type { EventDefinition } from '../../codecs/definitions/event.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { CurrentSchema, RowObserver } from '../../codecs/evolution/current-schema.js';
import type { KeyPart } from '../../codecs/keys/key.js';
import { allFieldNodes, FieldNode } from '../../codecs/schema-history/field-node.js';
import { systemTableOf } from '../../codecs/schema/table-roles.js';
import { withCustomTypes } from '../../codecs/standard-schema/custom-types.js';
import { pathOf } from '../../codecs/standard-schema/run-schema.js';
import type { StandardIssue } from '../../codecs/standard-schema/standard-schema.js';
import { getOwn, isPlainObject } from '../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { AnyBatch } from '../../log/batch.js';
import { MemoirError, show, type ErrorFields } from '../../platform/errors.js';
import { keptProjections } from '../../projections/checks/kept-projections.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { customFieldTests, type FieldTest } from './custom-fields.js';

type RowCheck = (row: Row) => MemoirError | undefined;

interface Definitions {
  readonly definitions: ReadonlyMap<string, TableDefinition>;
  readonly derivedTables: ReadonlySet<string>;
  readonly events: ReadonlyMap<string, EventDefinition>;
  readonly machine?: object | undefined;
}

interface RowOrigin {
  /** The offset of the state that has the row, if that is not the present one. */
  readonly offset?: number;
  readonly projection?: string | undefined;
}

const CONVERT =
  'If a field inside them is new or renamed, give its path a `default` or `aliases` in the option `fields`. ' +
  'Otherwise add a step that converts the values which the codec refuses, and keeps the others:';

/** Rows checked per step, which takes about 1 ms. */
const ROWS_PER_STEP = 1024;

/**
 * Refuses stored values that the codec of their field does not accept. Current rows are checked when a store opens, and
 * batches and older snapshots whenever they are read, since opening reads only the newest of them.
 */
export class CodecCheck implements RowObserver {
  /**
   * False for a state machine, which only reports the first such value of its past to `onError`: its nodes must agree
   * whatever they read.
   */
  refusesPast: boolean;
  readonly #current: CurrentSchema;
  /** The tables to check. Projection tables are excluded, since a rebuild does not correct their history. */
  readonly #tables: ReadonlyMap<string, TableDefinition>;
  readonly #events: ReadonlyMap<string, EventDefinition>;
  readonly #onError: (error: unknown) => void;
  readonly #tableTests = new Map<string, readonly FieldTest[]>();
  readonly #eventTests = new Map<string, readonly FieldTest[]>();
  /** Caches `#hasEventTests`. */
  #mayTestEvents: boolean | undefined;
  /** While a store opens, a row that a batch writes is checked later: as a present row, or when it is replaced. */
  #isOpening = true;
  #hasReported = false;

  constructor(current: CurrentSchema, defined: Definitions, onError: (error: unknown) => void) {
    const { definitions, derivedTables, events, machine } = defined;
    this.refusesPast = machine === undefined;
    this.#current = current;
    this.#tables = new Map([...definitions].filter(([name]) => !derivedTables.has(name)));
    this.#events = events;
    this.#onError = onError;
  }

  /** Checks all rows of a store, except those that wait for a rebuild. Yields before each step. */
  *checkRows(parts: ProjectionParts): Generator<undefined> {
    this.#isOpening = false;
    yield* this.checkTables(parts.engine, keptProjections(parts));
  }

  /** Checks the program's own tables, and those of the given projections. Yields before each step. */
  *checkTables({ tables }: Engine, projections: readonly ProjectionDefinition[] = []): Generator<undefined> {
    for (const table of tables.values()) {
      const misfitOf = this.#rowCheck(table, projections.find((one) => one.tables.has(table.name))?.name);
      if (misfitOf === undefined) continue;
      for (let slot = 0; slot < table.rows.length; slot++) {
        if (slot % ROWS_PER_STEP === 0) yield undefined;
        const row = table.rows.at(slot);
        const misfit = row && misfitOf(row);
        if (misfit !== undefined) throw misfit;
      }
    }
  }

  /** Checks a batch's events and rows. */
  checkBatch({ events, changes, offset }: AnyBatch): void {
    if (this.#hasReported || (changes.length === 0 && !this.#hasEventTests())) return;
    for (const { type, data } of events) this.#refuse(this.#eventMisfit(type, data, offset));
    for (const { table, before, after } of changes) {
      if (before !== undefined) this.checkPastRow(table, before, offset - 1);
      if (after !== undefined && !this.#isOpening) this.checkPastRow(table, after, offset);
    }
  }

  checkPastRow(table: string, row: Row, offset: number): void {
    const definition = this.#tables.get(table);
    if (definition === undefined || this.#hasReported) return;
    const error = firstFailure(this.#testsOfTable(table, definition), row);
    if (error === undefined) return;
    const key = definition.primaryKey.map((field) => row[field] as KeyPart);
    this.#refuse(this.#rowMisfit(table, key, error, { offset }));
  }

  #refuse(misfit: MemoirError | undefined): void {
    if (misfit === undefined || this.#hasReported) return;
    if (this.refusesPast) throw misfit;
    this.#hasReported = true;
    // Deferred, so that `onError` can use the store.
    void Promise.resolve().then(() => this.#onError(misfit));
  }

  #hasEventTests(): boolean {
    return (this.#mayTestEvents ??= [...this.#events.keys()].some((type) => this.#testsOfEvent(type).length > 0));
  }

  /** Undefined for a table that needs no check. */
  #rowCheck(table: TableState, projection: string | undefined): RowCheck | undefined {
    const { name, definition } = table;
    if (systemTableOf(table)?.copies === 'events') return this.#eventRowCheck();
    if (definition.isDerived === true && projection === undefined) return undefined;
    const tests = this.#testsOfTable(name, definition);
    if (tests.length === 0) return undefined;
    return (row) => {
      const error = firstFailure(tests, row);
      return error && this.#rowMisfit(name, table.keyOf(row), error, { projection });
    };
  }

  /** Checks the events in rows of streams, timers and deliveries. A row that failed to migrate keeps its version. */
  #eventRowCheck(): RowCheck | undefined {
    if (!this.#hasEventTests()) return undefined;
    return ({ type, version, data, offset }) =>
      version === this.#versionOfEvent(type as string)
        ? this.#eventMisfit(type as string, data as Row, offset as number)
        : undefined;
  }

  #eventMisfit(type: string, data: Row, offset: number): MemoirError | undefined {
    const error = firstFailure(this.#testsOfEvent(type), data);
    if (error === undefined) return undefined;
    const advice = `${CONVERT} event(codec, { migrate: ${stepText(this.#versionOfEvent(type), 'data', error)} })`;
    return misfitError(error, { event: type, offset }, `the event ${type} at offset ${offset}`, advice);
  }

  #testsOfTable(name: string, definition: TableDefinition): readonly FieldTest[] {
    return this.#tableTests.getOrInsertComputed(name, () => [...testsOf(definition), ...transformTests(definition)]);
  }

  #testsOfEvent(type: string): readonly FieldTest[] {
    return this.#eventTests.getOrInsertComputed(type, () => testsOf(this.#events.get(type)));
  }

  #versionOfEvent(type: string): number {
    return (this.#events.get(type)?.migrations.length ?? 0) + 1;
  }

  #rowMisfit(
    table: string,
    key: NonNullable<ErrorFields['key']>,
    error: ValueError,
    { offset, projection }: RowOrigin,
  ): MemoirError {
    const step = stepText(this.#current.tables.find(({ name }) => name === table)?.version ?? 1, 'row', error);
    const when = offset === undefined ? '' : ` before batch ${offset + 1}`;
    const example = `the row ${key.map(show).join(', ')} of ${table}${when}`;
    const advice =
      projection === undefined
        ? `${CONVERT} migrate: { ${table}: ${step} }`
        : `Raise \`version\` of the projection ${projection}, which rebuilds it`;
    return misfitError(error, { table, key }, example, advice);
  }
}

function misfitError(error: ValueError, fields: ErrorFields, example: string, advice: string): MemoirError {
  const path = error.path.join('.');
  const problem = `stored values do not fit their codec. In ${example}, ${path || 'the value'} ${error.message}`;
  return new MemoirError('SchemaIncompatible', `${problem}. ${advice}`, { ...fields, reason: 'CodecChanged', path });
}

function firstFailure(tests: readonly FieldTest[], row: Row): ValueError | undefined {
  for (const test of tests) {
    const error = test(row);
    if (error !== undefined) return error;
  }
  return undefined;
}

/** The field tests of a definition. Of a Standard Schema, only custom types are tested; its checks run on writes. */
function testsOf(definition: TableDefinition | EventDefinition | undefined): readonly FieldTest[] {
  if (definition === undefined) return [];
  const { validate, normalize, codec, schema } = definition;
  const tested = validate === normalize ? codec : schema && withCustomTypes(schema);
  return tested === undefined ? [] : customFieldTests(tested);
}

/** Example code for the migration step from `version` to the next, for use in an error. */
function stepText(version: number, argument: string, { path: [field] }: ValueError): string {
  const converted =
    field === undefined ? `convert(${argument})` : `({ ...${argument}, ${field}: convert(${argument}.${field}) })`;
  return `{ ${version + 1}: (${argument}) => ${converted} }`;
}

/**
 * One test for all fields with plain data, since it runs the whole Standard Schema. None for an io-ts codec.
 *
 * The output of a transform or a loose object is stored as plain data, so older rows are read with their old type. A
 * table's schema accepts its own output unchanged, so a value whose type it changes was written under an older schema.
 */
function transformTests({ validate, normalize, shape }: TableDefinition): readonly FieldTest[] {
  const hasPlain = (field: FieldNode): boolean => allFieldNodes(field).some(({ isPlain }) => isPlain);
  const names = [...FieldNode.ofRow(shape).fields.values()].filter(hasPlain).map(({ name }) => name);
  if (validate === normalize || names.length === 0) return [];
  const test: FieldTest = (row) => {
    try {
      return changedField(row, validate(row, new TraversalLimits('RowInvalid'), row) as Row, names);
    } catch (error) {
      return typeError(error, names);
    }
  };
  return [test];
}

/** The `code` of an issue about the type of a value in Zod and ArkType, and its `kind` in Valibot. */
const TYPE_ISSUES: readonly unknown[] = ['invalid_type', 'invalid_union', 'domain', 'proto', 'required', 'schema'];

/** Finds an issue about a value's type. Other issues may only mean that a check has become stricter. */
function typeError(error: unknown, names: readonly string[]): ValueError | undefined {
  const issues = error instanceof ValueError && Array.isArray(error.cause) ? (error.cause as StandardIssue[]) : [];
  const isOfType = ({ code, kind }: { code?: unknown; kind?: unknown }): boolean => TYPE_ISSUES.includes(code ?? kind);
  const issue = issues.find((one) => isOfType(one as object) && names.includes(pathOf(one).split('.')[0]!));
  return issue && atPath(new ValueError('RowInvalid', `is invalid: ${issue.message}`), pathOf(issue), 'RowInvalid');
}

function changedField(stored: object, output: object, names: readonly string[]): ValueError | undefined {
  for (const name of names) {
    const error = changedType(getOwn(stored as Row, name), getOwn(output as Row, name));
    if (error !== undefined) return atPath(error, name, 'RowInvalid');
  }
  return undefined;
}

function changedType(stored: unknown, output: unknown): ValueError | undefined {
  if (stored === undefined || output === undefined) return undefined;
  if (typeOf(stored) !== typeOf(output))
    return new ValueError('RowInvalid', `is ${show(stored)}, which the schema transforms to ${show(output)}`);
  const hasParts = Array.isArray(stored) || isPlainObject(stored);
  return hasParts ? changedField(stored, output as object, Object.keys(stored)) : undefined;
}

function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value);
}
