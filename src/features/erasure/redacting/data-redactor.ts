import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { EventDefinition } from '../../../codecs/definitions/event.js';
import type { AnyEvent, Meta } from '../../../log/batch.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { ErasureDoubt } from '../erasure-types.js';
import type { ReplacementCheck } from '../texts/check-replacements.js';
import { DeclaredFields } from '../targets/declared-fields.js';
import type { ErasurePlan, OldText } from '../targets/erasure-plan.js';
import type { Findings, Place } from '../findings.js';
import { fixedTextsOf, WITHOUT_CODEC, type FixedTexts } from '../texts/fixed-texts.js';
import { withoutHiddenTexts } from '../texts/hidden-texts.js';
import type { RowPatches } from '../targets/row-patches.js';
import { doubtfulTexts, TextReplacer, type DoubtfulTexts } from '../texts/text-replacer.js';
import type { EventOrigin } from '../../../codecs/evolution/migration-steps.js';
import { releaseTooOld, type MemoirError } from '../../../platform/errors.js';
import type { StoredEventType } from '../older-schemas/stored-names.js';
import { ErasedOutcomes } from './erased-outcomes.js';
import { TimerKeys } from './timer-keys.js';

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
}

/** Erases values from events, `meta` and names: declared fields exactly, and the rest by searching for old texts. */
export class DataRedactor {
  /** The texts that are replaced in all data without declared personal fields. */
  readonly everywhere: TextReplacer;
  /** All texts, which are replaced in data that are about the erased row. */
  readonly all: TextReplacer;
  readonly timerKeys: TimerKeys;
  readonly outcomes: ErasedOutcomes;
  /** Validates data in which erased values were replaced. Cleared once all replacements are known to be valid. */
  check: ReplacementCheck | undefined;
  readonly #events: ReadonlyMap<string, EventDefinition>;
  readonly #findings: Findings;
  readonly #declared: DeclaredFields;
  readonly #chosen: TextReplacer;
  readonly #doubtful: DoubtfulTexts;
  readonly #keys: TextReplacer;

