import type { EventDefinition } from '../../../codecs/definitions/event.js';
import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { ErasureParts } from '../erasure-parts.js';
import { checkRuleTable, type PersonalRule } from '../../../codecs/definitions/personal-fields.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { getOwn } from '../../../codecs/values/plain-data.js';
import type { AnyEvent, Meta } from '../../../log/batch.js';
import { ERASED_TEXT } from '../../../log/erasure/erased-ids.js';
import { invalidDefinition, MemoirError } from '../../../platform/errors.js';
import type { EventOrigin } from '../../../codecs/evolution/migration-steps.js';
import type { StoredEventType } from '../older-schemas/stored-names.js';
import type { FieldValue, RowPatch } from './erasure-plan.js';
import { covers, withFields, type RowPatches } from './row-patches.js';

type Declarations = Pick<ErasureParts['settings'], 'events' | 'personalMeta'>;
type Rules = readonly PersonalRule[] | undefined;

/** All declarations of personal fields in a store. */
export function allRules({ events, personalMeta = [] }: Declarations): readonly PersonalRule[] {
  const ofEvents = [...events].flatMap(([type, { personal = [] }]) =>
    personal.map((rule) => ({ ...rule, path: `events.${type}.${rule.path}` })),
  );
  return [...personalMeta, ...ofEvents];
}

/**
 * Validates the declarations of personal fields: a wrong name would leave data unerased.
 *
 * Every defined event type needs a declaration, which can be empty, even if the log has no such event. The refusal
 * therefore does not depend on the data, so a test finds it.
 *
 * @throws `DefinitionInvalid`
 */
export function checkRules({ settings, engine }: ErasureParts): void {
  for (const rule of allRules(settings)) checkRuleTable(rule, engine.tables.get(rule.table)?.definition);
  const undeclared = [...settings.events].flatMap(([type, { personal }]) => (personal === undefined ? [type] : []));
  if (undeclared.length === 0) return;
  throw invalidDefinition(
    `events.${undeclared[0]}.personal`,
    `is required, since erase must know the personal fields of the events ${undeclared.join(', ')}. Nothing was ` +
      'erased. Define each with `event(schema, { personal })`, where `[]` says that no field is personal',
  );
}

/**
 * Replaces the fields of events and `meta` that are declared as personal, if they belong to an erased row.
 *
 * A declaration does not prove that nothing else is personal, so declared data are searched too.
 */
export class DeclaredFields {
  readonly #patches: RowPatches;
  readonly #metaRules: readonly PersonalRule[];

  constructor(patches: RowPatches, metaRules: readonly PersonalRule[]) {
    this.#patches = patches;
    this.#metaRules = metaRules;
  }

