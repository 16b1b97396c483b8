// The moves that start and stop releases.
import { expectTrue } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import { changes } from './changes.js';
import { define, describe, dropListOf, nameOf, placesIn, type Release } from './definitions.js';
import type { Dice } from './dice.js';
import { Draft } from './draft.js';
import { tablesOf } from './model.js';
import { tryOmissions } from './omissions.js';
import type { Process, World } from './world.js';

/** A change that waits for the next deployment. */
export interface Planned {
  readonly name: string;
  readonly dice: Dice;
}

/** Starts a release in place of the running ones, or beside one of them. */
async function start(world: World, dice: Dice, release: Release, made: readonly string[] = []): Promise<boolean> {
  const previous = world.writers[0]?.release ?? world.newest;
  const overlaps = world.setup.log !== 'folder' && dice.chance('overlaps', 60);
  if (!overlaps) await world.closeAll();
  if (world.running.length > 1) await world.close(world.running.at(-1)!);
  if (!world.releases.includes(release)) await tryOmissions(world, release);
  const hasOpened = await world.open(release, made);
  if (new Set(world.running.map((process) => process.release)).size > 1) world.effects.push('run two releases');
  // After a refusal, the checks that follow show that nothing has changed.
  if (world.running.length === 0) await world.open(previous);
  return hasOpened;
}

/** Finds the release that has these definitions, unless they drop something that it does not. */
function equalRelease(world: World, { root }: Draft): Release | undefined {
  const drops = dropListOf(root);
  const equal = world.releases.filter((release) => describe(release.root) === describe(root));
  return equal.find((release) => drops.every((name) => dropListOf(release.root).includes(name)));
}

export async function deploy(world: World, dice: Dice, planned: readonly Planned[]): Promise<void> {
  const draft = new Draft(world.newest.root);
  const made = [];
  for (const { name, dice: own } of planned) {
    const changed = changes[name]!(draft, own);
    if (changed === undefined) continue;
    draft.mark(changed);
    made.push(name);
  }
  await startDraft(world, dice, draft, made);
}

async function startDraft(
  world: World,
  dice: Dice,
  draft: Draft,
  made: readonly string[],
  others: readonly string[] = [],
): Promise<boolean> {
  const known = equalRelease(world, draft);
  if (known !== undefined) return start(world, dice, known);
  const release = { number: world.newest.number + 1, root: draft.root, others };
  const before = world.newest.root.fields.map(describe);
  const lines = draft.root.fields.map(describe).filter((line) => !before.includes(line));
  world.trace.push(`release ${release.number}: ${made.join(', ')}; drop [${dropListOf(draft.root).join(', ')}]`);
  world.trace.push(...lines.map((line) => `  ${line}`));
  return start(world, dice, release, made);
}

/** Gives a table that never had a row a required field without a default, which only a folder accepts. */
export async function redefineEmptyTable(world: World, dice: Dice): Promise<void> {
  const bound = world.preview(world.newest);
  if (bound === undefined || world.setup.log !== 'folder') return;
  const empty = tablesOf(bound).filter((table) => world.model.writesOf(table).length === 0);
  const draft = new Draft(world.newest.root);
  const place = draft.take(dice, ({ path }) => empty.some(({ definition }) => definition.name === nameOf(path)));
  if (place === undefined) return;
  place.definition.fields.push(define(`r${dice.step}`, 'text'));
  await startDraft(world, dice, draft, ['redefine an empty table']);
}

/** Goes back by one release, and then adds an optional field to each of its tables and event types. */
export async function patchAfterRollback(world: World, dice: Dice): Promise<void> {
  const base = world.releases.at(-2);
  if (base === undefined || !(await start(world, dice, base))) return;
  const draft = new Draft(base.root);
  for (const { fields, isFixed } of draft.root.fields)
    if (!isFixed) fields.push(define(`p${dice.step}`, 'text', { isOptional: true }));
  const others = placesIn(world.newest.root).map(({ path }) => nameOf(path));
  // The patch can inherit a name in `drop` that the newer release has defined again.
  if (world.preview({ number: world.newest.number + 1, root: draft.root, others }) === undefined) return;
  const hasOpened = await startDraft(world, dice.for('patch'), draft, ['patch after a rollback'], others);
  expectTrue('a patch is refused, although its release has opened the log', hasOpened, base.number);
}

export async function goBack(world: World, dice: Dice): Promise<void> {
  const older = world.releases.slice(0, -1);
  const release = dice.chance('by one', 50) ? older.at(-1) : dice.pick(older, ({ number }) => number);
  if (release !== undefined && (await start(world, dice, release))) world.effects.push('go back');
}

export async function goForward(world: World, dice: Dice): Promise<void> {
  const wasBack = world.running.some(({ release }) => release !== world.newest);
  if ((await start(world, dice, world.newest)) && wasBack) world.effects.push('go forward');
}

export async function stopOne(world: World): Promise<void> {
  if (world.running.length < 2) return;
  await world.close(world.running[0]!);
  world.effects.push('stop one of two');
}

/** No snapshot can have rows of several versions of a table that the release does not define. */
function hasMixedHiddenTable({ model }: World, { bound }: Process): boolean {
  const writes = model.batches.flatMap((batch) => batch.writes);
  const hidden = [...bound.identity.named.values()].filter((one) => !bound.fields.some((own) => own.identity === one));
  return hidden.some(({ ids, steps }) => steps.length > 0 && writes.some(({ table }) => ids.includes(table)));
}

export async function saveSnapshot(world: World, dice: Dice): Promise<void> {
  const process = dice.pick(world.writers, ({ release }) => release.number);
  if (process === undefined || !world.savesSnapshots) return;
  world.trace.push(`release ${process.release.number} saves a snapshot`);
  const outcome = await attemptAsync(() => process.store.saveSnapshot());
  if (outcome.code === 'SchemaIncompatible' && hasMixedHiddenTable(world, process))
    return world.noteRefusal('a snapshot is refused');
  if (world.isRefused('a snapshot', process, outcome)) return;
  world.model.noteWriter(process.bound);
  world.effects.push('save a snapshot');
}
