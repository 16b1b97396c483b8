import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { nodeConfig } from '../starter/cluster/node-config.js';
import { deployedConfig, developmentConfig } from '../starter/config.js';
import { memoir } from './support/memoir.js';

const dependencies = { memoir: 'file:../memoir.tgz' };
const installed = (rest = {}) => ({ 'package.json': JSON.stringify({ dependencies, ...rest }) });

function projectWith(files: Readonly<Record<string, string>>) {
  const dir = testFolder();
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  }
  return { dir, read: (path: string) => readFileSync(join(dir, path), 'utf8') };
}

describe('memoir init', () => {
  it('writes into one folder, and leaves the module type of the project alone', async () => {
    const { dir, read } = projectWith(installed());
    expect(await memoir('init', dir, '--folder', 'api')).toMatchObject({ code: 0, err: '' });
    expect(readdirSync(dir).toSorted()).toEqual(['.gitignore', 'api', 'package.json']);
    expect(read('api/.gitignore')).toBe('.env\ndata/\n');
    expect(read('api/Dockerfile')).toContain('COPY api api');
    expect(readdirSync(join(dir, 'api'))).not.toContain('cluster');
    const manifest: unknown = JSON.parse(read('package.json'));
    expect(manifest).toMatchObject({ dependencies, scripts: { test: 'vitest run --root api' } });
    expect(manifest).toHaveProperty('devDependencies.vitest');
    expect(manifest).not.toHaveProperty('type');
  });

  it.each([[[]], [['--cluster']]])('ignores node_modules, and adds the script parked, with %j', async (flags) => {
    const { dir, read } = projectWith(installed());
    await memoir('init', dir, ...flags);
    expect(read('.gitignore')).toBe('node_modules/\n');
    expect(JSON.parse(read('package.json'))).toHaveProperty('scripts.parked');
    expect(read('server/scripts/parked.ts')).toContain('listParked');
  });

  it.each([
    ['dist\n', true],
    ['/node_modules\n', false],
  ])('keeps the .gitignore %j, and says whether it lacks node_modules', async (text, isLacking) => {
    const { dir, read } = projectWith({ ...installed(), '.gitignore': text });
    expect((await memoir('init', dir)).out.includes('does not name node_modules')).toBe(isLacking);
    expect(read('.gitignore')).toBe(text);
  });

  it.each([[[]], [['--cluster']]])('requires Node 26.15, and adds no loader, with the flags %j', async (flags) => {
    const { dir, read } = projectWith(installed());
    await memoir('init', dir, ...flags);
    const manifest = JSON.parse(read('package.json')) as { engines: object; dependencies: object };
    expect(manifest.engines).toEqual({ node: '>=26.15' });
    expect(Object.keys(manifest.dependencies)).toEqual(['memoir', '@aws-sdk/client-s3', 'zod']);
    for (const path of ['package.json', 'server/Dockerfile']) expect(read(path)).not.toMatch(/tsx/i);
  });

  it.each([
    [{ node: '26.16.0' }, { node: '26.16.0' }],
    [{ npm: '>=12' }, { npm: '>=12', node: '>=26.15' }],
  ])("keeps the project's engines %j", async (engines, expected) => {
    const { dir, read } = projectWith(installed({ engines }));
    await memoir('init', dir);
    expect(JSON.parse(read('package.json'))).toHaveProperty('engines', expected);
  });

  it('keeps scripts, dependencies and formatting, and refers to its own scripts by their new names', async () => {
    const own = { scripts: { test: 'jest', reset: 'dropdb' }, dependencies, devDependencies: { zod: '^4' } };
    const { dir, read } = projectWith({ 'package.json': JSON.stringify(own, null, '\t').replaceAll('\n', '\r\n') });
    expect((await memoir('init', dir)).out).toContain('npm run server:test\n');
    const manifest: unknown = JSON.parse(read('package.json'));
    expect(manifest).toMatchObject(own);
    expect(manifest).toHaveProperty('scripts.server:reset');
    expect(manifest).not.toHaveProperty('dependencies.zod');
    expect(read('package.json')).toMatch(/^{\r\n\t"/);
    expect(read('server/README.md')).toContain('npm run server:reset');
  });

  it.each([{}, { 'app/memoir.tgz': 'packed' }])('copies a tarball into the build context: %j', async (files) => {
    const { dir, read } = projectWith({
      'memoir.tgz': 'packed',
      'app/package.json': JSON.stringify({ dependencies }),
      ...files,
    });
    expect((await memoir('init', join(dir, 'app'))).out).toContain('its own copy of memoir.tgz');
    expect(read('app/memoir.tgz')).toBe('packed');
    expect(JSON.parse(read('app/package.json'))).toHaveProperty('dependencies.memoir', 'file:memoir.tgz');
  });

  it("builds a cluster's image from the tarball of raftd, if that is installed", async () => {
    const { dir, read } = projectWith({
      'raftd.tgz': 'prebuilt',
      'app/package.json': JSON.stringify({ dependencies: { ...dependencies, 'memoir-raftd': 'file:../raftd.tgz' } }),
    });
    await memoir('init', join(dir, 'app'), '--cluster');
    expect(read('app/raftd.tgz')).toBe('prebuilt');
    expect(JSON.parse(read('app/package.json'))).toHaveProperty('dependencies.memoir-raftd', 'file:raftd.tgz');
    expect(read('app/server/Dockerfile')).toMatch(/^FROM packages$/m);
  });

  it('compiles raftd in the image otherwise, and adds no dependency on its name', async () => {
    const { dir, read } = projectWith(installed());
    await memoir('init', dir, '--cluster');
    expect(read('package.json')).not.toContain('"memoir-raftd"');
    expect(read('server/Dockerfile')).toMatch(/^FROM compiled$/m);
  });

  it.each<[string, string, Record<string, string>]>([
    ['the tarball is gone', 'file:../memoir.tgz', {}],
    ['another file has its name', 'file:../memoir.tgz', { 'memoir.tgz': 'packed', 'app/memoir.tgz': 'mine' }],
    ['memoir is a linked folder', 'file:../memoir', { 'memoir/package.json': '{}' }],
  ])('says what the Dockerfile needs if %s', async (_, path, files) => {
    const { dir, read } = projectWith({
      'app/package.json': JSON.stringify({ dependencies: { memoir: path } }),
      ...files,
    });
    expect((await memoir('init', join(dir, 'app'))).out).toContain('put its .tgz next to package.json');
    expect(JSON.parse(read('app/package.json'))).toHaveProperty('dependencies.memoir', path);
    for (const [name, text] of Object.entries(files)) expect(read(name)).toBe(text);
  });

  it.each<[string, Record<string, string>, string[]]>([
    ['does not exist', {}, []],
    ['is not valid JSON', { 'package.json': '{' }, []],
    ['does not depend on memoir', { 'package.json': '{}' }, []],
    ['already exists', { ...installed(), 'server/index.js': 'mine' }, []],
    ['choose another name', { ...installed(), server: 'a file' }, []],
    ['"plan" and "server:plan" exist', installed({ scripts: { plan: 'a', 'server:plan': 'b' } }), []],
    ['--folder must be a name', installed(), ['--folder', 'my server']],
  ])('changes nothing when it reports: %s', async (message, files, flags) => {
    const { dir, read } = projectWith(files);
    const before = readdirSync(dir, { recursive: true });
    expect(await memoir('init', dir, ...flags)).toMatchObject({ code: 2, err: expect.stringContaining(message) });
    expect(readdirSync(dir, { recursive: true })).toEqual(before);
    for (const [path, text] of Object.entries(files)) expect(read(path)).toBe(text);
  });
});

describe("the starter's configuration", () => {
  const token = 'x'.repeat(32);
  const deployed = () => ({
    APP_ENV: 'staging',
    DATA_DIR: testFolder(),
    MEMOIR_SECRET: token,
    API_TOKENS: `eve:${token}`,
  });

  it('requires every variable of a deployment, an existing folder and long tokens', () => {
    const env = deployed();
    expect(deployedConfig(env).tokens).toEqual({ eve: token });
    for (const name of Object.keys(env)) expect(() => deployedConfig({ ...env, [name]: undefined })).toThrow(name);
    expect(() => deployedConfig({ ...env, API_TOKENS: 'ada:ada' })).toThrow('32 characters');
    expect(() => deployedConfig({ ...env, DATA_DIR: join(env.DATA_DIR, 'missing') })).toThrow('does not exist');
  });

  it.each([
    ['user', `ada:${token}1,ada:${token}2`],
    ['token', `ada:${token},bob:${token}`],
  ])('refuses a repeated %s', (_, API_TOKENS) => {
    expect(() => deployedConfig({ ...deployed(), API_TOKENS })).toThrow('only once');
  });

  it('requires the members, an id among them and certificates for a node', () => {
    const env = { ...deployed(), NODE_ID: 'a', MEMBERS: 'a=one:7400, b=[::1]:7400', TLS_DIR: 'tls' };
    expect(nodeConfig(false, env).members).toEqual({ a: 'one:7400', b: '[::1]:7400' });
    for (const name of Object.keys(env)) expect(() => nodeConfig(false, { ...env, [name]: undefined })).toThrow(name);
    expect(() => nodeConfig(false, { ...env, NODE_ID: 'c' })).toThrow('one of a, b');
  });

  it('refuses the development configuration in a deployment', () => {
    for (const env of [{ NODE_ENV: 'production' }, { APP_ENV: 'staging' }])
      expect(() => developmentConfig(env)).toThrow('only for development');
    expect(developmentConfig({ DATA_DIR: testFolder(), HOST: '0.0.0.0' })).toEqual(developmentConfig({}));
  });
});