  constructor(
    { texts, spared, keys, timerKeys, outcomes }: ErasurePlan,
    { settings, patches, findings }: DataRedactorParts,
  ) {
    const replacer = (isWanted: (text: OldText) => boolean | undefined): TextReplacer =>
      new TextReplacer(texts.filter(isWanted), spared);
    this.#events = settings.events;
    this.#findings = findings;
    this.#declared = new DeclaredFields(patches, settings.personalMeta ?? []);
    this.everywhere = replacer(({ isEverywhere }) => isEverywhere);
    this.all = replacer(() => true);
    this.timerKeys = new TimerKeys(timerKeys);
    this.outcomes = new ErasedOutcomes(outcomes);
    this.#chosen = replacer(({ isChosen }) => isChosen);
    this.#doubtful = doubtfulTexts({ texts, spared });
    this.#keys = new TextReplacer(
      keys.map((old) => ({ old, by: '', isExact: true })),
      spared,
    );
  }

  /** True if data have a text that is replaced only if they are about the erased row. */
  hasDoubtfulText(data: unknown): boolean {
    return this.#doubtful.some(([, texts]) => texts.occursIn(data));
  }

  /** True if a transaction id or a stream name contains an erased string, and must therefore be removed. */
  isGone(name: string | undefined, place: Place): boolean {
    if (name === undefined || !this.all.occursIn(name)) return false;
    if (this.everywhere.isIn(name)) return true;
    this.#listKept(name, WITHOUT_CODEC, place);
    return false;
  }

  /** The fields that the definition of a stored event type declares as personal, under their stored names. */
  personalFields({ name, namesOf, droppedAs }: StoredEventType): readonly string[] {
    const rules = (name === undefined ? undefined : this.#events.get(name)?.personal) ?? [];
    return rules
      .flatMap(({ fields }) => [...fields.keys()])
      .flatMap((field) => [...namesOf(field), ...droppedAs(field)]);
  }

  /**
   * Redacts an event, and detaches it from its stream if the stream's name contains an erased string.
   *
   * @throws `SchemaIncompatible`
   */
  event(event: AnyEvent, origin: Origin, stored: StoredEventType): AnyEvent {
    const { type, stream } = event;
    const { offset } = origin;
    const definition = stored.name === undefined ? undefined : this.#events.get(stored.name);
    const fixed = definition === undefined ? WITHOUT_CODEC : fixedTextsOf(definition.shape);
    const place = { offset, place: 'event', event: type } as const;
    const context = origin.isOwn || [stream, event.data];
    // `erase` requires `personal` on every defined type, but the replica of a source on 0.12 can lack it.
    const data =
      definition?.personal === undefined
        ? this.searched(event.data, fixed, context, place)
        : this.unsearched(this.#withoutDeclared(event, definition, stored, origin), fixed, place);
    if (data !== event.data && stored.hasForeignSteps) throw foreignStepsError(type, offset);
    if (data !== event.data && stored.hasDropped !== true) this.check?.event(type, event.data, data);
    if (this.isGone(stream, { ...place, place: 'stream' }))
      return { ...event, data, stream: undefined, position: undefined };
    return data === event.data ? event : { ...event, data };
  }

  meta(meta: Meta, { offset, isOwn }: Pick<Origin, 'offset' | 'isOwn'>): Meta {
    const place = { offset, place: 'meta' } as const;
    const { inMeta } = this.#declared;
    if (inMeta.size === 0) return this.searched(meta, WITHOUT_CODEC, isOwn || [meta], place);
    const masked = this.#declared.meta(meta, offset);
    this.#findings.hasDeclaredValues ||= masked !== meta;
    const partOf = (isDeclared: boolean): Meta =>
      Object.fromEntries(Object.entries(masked).filter(([name]) => inMeta.has(name) === isDeclared));
    const declared = partOf(true);
    const others = partOf(false);
    const exact = this.unsearched(declared, WITHOUT_CODEC, place);
    const searched = this.searched(others, WITHOUT_CODEC, isOwn || [meta], place);
    return exact === declared && searched === others ? masked : { ...exact, ...searched };
  }

  /** Replaces an event's declared personal fields. Also searches undefined fields, which no declaration can name. */
  #withoutDeclared(event: AnyEvent, definition: EventDefinition, stored: StoredEventType, origin: Origin): Row {
    const masked = this.#declared.event(event, definition, stored, origin);
    this.#findings.hasDeclaredValues ||= masked !== event.data;
    const toPresent = (data: Row): Row => stored.toPresent(data, origin);
    return withoutHiddenTexts(masked, this.everywhere, stored.fixed ?? WITHOUT_CODEC, toPresent);
  }

  /**
   * Replaces the erased strings in data without declared personal fields.
   *
   * @param context true if the data are about the erased row; otherwise, values to search for a mention of that row
   */
  searched<A>(data: A, fixed: FixedTexts, context: true | readonly unknown[], place: Place): A {
    if (!this.all.occursIn(data, fixed)) return data;
    const isAbout = context === true || this.everywhere.isIn(context, fixed) || this.#keys.isIn(context, fixed);
    const certain = this.everywhere.replace(data, fixed);
    const replaced = isAbout ? this.all.replace(data, fixed) : certain;
    if (isAbout) this.listReplaced(certain, fixed, place);
    this.#listKept(replaced, fixed, place);
    return replaced;
  }

  /** In data that declare their personal fields, only texts that the caller has chosen are replaced. */
  unsearched<A>(data: A, fixed: FixedTexts, place: Place): A {
    const replaced = this.#chosen.replace(data, fixed);
    if (this.everywhere.isIn(replaced, fixed))
      this.#findings.addDoubt({ ...place, reason: 'undeclared', isReplaced: false });
    return replaced;
  }

  /** Adds the short and shared strings that are replaced in `data` to the receipt's `unsure` list. */
  listReplaced(data: unknown, fixed: FixedTexts, place: Place): void {
    for (const [reason, texts] of this.#doubtful)
      if (texts.isIn(data, fixed)) this.#findings.addDoubt({ ...place, reason, isReplaced: true });
  }

  /** Adds the erased strings that remain in `data` to the receipt's `unsure` list. */
  #listKept(data: unknown, fixed: FixedTexts, place: Place): void {
    const reasons: ErasureDoubt['reason'][] = this.#doubtful.flatMap(([reason, texts]) =>
      texts.isIn(data, fixed) ? [reason] : [],
    );
    if (this.everywhere.occursIn(data, fixed) || (reasons.length === 0 && this.all.occursIn(data, fixed)))
      reasons.push('spared');
    for (const reason of reasons) this.#findings.addDoubt({ ...place, reason, isReplaced: false });
  }
}

function foreignStepsError(event: string, offset: number): MemoirError {
  const reason = `event ${event}: this release is older than its migration steps, and cannot try them`;
  const message = `${reason}. Nothing was erased. Erase with the newer release`;
  return releaseTooOld(message, reason, { event, offset });
}
