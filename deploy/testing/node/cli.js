#!/usr/bin/env node
// `npx skiff ...`. It passes on signals and the exit status, since process.execve() is still experimental.
const { spawn } = require('node:child_process');
const { constants } = require('node:os');
const { findProgram } = require('./program');

const args = process.argv.slice(2);
const isServer = args[0] === 'server';
if (isServer && args.includes('--exit-with-parent')) {
  const parent = process.ppid;
  setInterval(() => process.ppid === parent || process.exit(), 100);
} else if (isServer) {
  args.splice(1, 0, '--exit-with-parent');
}
// A server is detached so that Ctrl-C reaches it only once: a second signal would cut its shutdown short.
const child = spawn(findProgram(), args, { stdio: 'inherit', detached: isServer });
for (const signal of isServer ? ['SIGINT', 'SIGTERM', 'SIGHUP'] : ['SIGTERM']) process.on(signal, (name) => child.kill(name));
child.on('exit', (status, signal) => process.exit(signal ? 128 + constants.signals[signal] : status ?? 1));
