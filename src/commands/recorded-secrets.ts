import { dereference, namedShapes } from '../codecs/shapes/named-shapes.js';
import type { Shape } from '../codecs/shapes/shape.js';
import { readerFor } from '../codecs/standard-schema/read-schema.js';
import { invalidDefinition as invalid } from '../platform/errors.js';
import { declaredShape, shapeOfInput } from './recorded-commands/input-shapes.js';
import { hasPath, itemsAndBranches, type FieldPath } from './recorded-commands/omitted-fields.js';
import type { AnyCommand, CommandRecordingOptions } from './command-types.js';

/** Suffixes of field paths that suggest a secret, in the singular, such as `newPassword` and `card.number`. */
const SECRET_ENDS = [
  /pass(word|wd|phrase|code)s?([_-]?(confirm|confirmation|repeat|again|\d))?/,
  /secret|credential|(recovery|backup)[_-]?code/,
  /(?<!(page|next|sync|continuation|idempotency)[_-]?)token/,
  /(api|access|private|secret)[_-]?key/,
  /card[._-]?number|credit[_-]?card|cv[cv]/,
  /(^|[._-]|new|old|current)(pin|otp|pwd)/,
];

const SECRET = new RegExp(`(${SECRET_ENDS.map(({ source }) => source).join('|')})s?$`, 'i');

/** The kinds of values that can be secrets, unlike a flag, a date or a literal. */
const SECRET_KINDS: ReadonlySet<Shape['kind']> = new Set(['string', 'int', 'number', 'bigint', 'bytes', 'plain']);

/**
 * Refuses to record a command whose schema has a field named like a secret, unless `omit` or `recorded` lists it.
 * A record has the schema's output. If a transform makes that unknown, it may have any field of the transform's input.
 *
 * @param commands with `omit` checked already
 * @throws `DefinitionInvalid`
 */
export function refuseRecordedSecrets(commands: Readonly<Record<string, AnyCommand>>): void {
  for (const [name, { codec, schema, options }] of Object.entries(commands)) {
    const { omit = [], recorded = [] } = options as CommandRecordingOptions<unknown>;
    if (!Array.isArray(recorded) || !recorded.every((one) => typeof one === 'string'))
      throw invalid(`commands.${name}.recorded`, "must be a list of fields, such as ['token']");
    if (omit === true) continue;
    const listed = [...omit, ...recorded].map((one) => one.split('.'));
    const output = shapeOfInput(codec);
    const secrets = unlistedSecrets(declaredShape(codec, schema), listed);
    if (secrets.length > 0)
      throw invalid(
        `commands.${name}`,
        `would record ${JSON.stringify(secrets)}, named like secrets, in the log and its backups. List each, or a ` +
          'field that contains it, in the option `omit` of the command, or in `recorded` if that is meant',
      );
    if (schema === undefined) continue;
    const isOpaque = output.kind === 'plain' && Object.keys(readerFor(schema, 'input')[0]).length === 0;
    if (isOpaque && (options as CommandRecordingOptions<unknown>).recorded === undefined)
      throw invalid(
        `commands.${name}`,
        'may record secrets, since memoir cannot read the fields of its schema. Describe them with `withShape`, or ' +
          'set the option `omit: true` of the command, or `recorded: []` if the input has no secret',
      );
    const sent = unlistedSecrets(declaredShape(codec, schema, 'input'), listed);
    const passedOn = sent.filter((path) => hasPath(output, path.split('.'), true));
    if (passedOn.length > 0)
      throw invalid(
        `commands.${name}`,
        `may record ${JSON.stringify(passedOn)}, named like secrets, since it records what a transform returns. End ` +
          'the transform with `.pipe(schema)`, and list the secrets of that schema in the option `omit` of the ' +
          'command. Or set `omit: true`, or list them in `recorded` if that is meant',
      );
  }
}

/** The paths, as `omit` takes them, of the values that are in a field named like a secret, and in no listed one. */
function unlistedSecrets(root: Shape, allListed: readonly FieldPath[]): readonly string[] {
  const named = namedShapes(root);
  const found = new Set<string>();
  const visited = new Set<string>();
  /** @param listed the listed paths that begin with `path` */
  function visit(given: Shape, path: FieldPath, listed: readonly FieldPath[], isSecret: boolean): void {
    if (listed.some(({ length }) => length === path.length)) return;
    if (given.kind === 'ref') {
      // A type can contain itself. Beyond the listed paths, only the last name affects what is found in it.
      const key = JSON.stringify([given.name, isSecret, listed.length > 0 ? path : path.at(-1)]);
      if (visited.has(key)) return;
      visited.add(key);
    }
    const shape = dereference(given, named);
    const isCount = (shape.kind === 'int' || shape.kind === 'number') && /tokens$/i.test(path.join('.'));
    if (isSecret && SECRET_KINDS.has(shape.kind) && !isCount) found.add(path.join('.'));
    for (const part of itemsAndBranches(shape)) visit(part, path, listed, isSecret);
    for (const { name, shape: inner } of fieldsOf(shape)) {
      const matching = listed.filter((names) => [name, '*'].includes(names[path.length]!));
      visit(inner, [...path, name], matching, isSecret || SECRET.test([...path.slice(-1), name].join('.')));
    }
  }
  visit(root, [], allListed, false);
  return [...found];
}

function fieldsOf(shape: Shape): readonly { readonly name: string; readonly shape: Shape }[] {
  if (shape.kind === 'map') return [{ name: '*', shape: shape.item }];
  return shape.kind === 'record' ? shape.fields : [];
}
