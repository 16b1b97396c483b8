import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { EventDefinition } from '../../../codecs/definitions/event.js';
import type { EventOrigin } from '../../../codecs/evolution/migration-steps.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import type { AnyEvent, Meta } from '../../../log/batch.js';
import { releaseTooOld, type MemoirError } from '../../../platform/errors.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { Findings } from '../findings.js';
import { SAME_NAMES, type StoredEventType } from '../older-schemas/stored-names.js';
import { FOREIGN, OWN } from '../places/links.js';
import { partsOfStream, type PlaceEraser } from '../places/place-eraser.js';
import { fieldsOf, IN_META, IN_UNDEFINED, inEvent } from '../places/place-names.js';
import { DeclaredFields } from '../targets/declared-fields.js';
import type { ErasurePlan, FieldValue } from '../targets/erasure-plan.js';
import { withFields, type RowPatches } from '../targets/row-patches.js';
import type { ReplacementCheck } from '../texts/check-replacements.js';
import { fixedTextsOf, WITHOUT_CODEC } from '../texts/fixed-texts.js';
import { withoutHiddenTexts } from '../texts/hidden-texts.js';
import { ErasedOutcomes } from './erased-outcomes.js';
import { TimerKeys } from './timer-keys.js';

/** The properties of `meta` that memoir writes itself, other than `actor`. */
const OWN_META = ['erases', 'inputDigest', 'merges', 'parkedTimer', 'timer', 'undoes', 'undoesRange', 'upgrade'];
/** Those that it adds for a command. */
const OF_COMMANDS = ['command', 'outcome', 'code', 'traceparent', 'tracestate', 'index', 'term'];
/** The numbers that it adds for a rebuild. They could be taken for a key. */
const OF_REBUILDS = ['version', 'rows', 'checksum'];

/** The batch that data come from. */
export interface Origin extends EventOrigin {
  readonly offset: number;
  /** True if the batch has changed the erased row, and no other row of its table. */
  readonly isOwn: boolean;
}

export interface DataRedactorParts {
  readonly settings: Pick<ErasureParts['settings'], 'events' | 'personalMeta'>;
  readonly patches: RowPatches;
  readonly findings: Findings;
  readonly places: PlaceEraser;
}

/** Erases values from events and `meta`: their declared fields, and the places that the caller has named. */
export class DataRedactor {
  readonly places: PlaceEraser;
  readonly declared: DeclaredFields;
  readonly timerKeys: TimerKeys;
  readonly outcomes: ErasedOutcomes;
  /** Validates data in which erased values were replaced. Cleared once all replacements are known to be valid. */
  check: ReplacementCheck | undefined;
  readonly #settings: DataRedactorParts['settings'];
  readonly #events: ReadonlyMap<string, EventDefinition>;
  /** True if `personalMeta` has a declaration for an erased table, or says that nothing is personal. */
  readonly #isMetaDeclared: boolean;
  readonly #findings: Findings;

  constructor({ timerKeys, outcomes }: ErasurePlan, { settings, patches, findings, places }: DataRedactorParts) {
    this.#settings = settings;
    this.#events = settings.events;
    const { personalMeta: rules } = settings;
    this.#isMetaDeclared = rules?.length === 0 || rules?.some(({ table }) => patches.hasTable(table)) === true;
    this.#findings = findings;
    this.places = places;
    this.declared = new DeclaredFields(patches, settings.personalMeta ?? []);
    this.timerKeys = new TimerKeys(timerKeys, places);
    this.outcomes = new ErasedOutcomes(outcomes);
  }

