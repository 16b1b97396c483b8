import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { Extractor, ExtractorConfig, ExtractorLogLevel, type IConfigFile } from '@microsoft/api-extractor';

import { entryFiles, root } from '../../support/repository/repository.js';
import { type Export, parse } from '../../support/repository/source.js';
import { copyPublicDeclarations } from './declarations.js';

/** Inside the repository, where the declarations find the packages that they import. */
const FOLDER = join(root, '.compiled/api-report');
const ENTRY = join(FOLDER, 'entry.d.ts');

const CONFIG: IConfigFile = {
  projectFolder: root,
  mainEntryPointFilePath: ENTRY,
  newlineKind: 'lf',
  compiler: { overrideTsconfig: { extends: './tsconfig.build.json', files: [ENTRY], include: [] } },
  apiReport: {
    enabled: true,
    reportFileName: 'memoir',
    reportFolder: FOLDER,
    reportTempFolder: FOLDER,
    includeForgottenExports: true,
  },
  messages: { compilerMessageReporting: { default: { logLevel: ExtractorLogLevel.Error } } },
};

/** The public entries by the names of their namespaces: `memoir_log_file` is `log-file`. */
const entries = new Map(
  entryFiles()
    .map((path) => basename(path, '.ts'))
    .filter((name) => !name.startsWith('internal'))
    .toSorted()
    .map((name) => [name === 'index' ? 'memoir' : `memoir_${name.replaceAll('-', '_')}`, name]),
);

/** The report of API Extractor on `dist`. It accepts only one entry, so each public entry becomes a namespace. */
export function extractReport(): string {
  try {
    copyPublicDeclarations(FOLDER);
    const lines = [...entries].map(([namespace, name]) => `export * as ${namespace} from './dist/entries/${name}.js';`);
    writeFileSync(ENTRY, lines.join('\n'));
    const config = ExtractorConfig.prepare({
      configObject: CONFIG,
      configObjectFullPath: undefined,
      packageJsonFullPath: join(root, 'package.json'),
    });
    if (!Extractor.invoke(config, { localBuild: true }).succeeded) throw new Error('API Extractor failed');
    return describeExports(withoutRemarks(readFileSync(join(FOLDER, 'memoir.api.md'), 'utf8')));
  } finally {
    rmSync(FOLDER, { recursive: true, force: true });
  }
}

/** Removes the remarks that every declaration gets, and the empty lines that removed comments leave inside one. */
function withoutRemarks(report: string): string {
  return report
    .replaceAll(/ @public| \(undocumented\)/g, '')
    .replaceAll(/^ *\/\/\n/gm, '')
    .replaceAll(/\n+(?=\n[ |&}])/g, '');
}

/** API Extractor lists a namespace in source order, and omits which exports are only types. */
function describeExports(report: string): string {
  const lists = /(?<=^declare namespace (memoir\w*) \{\n +export \{\n)[^}]*\n/gm;
  return report.replaceAll(lists, (list, namespace: string) => {
    const path = `dist/entries/${entries.get(namespace)}.d.ts`;
    const { exports } = parse({ path, text: readFileSync(join(FOLDER, path), 'utf8') });
    const specifiers = list.split(',').map((specifier) => specifier.trim());
    return specifiers
      .toSorted()
      .map((specifier) => describeExport(specifier, exports))
      .join('');
  });
}

/** @param specifier such as `Store`, or `Row_2 as Row` if several declarations have that name */
function describeExport(specifier: string, exports: readonly Export[]): string {
  const { kind } = exports.find(({ name }) => name === specifier.split(' ').at(-1))!;
  return `        ${kind === 'type' ? 'type ' : ''}${specifier},\n`;
}
