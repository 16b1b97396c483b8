import { generate, numbered } from '../../platform/runtime/generated-code.js';
import { ValueError } from '../bytes/value-error.js';
import { get } from '../values/field-copier.js';
import { getOwn, plainObjectClass, setOwn } from '../values/plain-data.js';

interface JsonField {
  readonly name: string;
  readonly optional: boolean;
  readonly read: (json: unknown) => unknown;
}

type Data = Readonly<Record<string, unknown>>;
type ReadRecord = (data: Data) => Record<string, unknown>;

/** Compiles the reader of objects with these fields, from the objects that `JSON.parse` returns. */
export function recordReader(fields: readonly JsonField[]): ReadRecord {
  return generatedReader(fields) ?? loopingReader(fields);
}

function loopingReader(fields: readonly JsonField[]): ReadRecord {
  const plan = fields.map((field) => ({ ...field, isInherited: field.name in Object.prototype }));
  const Plain = plainObjectClass();
  return (data) => {
    const result = new Plain();
    let count = 0;
    for (const { name, isInherited, optional, read } of plan) {
      const item = isInherited ? getOwn(data, name) : data[name];
      if (item === undefined) {
        if (!optional) throw lacks(name);
      } else {
        count++;
        if (isInherited) setOwn(result, name, read(item));
        else result[name] = read(item);
      }
    }
    checkCount(data, count);
    return result;
  };
}

/** Like `recordReader`, with code that is generated for these fields. */
function generatedReader(fields: readonly JsonField[]): ReadRecord | undefined {
  const steps = fields.map(({ name, optional }, i) => {
    const quoted = JSON.stringify(name);
    const isInherited = name in Object.prototype;
    const source = isInherited ? `getOwn(data, ${quoted})` : optional ? `get(data, ${quoted})` : `data[${quoted}]`;
    const store = isInherited ? `setOwn(result, ${quoted}, read${i}(item))` : `result[${quoted}] = read${i}(item)`;
    const otherwise = optional ? '' : `else throw lacks(${quoted});`;
    return `item = ${source}; if (item !== undefined) { count++; ${store}; } ${otherwise}`;
  });
  const code = `(data) => {
    const result = new Plain();
    let count = 0;
    let item;
    ${steps.join('\n')}
    checkCount(data, count);
    return result;
  }`;
  const readers = fields.map(({ read }) => read);
  const scope = { get, getOwn, setOwn, lacks, checkCount, Plain: plainObjectClass() };
  return generate(code, { ...scope, ...numbered('read', readers) });
}

function lacks(name: string): ValueError {
  return new ValueError('Damaged', `lacks its field ${name}`);
}

function checkCount(data: Data, count: number): void {
  if (Object.keys(data).length > count) throw new ValueError('Damaged', 'has a field that no row has');
}
