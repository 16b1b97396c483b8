// Stands in for `docker build`. Each stage is a folder, and the tools of this machine replace the base images.
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { dirname, join, matchesGlob, relative } from 'node:path';

import { folderIn } from '../../../support/folders/temporary-folders.js';
import { shell, type Variables } from './project.js';

export interface Image {
  root: string;
  cwd: string;
  env: Variables;
  command: readonly string[];
}

const installations = new Map<string, string>();

const linesOf = (path: string): string[] => readFileSync(path, 'utf8').match(/^[^#\n].*/gm)!;
const newRoot = (project: string): string => folderIn(dirname(project));

export async function buildImage(project: string, folder: string): Promise<Image> {
  const stages = new Map<string | undefined, Image>();
  let image!: Image;
  for (const line of neededLines(join(project, folder, 'Dockerfile'))) {
    const [instruction, ...args] = line.split(' ') as [string, string, ...string[]];
    const text = args.join(' ');
    // Changing users needs root.
    if (/^(USER|EXPOSE|RUN install -d -o) /.test(line)) continue;
    switch (instruction) {
      case 'FROM': {
        const root = newRoot(project);
        image = stages.get(args[0]) ?? { root, cwd: root, env: {}, command: [] };
        stages.set(args[2], image);
        break;
      }
      case 'WORKDIR':
        image.cwd = join(image.root, text);
        mkdirSync(image.cwd);
        break;
      case 'COPY': {
        const target = join(image.cwd, args.pop()!);
        const stage = /^--from=(.+)/.exec(args[0])?.[1];
        if (stage === undefined) for (const pattern of args) copyFromContext(project, folder, pattern, target);
        else cpSync(join(stages.get(stage)!.root, args[1]!), target, { recursive: true });
        break;
      }
      case 'RUN':
        await runCached(text, image);
        break;
      case 'ENV':
        image.env = { ...image.env, ...Object.fromEntries(args.map((pair) => pair.split('='))) };
        break;
      case 'CMD':
        image.command = JSON.parse(text) as string[];
        break;
      default:
        throw new Error(`unknown instruction: ${line}`);
    }
  }
  return image;
}

/** Like BuildKit, leaves out the stages on which the last one does not depend. */
function neededLines(dockerfile: string): string[] {
  const text = linesOf(dockerfile).join('\n');
  const stages = text.split(/\n(?=FROM )/);
  let needed = stages.pop()!;
  for (const stage of stages.toReversed()) {
    const name = / AS (\w+)/.exec(stage)![1]!;
    const used: readonly string[] = needed.match(/(?<=^FROM |--from=)\S+/gm)!;
    if (used.includes(name)) needed = `${stage}\n${needed}`;
  }
  return needed.split('\n');
}

/** The files and folders that the image's user needs but cannot read, given that root owns them all. */
export function unreadableFiles({ cwd }: Image, folder: string): Promise<string> {
  return shell(`find -L package.json node_modules ${folder} ! -perm -o=r -o -type d ! -perm -o=x`, cwd);
}

/** Copies the application again, and reuses the packages, as Docker's cache would. */
export function rebuildImage(image: Image, project: string, folder: string): Image {
  const root = newRoot(project);
  symlinkSync(join(image.cwd, 'node_modules'), join(root, 'node_modules'));
  copyFromContext(project, folder, folder, join(root, folder));
  return { ...image, root, cwd: root };
}

/** Installs the packages only once for the same command and files. */
async function runCached(command: string, { cwd, env }: Image): Promise<void> {
  const key = [command, ...readdirSync(cwd)].join();
  const packages = join(cwd, 'node_modules');
  const cached = installations.get(key);
  if (cached !== undefined) return symlinkSync(cached, packages);
  await shell(`umask 022; ${command}`, cwd, env);
  if (command.startsWith('npm ci')) installations.set(key, packages);
}

function copyFromContext(project: string, folder: string, pattern: string, target: string): void {
  const ignored = linesOf(join(project, folder, 'Dockerfile.dockerignore'));
  const filter = (path: string) => !ignored.some((one) => matchesGlob(relative(project, path), one));
  for (const name of readdirSync(project).filter((one) => matchesGlob(one, pattern))) {
    const source = join(project, name);
    cpSync(source, statSync(source).isFile() ? join(target, name) : target, { recursive: true, filter });
  }
}
