// Answers questions about the table in stages.mjs, for .ci/run, the workflow and the gate's own test.
//
//   list             the groups, and what each of their stages runs
//   names NAME...    the stages that these stages and groups stand for
//   touched          the subject stages for the changed paths on the standard input, one on each line
//   needs NAME...    the shell commands that install what these stages need
//   steps NAME...    the shell commands that these stages run
//   table            for each stage, as JSON: the folders that it covers, and its test files
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { DEFAULT, NIGHTLY, PRIVILEGED, STAGES, SUBJECTS } from './stages.mjs';

const GROUPS = { default: DEFAULT, subjects: SUBJECTS, nightly: NIGHTLY, privileged: PRIVILEGED, all: STAGES };

/** The steps of a stage that own test files. */
const suitesOf = ({ steps }) => steps.flat().filter((step) => typeof step !== 'string');

function testFiles() {
  const args = ['ls-files', '--cached', '--others', '--exclude-standard', '*.test.ts', '*.test-d.ts'];
  const cwd = fileURLToPath(new URL('..', import.meta.url));
  return execFileSync('git', args, { cwd, encoding: 'utf8' }).trim().split('\n');
}

/** For each test file, the suite with the longest path that matches. */
function findOwners() {
  const claims = Object.values(STAGES)
    .flatMap(suitesOf)
    .flatMap((suite) => suite.paths.map((path) => ({ suite, path })))
    .toSorted((a, b) => b.path.length - a.path.length);
  const ownerOf = (file) => claims.find(({ suite, path }) => file.startsWith(path) && suite.accepts(file))?.suite;
  return new Map(testFiles().map((file) => [file, ownerOf(file)]));
}

const owners = findOwners();
const filesOf = (suite) => [...owners.keys()].filter((file) => owners.get(file) === suite);

function listOfStages() {
  const groups = Object.entries(GROUPS).filter(([, stages]) => stages !== STAGES);
  const linesOf = (stages) => Object.entries(stages).map(([name, { about }]) => `  ${name.padEnd(13)}${about}`);
  return groups.flatMap(([group, stages]) => [`${group}:`, ...linesOf(stages)]).join('\n');
}

/** In the order of the arguments. */
function namesOf(args) {
  const names = args.flatMap((name) => (name in GROUPS ? Object.keys(GROUPS[name]) : name));
  if (names.every((name) => name in STAGES)) return [...new Set(names)];
  console.error('usage: .ci/run [list | all | changed BASE | NAME...], where a name is a group or a stage:');
  console.error(listOfStages());
  return process.exit(2);
}

function touchedBy(paths) {
  const touched = paths.flatMap((path) => {
    const names = Object.keys(STAGES).filter((name) => isTouched(STAGES[name], path));
    return names.length > 0 ? names : Object.keys(SUBJECTS);
  });
  return Object.keys(SUBJECTS).filter((name) => touched.includes(name));
}

function isTouched(stage, path) {
  return suitesOf(stage).includes(owners.get(path)) || (stage.covers ?? []).some((one) => path.startsWith(one));
}

const quoted = (text) => `'${text.replaceAll("'", `'\\''`)}'`;

function commandOf(step) {
  if (typeof step === 'string') return step;
  if (Array.isArray(step)) return `together ${step.map((one) => quoted(commandOf(one))).join(' ')}`;
  const files = filesOf(step);
  // Without a file, Vitest would run the whole project.
  if (files.length === 0) throw new Error(`no test file is left for ${step.paths.join(' ')}`);
  return step.command(files);
}

function describe([name, stage]) {
  const suites = suitesOf(stage).map((one) => ({ projects: one.projects, paths: one.paths, files: filesOf(one) }));
  return { name, covers: stage.covers ?? [], suites };
}

const ANSWERS = {
  list: listOfStages,
  names: (args) => namesOf(args).join(' '),
  touched: () => touchedBy(readFileSync(0, 'utf8').split('\n').filter(Boolean)).join(' '),
  needs: (args) => [...new Set(namesOf(args).flatMap((name) => STAGES[name].needs ?? []))].join('\n'),
  steps: (args) =>
    namesOf(args)
      .flatMap((name) => STAGES[name].steps.map(commandOf))
      .join('\n'),
  table: () => JSON.stringify(Object.entries(STAGES).map(describe)),
};

const [question, ...args] = process.argv.slice(2);
if (!(question in ANSWERS)) throw new Error(`the first argument must be one of: ${Object.keys(ANSWERS).join(' ')}`);
console.log(ANSWERS[question](args));
