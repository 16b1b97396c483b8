import { type } from 'arktype';
import * as t from 'io-ts';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore } from '../../../../../src/entries/index.js';
import { bankTables, command, servedBank } from '../../../../support/servers/served-bank.js';

const commandsWith = (schema: object, options: object = {}) => ({
  act: command(schema as t.Mixed, () => {}, { allow: true, ...options }),
});

const text = z.string();
const SignUp = z.object({ email: text, password: text });
const same = <A>(value: A): A => value;
const Login = t.strict({ token: t.string });
const Numbered = t.strict({ number: t.string });
const Tree: t.Mixed = t.recursion('Tree', () => t.strict({ token: t.string, children: t.array(Tree) }));

describe.each([
  ['serve', (commands: object, record: boolean) => servedBank({ commands, record })],
  ['a store', (commands: object, record: boolean) => createStore({ tables: bankTables, commands, record } as never)],
])('%s with `record`', (_title, open) => {
  const start = (commands: object, record = true) => open(commands, record);

  it.each([
    [['password'], z.object({ name: text, password: text.optional() })],
    [['users.newPassword'], z.object({ users: z.array(z.object({ newPassword: text.nullable() })) })],
    [['a.b.api_key'], z.object({ a: z.object({ b: z.object({ api_key: z.unknown() }) }) })],
    [['card.number'], t.strict({ order: Numbered, invoice: Numbered, card: Numbered })],
    [['pin'], z.union([z.object({ kind: z.literal('a') }), z.object({ kind: z.literal('b'), pin: z.int() })])],
    [['logins.*.token'], t.strict({ logins: t.record(t.string, Login) })],
    [['pair.token'], t.strict({ pair: t.tuple([t.number, Login]) })],
    [['a.token', 'b.token'], t.strict({ a: Login, b: Login })],
    [['password.old', 'password.next'], z.object({ password: z.object({ old: text, next: text }) })],
    [['tokens', 'recoveryCodes'], z.object({ tokens: z.array(text), recoveryCodes: z.array(z.int()) })],
    [['credentials.key', 'secrets'], z.object({ credentials: z.object({ key: text }), secrets: z.array(text) })],
    [['password'], SignUp.transform(same).pipe(SignUp)],
  ])('refuses a schema with %j until an option lists it', (paths, schema) => {
    const message = expect.stringContaining(JSON.stringify(paths)) as unknown;
    const refusal = expect.objectContaining({ code: 'DefinitionInvalid', path: 'commands.act', message }) as Error;
    expect(() => start(commandsWith(schema))).toThrow(refusal);
    expect(() => start(commandsWith(schema, { recorded: [...paths.slice(1), 'other'] }))).toThrow(paths[0]);
    for (const options of [{ omit: paths }, { recorded: paths }, { omit: true }, { omit: ['*'] }])
      start(commandsWith(schema, options));
    start(commandsWith(schema), false);
  });

  it.each([
    ['password', SignUp.transform(same)],
    ['password', SignUp.transform(same).transform(same).optional()],
    ['password', v.pipe(v.object({ password: v.string() }), v.transform(same))],
    ['password', type({ password: 'string' }).pipe(same)],
    ['users.password', z.object({ users: z.array(SignUp.transform(same)) })],
  ])('refuses %s before a transform (%#)', (path, schema) => {
    expect(() => start(commandsWith(schema))).toThrow(`may record ["${path}"]`);
    expect(() => start(commandsWith(schema, { omit: [path] }))).toThrow('`.pipe(schema)`');
    for (const options of [{ recorded: [path] }, { omit: true }]) start(commandsWith(schema, options));
  });

  it('accepts a secret that is not in the declared output of a transform', () => {
    const schemas = [
      SignUp.transform(({ email }) => ({ email })).pipe(z.object({ email: text })),
      type({ email: 'string', password: 'string' }).pipe(({ email }) => ({ email }), type({ email: 'string' })),
    ];
    for (const schema of schemas) expect(() => start(commandsWith(schema))).not.toThrow();
  });

  it('refuses a recursive schema until the recursive field is listed', () => {
    expect(() => start(commandsWith(Tree, { omit: ['token', 'children.token'] }))).toThrow('children.children.token');
    start(commandsWith(Tree, { omit: ['token', 'children'] }));
  });

  it('accepts similar names, flags and literals', () => {
    const similar = { passwordChangedAt: z.int(), maxTokens: z.int(), pageToken: text, spin: text, secretary: text };
    const schema = z.object({ ...similar, hasPassword: z.boolean(), token: z.enum(['cat', 'hat']) });
    expect(() => start(commandsWith(schema))).not.toThrow();
  });

  it('refuses a `recorded` that is not a list', () => {
    expect(() => start(commandsWith(Login, { recorded: 'token' }))).toThrow('commands.act.recorded');
  });
});

it('never checks an input', async () => {
  const { post, errors } = servedBank({ commands: commandsWith(t.record(t.string, t.string)), record: true });
  const { body } = await post({ id: '1', name: 'act', input: { password: 'a word of a glossary' } });
  expect([body.status, errors]).toEqual(['accepted', []]);
});
