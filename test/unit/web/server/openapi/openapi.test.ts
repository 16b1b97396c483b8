import { Validator } from '@seriousme/openapi-schema-validator';
import { Ajv2020 } from 'ajv/dist/2020.js';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { bytes, date } from '../../../../../src/entries/index.js';
import { bankCommands, command, jsonOf, servedBank } from '../../../../support/servers/served-bank.js';
import { servedDesk } from '../../../../support/servers/served-desk.js';

const Tree: t.Mixed = t.recursion('Tree', () => t.strict({ size: t.Int, children: t.array(Tree) }));
const Folder = z.object({
  name: z.string().max(3),
  get folders() {
    return z.array(Folder).default([]);
  },
});
const Values = t.strict({ at: date, data: bytes, pair: t.tuple([t.bigint, t.keyof({ a: null, b: null })]) });
const nothing = () => {};
const commands = {
  ...bankCommands,
  'plant tree': command(Tree, nothing, { allow: true }),
  'plant/tree': command(Folder, nothing, { allow: true, version: 2 }),
  values: command(Values, nothing, { allow: true }),
  dated: command(z.object({ at: z.date() }), nothing, { allow: true }),
};

async function served() {
  const openApi = {
    info: { title: 'Bank', version: '2' },
    security: [{ token: [] }],
    components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
  };
  const { handler, post } = servedBank({ commands, openApi, access: { accounts: { read: true } } });
  const request = new Request('http://bank.test/openapi.json', { headers: { authorization: 'Bearer ada' } });
  return { post, document: await jsonOf(await handler(request)) };
}

describe('the OpenAPI document', () => {
  it('is valid', async () => {
    const { document } = await served();
    expect(await new Validator().validate(document)).toEqual({ valid: true });
    expect([document.info.title, Object.keys(document.components)]).toEqual(['Bank', ['securitySchemes', 'schemas']]);
  });

  it('describes the request and the answer of a history', async () => {
    const ada = servedDesk().as('ada');
    const ajv = new Ajv2020({ strict: false, logger: false }).addSchema(
      await jsonOf(await ada.get('openapi.json')),
      'api',
    );
    const fits = (part: string, json: unknown) =>
      ajv.validate(`api#/paths/~1history/post/${part}/content/application~1json/schema`, json);
    const request = { table: 'tickets', key: 1, limit: 5, user: 'ada' };
    expect([fits('requestBody', request), fits('requestBody', { key: 1 })]).toEqual([true, false]);
    expect(fits('responses/200', await jsonOf(await ada.post('history', request)))).toBe(true);
  });

  it('allows the commands that the server accepts, and describes its answers', async () => {
    const { document, post } = await served();
    const ajv = new Ajv2020({ strict: false, logger: false }).addSchema(document, 'api');
    const fits = (part: string, json: unknown) => ajv.validate(`api#/paths/~1commands/post/${part}/schema`, json);
    const values = { at: { $date: 1 }, data: { $bytes: 'AQ' }, pair: [{ $bigint: '1' }, 'a'] };
    const cases = [
      [true, { name: 'plant tree', input: { size: 1, children: [{ size: 2, children: [] }] } }],
      [false, { name: 'plant tree', input: { size: 1, children: [{ size: 2.5, children: [] }] } }],
      [true, { name: 'plant/tree', version: 2, input: { name: 'a', folders: [{ name: 'b' }] } }],
      [false, { name: 'plant/tree', version: 2, input: { name: 'a', folders: [{ name: 'long' }] } }],
      [false, { name: 'plant/tree', input: { name: 'a' } }],
      [true, { name: 'values', input: values }],
      [false, { name: 'values', input: { ...values, pair: [1, 'a'] } }],
      [true, { name: 'dated', input: { at: { $date: 1 } } }],
      [false, { name: 'dated', input: { at: 'today' } }],
    ] as const;
    for (const [i, [isValid, one]] of cases.entries()) {
      const request = { id: `${i}`, ...one };
      const { status, body } = await post(request);
      expect([i, fits('requestBody/content/application~1json', request), status === 200]).toEqual([
        i,
        isValid,
        isValid,
      ]);
      const part = isValid ? '200/content/application~1json' : 'default/content/application~1problem+json';
      expect(fits(`responses/${part}`, body)).toBe(true);
    }
  });
});
