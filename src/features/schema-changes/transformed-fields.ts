// The output of a transform or a loose object is stored as plain data, so older rows are read with their old type. A
// table's schema accepts its own output unchanged, so a value whose type it changes was written under an older schema.

import { atPath, ValueError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { allFieldNodes, FieldNode } from '../../codecs/schema-history/field-node.js';
import { pathOf } from '../../codecs/standard-schema/run-schema.js';
import type { StandardIssue } from '../../codecs/standard-schema/standard-schema.js';
import { getOwn, isPlainObject } from '../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { show } from '../../platform/errors.js';
import type { FieldTest } from './custom-fields.js';

/** One test for all fields with plain data, since it runs the whole Standard Schema. None for an io-ts codec. */
export function transformTests({ validate, normalize, shape }: TableDefinition): readonly FieldTest[] {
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
