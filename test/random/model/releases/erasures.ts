// The move that erases a row, or one of its fields.
import { expectMatch, expectTrue, show } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import { UNIQUE_TEXT } from './data.js';
import { SIGNATURE } from './definitions.js';
import type { Dice } from './dice.js';
import type { Bound, Identity } from './history.js';
import type { Data } from './migration.js';
import { typeOf, type Emitted, type Model, type Write } from './model.js';
import { hasValue, idOf, inVersionOf, storeFields } from './values.js';
import type { World } from './world.js';
import { pickTable, pickWriter } from './writes.js';
import { eraseKeeping } from '../../../support/stores/erase-as-advised.js';

const textsIn = (value: unknown): string[] => JSON.stringify([value]).match(UNIQUE_TEXT) ?? [];

/** The texts of fields that are not dropped. */
function liveTextsIn(value: unknown, identity: Identity): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => liveTextsIn(item, identity));
  if (typeof value !== 'object') return textsIn(value);
  return [...identity.named.values()].flatMap((inner) => liveTextsIn((value as Data)[inner.ids[0]!], inner));
}

function eraseField(table: Bound, field: Bound, write: Write): void {
  if (write.row === undefined) return;
  const steps = table.identity.steps.slice(write.row.version - 1);
  const isComputed = steps.some(({ migration, after }) =>
    after.fields.some((one) => one.definition.name === migration.target && idOf(one) === idOf(field)),
  );
  const { version, values } = isComputed
    ? { version: table.version, values: inVersionOf(table, write.row) }
    : write.row;
  // A default is not personal.
  const isDefault = [...field.identity.defaults.values()].some(({ value }) => value === values[idOf(field)]);
  if (hasValue(values, field) && !isDefault) write.row = { version, values: { ...values, [idOf(field)]: 'erased' } };
}

/** Only the declared field changes. Returns the erased signature, if any. */
function eraseFromEvent(root: Bound, event: Emitted, isSigner: boolean): string[] {
  const type = typeOf(root, event);
  const field = type?.fields.find(({ definition }) => definition.name === SIGNATURE);
  const { version, values } = event.data;
  if (!isSigner || field === undefined || !hasValue(values, field)) return [];
  event.data = { version, values: { ...values, [idOf(field)]: 'erased' } };
  return textsIn(values[idOf(field)]);
}

/** A row that lacks the field gets the new value in the batch of the erasure. */
function setField(model: Model, table: Bound, key: string, { definition: { name } }: Bound): Write[] {
  const row = model.row(table, key)!;
  if (row[name] === 'erased') return [];
  const values = storeFields(table, { ...row, [name]: 'erased' }, inVersionOf(table, model.stored(table, key)!));
  return [{ table: idOf(table), key, row: { version: table.version, values } }];
}

/** The writes with a key in all tables that are dropped. */
function droppedWrites({ model, history }: World, key: string): Write[] {
  const liveIds = [...history.root.named.values()].flatMap(({ ids }) => ids);
  return model.batches.flatMap(({ writes }) => writes.filter((one) => one.key === key && !liveIds.includes(one.table)));
}

export async function erase(world: World, dice: Dice): Promise<void> {
  const { model } = world;
  const process = pickWriter(world, dice);
  const table = process && pickTable(process.bound, dice);
  if (process === undefined || table === undefined) return;
  const key = dice.oneOf('key', ['k1', 'k1', 'k2']);
  const writes = model.writesOf(table).filter((write) => write.key === key);
  if (writes.length === 0) return;
  const candidates = table.fields.filter(({ definition }) => definition.kind === 'text' && !definition.isFixed);
  const isWhole = model.stored(table, key) === undefined || dice.chance('is whole', 50);
  const field = isWhole ? undefined : dice.pick(candidates, ({ definition }) => definition.tag);
  const rows = writes.flatMap(({ row }) => (row === undefined ? [] : [row.values]));
  const texts = textsIn(field ? rows.map((values) => values[idOf(field)]) : rows);

  // The rules do not say whether the texts of dropped fields are searched for.
  const live = rows.flatMap((values) => liveTextsIn(values, table.identity));
  const quoted = textsIn(model.batches.map(({ events }) => events));
  if (texts.some((text) => quoted.includes(text) && !live.includes(text))) return;
  // The row of a dropped table is searched for if that table had the same name. The model keeps no such names, so
  // dropped-values.test.ts covers it.
  if (textsIn(droppedWrites(world, key)).some((text) => quoted.includes(text))) return;

  const target = { table: table.definition.name, key };
  const options = field ? { fields: { [field.definition.name]: 'erased' } } : {};
  world.trace.push(`release ${process.release.number} erases ${show(target)} ${show(options)}`);
  const couldRead = model.reasonToRefuse(process.bound) === undefined;
  const outcome = await attemptAsync(() => eraseKeeping(process.store, target, options));
  if (outcome.code !== undefined) {
    expectTrue('an erasure fails', !['Defect', 'OutcomeUnknown', 'Damaged'].includes(outcome.code), outcome);
    world.trace.push(`  ${outcome.code}: ${outcome.message}`);
    return world.noteRefusal('an erasure is refused');
  }

  if (field !== undefined) for (const write of writes) eraseField(table, field, write);
  else for (const batch of model.batches) batch.writes = batch.writes.filter((write) => !writes.includes(write));
  const isSigner = field === undefined && table.definition.tag === 'users' && key === 'k1';
  const events = model.batches.flatMap((batch) => batch.events);
  const signatures = events.flatMap((event) => eraseFromEvent(process.bound, event, isSigner));
  if (signatures.length > 0) world.effects.push('erase from events');
  texts.push(...signatures);
  const own = field ? setField(model, table, key, field) : [];
  model.batches.push({ at: world.now, meta: { erases: target }, writes: own, events: [] });
  model.noteWriter(process.bound);
  if (couldRead)
    expectMatch('an erasure leaves what a step cannot read', model.reasonToRefuse(process.bound), undefined);

  // A step can have copied a text to another field, which stays.
  const staying = textsIn(model.batches);
  const contents = world.site.contents();
  world.erasedTexts.push(...texts.filter((text) => !staying.includes(text)));
  const left = texts.filter((text) => contents.includes(text) && !staying.includes(text));
  expectMatch('the erased texts in the log', left, []);
  world.effects.push(field ? 'erase a field' : 'erase a row');
}