  /** The fields that the definition of a stored event type declares as personal, under their stored names. */
  personalFields({ name, namesOf, droppedAs }: StoredEventType): readonly string[] {
    const rules = (name === undefined ? undefined : this.#events.get(name)?.personal) ?? [];
    return rules
      .flatMap(({ fields }) => [...fields.keys()])
      .flatMap((field) => [...namesOf(field), ...droppedAs(field)]);
  }

  /** Redacts an event, and detaches it from its stream if that loses its name. @throws `SchemaIncompatible` */
  event(event: AnyEvent, origin: Origin, stored: StoredEventType): AnyEvent {
    const { type, stream } = event;
    const definition = stored.name === undefined ? undefined : this.#events.get(stored.name);
    const data =
      definition === undefined
        ? this.#undefinedEvent(event, origin)
        : this.#definedEvent(event, definition, stored, origin);
    if (data !== event.data && stored.hasForeignSteps) throw foreignStepsError(type, origin.offset);
    if (data !== event.data && stored.hasDropped !== true) this.check?.event(type, event.data, data);
    if (this.places.losesStream(stream, origin)) return { ...event, data, stream: undefined, position: undefined };
    return data === event.data ? event : { ...event, data };
  }

  /** Redacts an event of a mirror. No migration has reached it, so it need not fit its definition. */
  keptEvent(event: AnyEvent, origin: Origin): AnyEvent {
    const fields = fieldsOf(this.#events.get(event.type)?.shape);
    const toPresent = (data: Row): Row =>
      Object.fromEntries(Object.entries(data).filter(([name]) => fields.includes(name)));
    return this.event(event, origin, { ...SAME_NAMES.event(event.type), hasDropped: true, toPresent });
  }

  meta(meta: Meta, site: Pick<Origin, 'offset' | 'isOwn'>): Meta {
    const { places } = this;
    const masked = this.declared.meta(meta, site.offset);
    this.#findings.hasDeclaredValues ||= masked !== meta;
    const given = givenMeta(masked);
    if (Object.keys(given).length === 0) return masked;
    const isDeclared = this.declared.isOwn(this.#settings.personalMeta, meta, undefined, site.offset);
    const link = isDeclared || places.links.identifies(given['actor']) ? OWN : places.links.of(given, site.isOwn);
    const erased = places.withoutTexts(IN_META, given, link, site);
    // Only `meta` that names the person counts here. Otherwise it may describe someone else, such as a clerk.
    if (!this.#isMetaDeclared && places.hasUnknownValue(given, places.links.of(given)))
      places.found.add(IN_META, site, 'keep');
    if (erased === given) return masked;
    return { ...Object.fromEntries(Object.entries(masked).filter(([name]) => !Object.hasOwn(given, name))), ...erased };
  }

  /** True if the declaration of `meta` erases a user as its `actor`. */
  losesActor(user: unknown, offset: number): boolean {
    return this.declared.meta({ actor: String(user) }, offset)['actor'] !== String(user);
  }

  #undefinedEvent({ data, stream }: AnyEvent, origin: Origin): Row {
    const link = this.places.links.of(data, origin.isOwn, [stream, partsOfStream(stream)]);
    if (this.places.hasUnknownValue(data, link)) this.places.found.add(IN_UNDEFINED, origin, 'keep');
    return this.places.withoutTexts(IN_UNDEFINED, data, link, origin);
  }

  #definedEvent(event: AnyEvent, definition: EventDefinition, stored: StoredEventType, origin: Origin): Row {
    const { places, declared } = this;
    const { shape, personal } = definition;
    const toCurrent = (data: Row): Row => stored.toPresent(data, origin);
    const current = toCurrent(event.data);
    const isDeclared = declared.isOwn(personal, current, event.stream, origin.offset);
    const fixed = fixedTextsOf(shape);
    const mayChange = isDeclared || places.namesFieldOf(inEvent(stored.name!));
    if (!mayChange && !places.hasValue([current, event.data], OWN, fixed)) return event.data;
    const context = [event.data, event.stream, partsOfStream(event.stream)];
    const via = declared.keyFieldsOfOwn(personal, current, event.stream, origin.offset);
    const link = isDeclared ? { ...OWN, data: current, via } : places.links.of(current, origin.isOwn, context);
    const fields = declared.replacements(personal, current, event.stream, origin.offset);
    this.#findings.hasDeclaredValues ||= withFields(current, fields, shape) !== current;
    const ofOthers = declared.fieldsOfOthers(personal, current, event.stream, origin.offset);
    const named: FieldValue[] = [];
    for (const [field, value] of Object.entries(current)) {
      if (fields.some(([name]) => name === field)) continue;
      const place = [inEvent(stored.name!), field] as const;
      const ofField = ofOthers.includes(field) ? FOREIGN : link;
      if (places.losesField(place, value, ofField, fixed)) named.push(places.replacement(place, current, shape));
      else if (places.hasValue(value, ofField, fixed))
        places.erases(fieldsOf(shape).includes(field) ? place : IN_UNDEFINED, value, ofField, origin, fixed);
    }
    const masked = declared.event(event, current, [...fields, ...named], definition, stored, origin);
    if (equalPlain(current, event.data)) return masked;
    // For undefined data, `by` names stored fields.
    const ofStored = isDeclared ? OWN : places.links.of(event.data, origin.isOwn, [current, context]);
    const isReached = places.reaches(IN_UNDEFINED, ofStored);
    const texts = isReached || link.search === 'all' ? places.all : places.distinctive;
    const erased = withoutHiddenTexts(masked, texts, stored.fixed ?? WITHOUT_CODEC, toCurrent);
    // A migration step can read a stored field that has a value, and show only a part of it.
    const isShown = (name: string): boolean =>
      fieldsOf(shape).some((one) => stored.namesOf(one).includes(name) && places.hasValue(current[one], link, fixed));
    if (Object.entries(erased).some(([name, value]) => texts.isIn(value, stored.fixed) && !isShown(name)))
      places.found.add(IN_UNDEFINED, origin, 'keep');
    if (erased === masked || isReached) return erased;
    places.report(IN_UNDEFINED, ofStored, origin);
    return masked;
  }
}

/** The properties of `meta` that come from the program. */
export function givenMeta(meta: Meta): Meta {
  const isRebuild = typeof meta['projection'] === 'string' && typeof meta['version'] === 'number';
  const own = [...OWN_META, ...(meta['command'] === undefined ? [] : OF_COMMANDS), ...(isRebuild ? OF_REBUILDS : [])];
  return Object.fromEntries(Object.entries(meta).filter(([name]) => !own.includes(name)));
}

function foreignStepsError(event: string, offset: number): MemoirError {
  const reason = `event ${event}: this release is older than its migration steps, and cannot try them`;
  const message = `${reason}. Nothing was erased. Erase with the newer release`;
  return releaseTooOld(message, reason, { event, offset });
}
