// Lets the compiler of a user name every type that it can infer from an entry.
// See docs/design/architecture.md#the-package.
// For each entry, this writes a module of the types that its exports refer to, and that it does not export itself.
// The compiler only finds modules that the program has loaded, so the declarations of the entry import that module.
//
// When a user's project generates `.d.ts` files, TypeScript must be able to import every type that it infers from
// memoir's functions, including types that are not public. So memoir's build exports those types as
// `memoir/internal/types/<entry>`. Exporting all of memoir's declaration files instead would make editors suggest every
// internal function.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

import { parseAst } from 'vite';

const root = fileURLToPath(new URL('../..', import.meta.url));
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const folder = join(root, dirname(manifest.exports['./internal/types/*'].types));

/** The members of a syntax node in which an identifier refers to a declaration. */
const REFERRING = new Set(['typeName', 'exprName', 'expression', 'superClass', 'left']);

const modules = new Map();

/** A file of declarations: what it declares, and where its other names come from. */
function moduleAt(path) {
  if (modules.has(path)) return modules.get(path);
  const module = { path, declarations: [], links: new Map() };
  for (const statement of parseAst(readFileSync(path, 'utf8'), { lang: 'dts' }).body) {
    for (const { imported, local, exported } of statement.source ? statement.specifiers : [])
      module.links.set((exported ?? local).name, { from: statement.source.value, name: (imported ?? local).name });
    const declared = statement.declaration ?? statement;
    for (const node of declared.declarations ?? [declared])
      if (node.id) module.declarations.push({ module, node, name: node.id.name, isExported: declared !== statement });
  }
  modules.set(path, module);
  return module;
}

/** The declarations of a name in a module. There are none for a global name, or one of another package. */
function resolve(module, name) {
  const link = module.links.get(name);
  return link ? resolveImport(module, link) : module.declarations.filter((one) => one.name === name);
}

function resolveImport(module, { from, name }) {
  if (!from.startsWith('.')) return [];
  return resolve(moduleAt(join(dirname(module.path), from.replace(/\.js$/, '.d.ts'))), name);
}

function* referencesIn(module, node) {
  if (node.type === 'TSImportType' && node.qualifier)
    yield* resolveImport(module, { from: node.source.value, name: node.qualifier.name });
  for (const [member, child] of Object.entries(node)) {
    if (typeof child !== 'object' || child === null) continue;
    if (child.type === 'Identifier' && REFERRING.has(member)) yield* resolve(module, child.name);
    else yield* referencesIn(module, child);
  }
}

/** The compiler writes out an alias that its file does not export, so that needs no name. */
function needsName({ node, isExported }) {
  if (node.type === 'TSTypeAliasDeclaration') return isExported;
  return node.type === 'TSInterfaceDeclaration' || node.type === 'ClassDeclaration';
}

function unnamedTypesOf(entry) {
  const exported = new Set([...entry.links.keys()].flatMap((name) => resolve(entry, name)));
  const reached = new Set(exported);
  for (const { module, node } of reached) for (const found of referencesIn(module, node)) reached.add(found);
  return [...reached].filter((one) => !exported.has(one) && needsName(one));
}

function specifierOf(path, from) {
  return relative(from, path)
    .replaceAll('\\', '/')
    .replace(/\.d\.ts$/, '.js');
}

/** Types of different files can have the same name. The second gets the suffix 2. */
function exportsOf(types) {
  const lines = types.map(({ module, name }, i) => {
    const count = types.slice(0, i + 1).filter((one) => one.name === name).length;
    const exported = count === 1 ? name : `${name} as ${name}${count}`;
    return `export type { ${exported} } from '${specifierOf(module.path, folder)}';\n`;
  });
  return lines.join('');
}

/** Adds a line at the end, which keeps the source map valid. The comment that names the map must stay last. */
function append(path, line) {
  writeFileSync(path, readFileSync(path, 'utf8').replace(/(\/\/# sourceMappingURL=.*)?$/, `${line}$&`));
}

mkdirSync(folder, { recursive: true });
const unexported = new Set();
for (const target of Object.values(manifest.exports)) {
  if (target.default === undefined) continue;
  const entry = moduleAt(join(root, target.types));
  const types = unnamedTypesOf(entry);
  if (types.length === 0) continue;
  const path = join(folder, basename(entry.path));
  writeFileSync(path, exportsOf(types));
  append(entry.path, `import type {} from '${specifierOf(path, dirname(entry.path))}';\n`);
  for (const type of types) if (!type.isExported) unexported.add(type);
}
for (const { module, name } of unexported) append(module.path, `export type { ${name} };\n`);
