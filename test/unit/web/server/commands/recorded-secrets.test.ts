import { type } from 'arktype';
import * as t from 'io-ts';
import { firstValueFrom } from 'rxjs';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import * as z3 from 'zod/v3';

import { createStore, withShape } from '../../../../../src/entries/index.js';
import { bankTables, command, servedBank } from '../../../../support/servers/served-bank.js';

const commandsWith = (schema: object, options: object = {}) => ({
  act: command(schema as t.Mixed, () => {}, { allow: true, ...options }),
});

const text = z.string();
const SignUp = z.object({ email: text, password: text });
const same = <A>(value: A): A => value;
const Sso = z.object({ sso: text });
const entries = { password: v.string() };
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
    [['password'], z.union([SignUp, Sso])],
    [['login.password'], z.object({ login: z.union([SignUp, Sso]) })],
    [['password'], SignUp.loose()],
    [['password', '*.password'], SignUp.catchall(SignUp)],
    [['password'], SignUp.and(z.record(text, text))],
    [['password'], z.partialRecord(z.enum(['email', 'password']), text)],
    [['*.password'], z.looseRecord(text, SignUp)],
    [['all.password'], z.object({ all: z.tuple([text], SignUp) })],
    [['all.password'], z.object({ all: z.tuple([SignUp, text.optional()]) })],
    [['password'], v.looseObject(entries)],
    [['password'], v.objectWithRest(entries, v.string())],
    [['password'], v.intersect([v.object(entries), v.record(v.string(), v.string())])],
    [['password'], v.record(v.picklist(['password']), v.string())],
    [['all.password'], v.object({ all: v.tupleWithRest([v.string()], v.object(entries)) })],
    [['all.password'], v.object({ all: v.looseTuple([v.object(entries)]) })],
    [['password'], type({ password: 'string' }).or({ sso: 'string' })],
    [['password'], type({ password: 'string', '[string]': 'string' })],
    [['token'], t.intersection([t.type({ token: t.string }), t.record(t.string, t.string)])],
    [['password'], withShape(z3.object({ password: z3.string() }), t.strict({ password: t.string }))],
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
    ['password', z.union([SignUp.loose().transform(same), Sso])],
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

  it('refuses a schema that it cannot read, until an option decides', () => {
    const schema = z3.object({ email: z3.string() });
    expect(() => start(commandsWith(schema))).toThrow('cannot read the fields');
    for (const options of [{ recorded: [] }, { omit: true }]) start(commandsWith(schema, options));
    for (const any of [z.unknown(), z.json(), v.any(), type('unknown'), t.unknown]) start(commandsWith(any));
  });

  it('refuses to omit a field that a loose object does not name', () => {
    expect(() => start(commandsWith(Sso.loose(), { omit: ['sos'] }))).toThrow('has no field');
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

it.each([z.union([SignUp, Sso]), SignUp.loose()])('omits a field of plain data (%#)', async (schema) => {
  const { post, store } = servedBank({ commands: commandsWith(schema, { omit: ['password'] }), record: true });
  await post({ id: '1', name: 'act', input: { email: 'ada@example.org', password: 'hunter2' } });
  const { meta } = await firstValueFrom(store.changes({ from: store.head }));
  expect(JSON.stringify(meta)).toContain('"input":{"email":"ada@example.org"}');
});

it('refuses a secret in a union of io-ts that has no tag', () => {
  const commands = commandsWith(t.union([Login, Numbered]));
  expect(() => servedBank({ commands, record: true })).toThrow('would record ["token"]');
});

it('never checks an input', async () => {
  const { post, errors } = servedBank({ commands: commandsWith(t.record(t.string, t.string)), record: true });
  const { body } = await post({ id: '1', name: 'act', input: { password: 'a word of a glossary' } });
  expect([body.status, errors]).toEqual(['accepted', []]);
});