  meta(meta: Meta, offset: number): Meta {
    return withFields(meta, this.replacements(this.#metaRules, meta, undefined, offset), undefined);
  }

  /**
   * Replaces fields of an event, and returns its data in their stored form.
   *
   * @param current the data in their current form, to which `fields` refer
   * @throws `SchemaIncompatible` if a migration step or an alias would bring a value back
   */
  event(
    { type, data }: AnyEvent,
    current: Row,
    fields: readonly FieldValue[],
    { shape }: EventDefinition,
    stored: StoredEventType,
    origin: EventOrigin & { readonly offset: number },
  ): Row {
    if (fields.length === 0) return data;
    const namesOf = (field: string): readonly string[] => {
      const names = stored.namesOf(field).filter((name) => Object.hasOwn(data, name));
      if (names.length > 0 || !stored.isMigrated) return names;
      // Find the stored field by its value, since a migration step may have renamed it.
      return Object.keys(data)
        .filter((name) => equalPlain(data[name], getOwn(current, field)))
        .slice(0, 1);
    };
    const erased = fields.map(([name]) => name);
    const masked = withFields(stored.withoutDropped(data, erased), fields, shape, namesOf);
    if (stored.isMigrated) {
      const migrated = migrateErased(() => stored.toPresent(masked, origin), type, origin.offset);
      if (!equalPlain(migrated, withFields(current, fields, shape))) throw migrationError(type, origin.offset);
    }
    for (const field of erased.filter((name) => stored.copies?.includes(name))) {
      const wanted = getOwn(withFields(current, fields, shape), field);
      if (!equalPlain(getOwn(stored.toPresent(masked, origin), field), wanted))
        throw copyError(type, field, origin.offset);
    }
    return masked;
  }

  /** True if a declaration says that data belong to an erased row. */
  isOwn(rules: Rules = [], data: Row, stream: string | undefined, offset: number): boolean {
    return rules.some((rule) => this.#patchesOf(rule, data, stream, offset).length > 0);
  }

  /** The key fields of each declaration that names the erased row itself. */
  keyFieldsOfOwn(rules: Rules = [], data: Row, stream: string | undefined, offset: number): (readonly string[])[] {
    const own = rules.filter((rule) => this.#patchesOf(rule, data, stream, offset).includes(this.#patches.all[0]!));
    return own.map(({ keyFields }) => keyFields).filter(({ length }) => length > 0);
  }

  /** The fields that are declared for other rows of an erased row's table. */
  fieldsOfOthers(rules: Rules = [], data: Row, stream: string | undefined, offset: number): readonly string[] {
    const isOther = (rule: PersonalRule): boolean =>
      this.#patches.hasTable(rule.table) &&
      (rule.keyOf(data, stream) ?? undefined) !== undefined &&
      this.#patchesOf(rule, data, stream, offset).length === 0;
    return rules.filter(isOther).flatMap(({ fields }) => [...fields.keys()]);
  }

  replacements(rules: Rules = [], data: Row, stream: string | undefined, offset: number): FieldValue[] {
    return rules.flatMap((rule) =>
      this.#patchesOf(rule, data, stream, offset).flatMap((patch) => replacementsFor(rule, patch, data)),
    );
  }

  #patchesOf({ table, keyOf }: PersonalRule, data: Row, stream: string | undefined, offset: number) {
    return this.#patches.hasTable(table) ? erasingPatches(this.#patches, table, keyOf(data, stream), offset) : [];
  }
}

/** The patches that erase a row, or fields of it. Those with a condition remove references, or come from `eraseIn`. */
export function erasingPatches(patches: RowPatches, table: string, key: unknown, offset: number): readonly RowPatch[] {
  if (key === undefined || key === null) return [];
  try {
    return patches.namedBy(table, key).filter((patch) => covers(patch, offset) && patch.where === undefined);
  } catch (error) {
    // `meta` is untyped, so the value may be an invalid key, which matches no row.
    if (error instanceof MemoirError && error.code === 'KeyInvalid') return [];
    throw error;
  }
}

export function replacementsFor(
  { keyFields, fields, from }: Pick<PersonalRule, 'keyFields' | 'fields' | 'from'>,
  patch: RowPatch,
  data: Row,
): FieldValue[] {
  const erased = patch.fields?.map(([name]) => name);
  if (erased !== undefined) return [...fields].filter(([name]) => erased.includes(from.get(name) ?? name));
  const keyTexts = keyFields.filter((name) => !fields.has(name) && typeof data[name] === 'string');
  return [...fields, ...keyTexts.map((name): FieldValue => [name, ERASED_TEXT])];
}

function copyError(event: string, field: string, offset: number): MemoirError {
  const reason = `event ${event}: in batch ${offset}, ${field} is a copy of the field that its alias names`;
  const message = `${reason}. Nothing was erased. Declare that field, too, with the same replacement`;
  return new MemoirError('SchemaIncompatible', message, { event, offset, reasons: [reason] });
}

/** Migrates an erased event. The steps have accepted its original, so a failure is due to a replacement. */
function migrateErased(migrate: () => Row, event: string, offset: number): Row {
  try {
    return migrate();
  } catch (error) {
    throw error instanceof MemoirError && error.code === 'SchemaIncompatible'
      ? migrationError(event, offset, error)
      : error;
  }
}

function migrationError(event: string, offset: number, cause?: MemoirError): MemoirError {
  const reason = `event ${event}: batch ${offset} is from before a migration step that computes a personal field`;
  const message =
    `${reason}. Nothing was erased. Declare the stored fields that the step reads in \`personal\`, too; if the type ` +
    'no longer has them, add them as optional fields. Map them to the same field of the row in `from`. Their ' +
    'replacements must fit the stored types, and from these the step must compute the replacement of the personal ' +
    `field${cause === undefined ? '' : `. With the present ones, it fails: ${cause.message}`}`;
  return new MemoirError('SchemaIncompatible', message, { event, offset, reasons: [reason], ...(cause && { cause }) });
}
