import { execSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { suiteFolder } from '../../support/folders/temporary-folders.js';
import {
  openInTypeScript5,
  openInTypeScript7,
  type LanguageServer,
} from '../../support/repository/language-servers.js';

const root = join(import.meta.dirname, '../../..');
const pathOf = (file: string): string => JSON.stringify(join(root, file));

const PRELUDE = `import * as t from ${pathOf('node_modules/io-ts/lib/index.js')};
import { z } from ${pathOf('node_modules/zod/index.js')};
import { createStore, table } from 'memoir';
import { param, queryOn, type Where } from 'memoir/query';
import { serve, type AccessRules } from 'memoir/server';
import { query, tables } from ${pathOf('test/support/queries/tracker.js')};
const Task = t.strict({ id: t.string, due: t.number, tags: t.array(t.string), notes: t.record(t.string, t.string) });
const ZodTask = z.object({ id: z.string(), due: z.number() });
const tasks = table(Task, { primaryKey: 'id', indexes: { byDue: { on: ['due'], unique: true }, byId: ['id'] } });
const store = createStore({ tables: { ...tables, tasks } });
const db = store.now();
const authenticate = () => ({ user: { id: 1, team: 'a' } });`.split('\n');

const ISSUE = 'status points title !name';
const USER = 'name team !title';
const OPERATORS = 'eq ne in lt gte not missing';
const RELATIONS = 'assignee comments sameTitle !title';
const INDEXES = 'byStatus byPoints byLabel !byName';

/** Each line of code has the cursor at `|`. The editor must suggest the names after it, except those with `!`. */
const CASES = Object.entries({
  // Options of queries
  "query('|')": 'users issues comments',
  "query('issues', { | })": 'where select with orderBy limit groupBy measures',
  "query('issues', { limit: 1, gr| })": 'groupBy where',
  "query('issues', { measures: { n: 'count' }, | })": 'where groupBy',
  "query('issues', { groupBy: ['status'], | })": 'measures having orderBy',

  // Conditions
  "query('issues', { where: { | } })": `${ISSUE} place.city assignee.team $or $has`,
  "query('issues', { where: { st| } })": ISSUE,
  "query('issues', { where: { id: 1, | }, limit: 1 })": `${ISSUE} !id`,
  "query('issues', { where: { id: param('id'), | } })": ISSUE,
  "query('issues', { where: { '|' } })": 'place.city assignee.team',
  "query('issues', { where: { status: '|' } })": 'open closed',
  "query('issues', { where: { status: 'open|' } })": 'open closed',
  "query('issues', { where: { status: { in: ['|'] } } })": 'open closed',
  "query('issues', { where: { points: { | } } })": OPERATORS,
  "query('issues', { where: { points: { gt: 1, | } } })": `${OPERATORS} !gt`,
  "query('issues', { where: { modified: { | } } })": OPERATORS,
  "query('issues', { where: { 'assignee.team': { not: { | } } } })": `${OPERATORS} startsWith`,
  "query('issues', { where: { labels: { | } } })": 'some every none',
  "query('issues', { where: { steps: { some: { | } } } })": 'text done !title',
  "query('issues', { where: { $or: [{ id: 1 }, { | }] } })": ISSUE,
  "query('issues', { where: { $and: [{ $not: { | } }] } })": ISSUE,
  "query('issues', { where: { $has: { | } } })": RELATIONS,
  "query('issues', { where: { $hasNo: { assignee: { | } } } })": USER,
  "store.live(query('issues', { where: { | } }))": ISSUE,
  "queryOn({ tasks: table(ZodTask, { primaryKey: 'id' }) })('tasks', { where: { | } })": 'id due',
  "const condition: Where<typeof tables, 'issues'> = { | }": ISSUE,

  // Related rows
  "query('issues', { with: { | } })": RELATIONS,
  "query('issues', { with: { reporter: true, | } })": RELATIONS,
  "query('issues', { with: { assignee: { | } } })": 'where select with !limit !groupBy',
  "query('issues', { with: { comments: { | } } })": 'where select with orderBy limit groupBy measures',
  "query('issues', { with: { assignee: { where: { | } } } })": USER,
  "query('issues', { with: { assignee: { select: ['|'] } } })": USER,
  "query('issues', { with: { assignee: { with: { | } } } })": 'issuesByAssignee issuesByReporter',
  "query('users', { with: { issuesByAssignee: { orderBy: { | } } } })": ISSUE,
  "query('users', { with: { issuesByAssignee: { groupBy: ['status'], having: { | } } } })": 'status !title',
  'queryOn(tables, { relations: { | } })': 'users issues',
  'queryOn(tables, { relations: { users: { own: { | } } } })': 'table on one',
  "queryOn(tables, { relations: { users: { own: { table: '|' } } } })": 'users issues',
  "queryOn(tables, { relations: { users: { own: { table: 'issues', on: { | } } } } })": USER,
  "queryOn(tables, { relations: { users: { own: { table: 'issues', on: { name: '|' } } } } })": ISSUE,

  // Ordering and selection
  "query('issues', { orderBy: { | } })": `${ISSUE} assignee.name comments.$count !labels`,
  "query('issues', { orderBy: [{ id: 'asc' }, { | }] })": ISSUE,
  "query('issues', { orderBy: { id: '|' } })": 'asc desc',
  "query('issues', { select: ['id', '|'] })": ISSUE,
  "query('issues', { select: [|] })": 'status points',

  // Groups
  "query('issues', { groupBy: ['|'] })": `${ISSUE} assignee.team`,
  "query('issues', { groupBy: { key: '|' } })": ISSUE,
  "query('issues', { groupBy: { key: { | } } })": 'day week month each',
  "query('issues', { groupBy: { key: { each: '|' } } })": 'labels !title',
  "query('issues', { groupBy: ['status'], where: { | } })": ISSUE,
  "query('issues', { measures: { n: '|' } })": 'count',
  "query('issues', { measures: { n: { | } } })": 'count sum average min max',
  "query('issues', { measures: { n: { sum: '|' } } })": 'points cents !title',
  "query('issues', { groupBy: ['status'], measures: { n: 'count' }, having: { | } })": 'status n !title',
  "query('issues', { groupBy: ['status'], measures: { n: 'count' }, having: { n: { | } } })": OPERATORS,
  "query('issues', { groupBy: ['status'], measures: { n: 'count' }, orderBy: { | } })": 'status n !title',

  // Scans
  "db.issues.scan('|')": INDEXES,
  "db.issues.first('|')": INDEXES,
  "db.issues.last('|')": INDEXES,
  "db.issues.count('|')": INDEXES,
  "db.issues.page('|')": INDEXES,
  "db.issues.explain('|')": INDEXES,
  "db.issues.longestPrefix('|')": INDEXES,
  "db.tasks.find('|')": 'byDue !byId',
  "db.issues.scan('byStatus', { | })": 'prefix gte reverse limit filter',
  "db.issues.scan('byStatus', { prefix: ['|'] })": 'open closed',
  "store.transact((tx) => tx.issues.deleteRange('|'))": INDEXES,
  'store.transact((tx) => tx.issues.insert({ | }))': ISSUE,
  'store.transact((tx) => tx.issues.update(1, { | }))': ISSUE,

  // Table definitions
  'table(Task, { | })': 'primaryKey indexes references',
  "table(Task, { primaryKey: '|' })": 'id due !tags',
  "table(Task, { primaryKey: ['id', '|'] })": 'due !tags',
  "table(Task, { primaryKey: 'id', indexes: { a: ['|'] } })": 'id due !tags',
  "table(ZodTask, { primaryKey: 'id', indexes: { a: ['|'] } })": 'id due',
  "table(Task, { primaryKey: 'id', indexes: { a: { | } } })": 'on each keys entries by unique',
  "table(Task, { primaryKey: 'id', indexes: { a: { on: ['|'] } } })": 'id due !tags',
  "table(Task, { primaryKey: 'id', indexes: { a: { on: ['due'], | } } })": 'unique sparse where lower',
  "table(Task, { primaryKey: 'id', indexes: { a: { each: '|' } } })": 'tags !due',
  "table(Task, { primaryKey: 'id', indexes: { a: { keys: '|' } } })": 'notes !due',
  "table(Task, { primaryKey: 'id', expires: '|' })": 'due !id',
  "table(Task, { primaryKey: 'id', fields: { | } })": 'due tags',
  "table(Task, { primaryKey: 'id', references: { a: { | } } })": 'fields to onDelete',
  "table(Task, { primaryKey: 'id', references: { a: { fields: ['|'] } } })": 'id due !tags',
  "table(Task, { primaryKey: 'id', references: { a: { fields: ['|'], to: () => tasks } } })": 'id !tags',
  "table(Task, { primaryKey: 'id', references: { a: { fields: ['id'], to: () => tasks, | } } })": 'onDelete',
  "table(Task, { primaryKey: 'id', references: { a: { fields: ['id'], to: 'self', onDelete: '|' } } })": 'cascade',
  "store.addIndex('issues', 'a', ['|'])": ISSUE,

  // Access rules
  'serve(store, { authenticate, access: { | } })': 'users issues',
  'serve(store, { authenticate, access: { issues: { | } } })': 'read hide',
  'serve(store, { authenticate, access: { issues: { read: { | } } } })': ISSUE,
  'serve(store, { authenticate, access: { issues: { read: (user) => ({ | }) } } })': ISSUE,
  'serve(store, { authenticate, access: { issues: { read: (user) => ({ st| }) } } })': ISSUE,
  'serve(store, { authenticate, access: { issues: { read: (user) => ({ reporter: user.| }) } } })': 'id team',
  'serve(store, { authenticate, access: { issues: { read: { points: { | } } } } })': OPERATORS,
  'serve(store, { authenticate, access: { issues: { read: () => ({ $has: { | } }) } } })': 'assignee comments',
  "serve(store, { authenticate, access: { issues: { read: true, hide: ['|'] } } })": ISSUE,
  "serve(store, { authenticate, access: { issues: { read: true, hide: () => ['|'] } } })": ISSUE,
  "serve(store, { authenticate, relations: { users: { own: { table: 'issues', on: { | } } } } })": USER,
  'const access: AccessRules<typeof tables> = { issues: { read: () => ({ | }) } }': ISSUE,
}).map(([code, names], i) => ({ code, names: names.split(' '), line: PRELUDE.length + i }));

const folder = suiteFolder();
const file = join(folder, 'program.mts');

beforeAll(() => {
  writeFileSync(file, [...PRELUDE, ...CASES.map(({ code }) => `${code.replace('|', '')};`)].join('\n'));
  const compilerOptions = { typeRoots: [join(root, 'node_modules/@types')] };
  const config = { extends: join(root, 'tsconfig.json'), compilerOptions, include: [], files: [file] };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
});

describe.each([
  ['5.9', openInTypeScript5],
  ['7', openInTypeScript7],
])('the language server of TypeScript %s', (_version, open) => {
  let server: LanguageServer;
  beforeAll(async () => {
    server = await open(file);
  }, 120_000);
  afterAll(() => server.close(), 120_000);

  for (const { code, names, line } of CASES) {
    it(`completes ${code}`, async () => {
      const labels = await server.complete(line, code.indexOf('|'));
      const suggested = new Set(labels.map((label) => label.replaceAll(/["']/g, '')));
      const found = names.map((name) => name.replace('!', '')).filter((name) => suggested.has(name));
      expect(found).toEqual(names.filter((name) => !name.startsWith('!')));
      expect(suggested.has('globalThis') && !code.includes('[|]'), 'suggests globals').toBe(false);
    });
  }
});

// Both versions have a `tsc` command. `npm ci` links the first by name, but `npm install` links the one that it adds.
it('the scripts compile with TypeScript 7', () => {
  const version = execSync(`${pathOf('node_modules/.bin/tsc')} --version`, { encoding: 'utf8' });
  expect(version, 'run `npm ci`').toMatch(/^Version 7\./);
});
