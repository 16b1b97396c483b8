import { EXIT, Failure } from '../failure.js';
import { keepsItsDigits } from '../output/exact-numbers.js';
import { JsonValues, ValueProblem } from '../output/json-values.js';
import { fieldsOf, type Shape, type TableSchema } from '../data/schema.js';

/** Reads the parts of a primary key from the command line, as the types that the table's schema has for them. */
export function parseKey({ name, primaryKey, row }: TableSchema, parts: readonly string[]): readonly unknown[] {
  if (parts.length !== primaryKey.length)
    throw new Failure(EXIT.usage, `the key of ${name} is ${primaryKey.join(', ')}: got ${parts.join(', ')}`);
  const fields = fieldsOf(row);
  const values = new JsonValues(row);
  return parts.map((text, i) => {
    const field = fields.find((one) => one.name === primaryKey[i])!;
    try {
      return readPart(values.resolve(field.shape), text, values);
    } catch (error) {
      if (!(error instanceof ValueProblem)) throw error;
      throw new Failure(EXIT.usage, `${field.name} ${error.message}`);
    }
  });
}

function readPart(shape: Shape, text: string, values: JsonValues): unknown {
  switch (shape.kind) {
    case 'int':
    case 'number':
      if (text.trim() === '' || Number.isNaN(Number(text))) throw new ValueProblem(`is a number, not ${text}`);
      if (!keepsItsDigits(text)) throw new ValueProblem(`is a number, and none has all the digits of ${text}`);
      return Number(text);
    case 'boolean':
      if (text !== 'true' && text !== 'false') throw new ValueProblem(`is true or false, not ${text}`);
      return text === 'true';
    case 'null':
      return null;
    case 'enum':
      return shape.values.find((value) => String(typeof value === 'object' ? value.bigint : value) === text) ?? text;
    case 'union': {
      // The first type that can be read; text is the last one.
      const branches = shape.branches.map((branch) => values.resolve(branch)).filter(({ kind }) => kind !== 'null');
      for (const branch of branches.toSorted((a, b) => Number(a.kind === 'string') - Number(b.kind === 'string'))) {
        try {
          return readPart(branch, text, values);
        } catch (error) {
          if (!(error instanceof ValueProblem)) throw error;
        }
      }
      throw new ValueProblem(`cannot be ${text}`);
    }
    default:
      return values.of(shape).fromJson(text);
  }
}
